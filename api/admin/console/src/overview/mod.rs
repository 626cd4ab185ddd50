//! The overview: a tenant's traffic and spend, and what needs attention.

mod attention;
mod charts;
mod figures;
mod first_steps;
mod page;
mod period;
mod rankings;
mod setup_gaps;

use only1mcp_proto::admin as pb;

use crate::route::Route;

pub(crate) use period::{audit_link, summarize};

pub(crate) fn routes() -> Vec<Route> {
    vec![
        Route::get("first-steps", |ctx| Box::pin(first_steps::show(ctx)))
            .needs(&pb::traffic_methods::SUMMARIZE_CALLS)
            .needs(&pb::upstreams_methods::SET_UPSTREAM_ENABLED),
        Route::get("overview", |ctx| Box::pin(page::show(ctx))).needs(&pb::traffic_methods::SUMMARIZE_CALLS),
    ]
}
