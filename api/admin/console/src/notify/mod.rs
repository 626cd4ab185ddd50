//! Sending alerts to chat, mail and pagers: the task page, and what the generated editor shows for sinks and alerts.

mod destination;
mod in_alert;
mod page;
mod subscriptions;
mod wording;

pub(crate) use destination::has_new_sink;
pub(crate) use in_alert::{ADD_SINK, SinkStep, add_sink};
use only1mcp_proto::admin::sinks_methods::TEST_SINK;
pub(crate) use subscriptions::{notifies_nobody, sinks};
pub(crate) use wording::{ALERT_EDITOR, SINK_EDITOR};

use crate::route::Route;

pub(crate) fn routes() -> Vec<Route> {
    vec![
        Route::get("notify", |ctx| Box::pin(page::open(ctx))).needs(&TEST_SINK),
        Route::post("notify", |ctx| Box::pin(page::submit(ctx))).needs(&TEST_SINK),
    ]
}
