//! The overview: a tenant's traffic and spend, and what needs attention.

mod attention;
mod charts;
mod figures;
mod first_steps;
mod page;
mod period;
mod rankings;

use only1mcp_design::icons;
use only1mcp_proto::admin as pb;

use crate::route::{Route, Section};

pub(crate) use period::{audit_link, summarize};

pub(crate) fn routes() -> Vec<Route> {
    vec![
        Route::get("overview", |visit| Box::pin(page::show(visit)))
            .needs(&pb::traffic_methods::SUMMARIZE_CALLS)
            .menu(Section::Administration, "Overview", icons::LuGauge),
    ]
}
