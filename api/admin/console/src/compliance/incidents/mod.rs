//! Incidents: their list, the investigation from which one is opened, and the page of each.

mod detail;
mod investigate;
mod list;
mod report;

use only1mcp_client::incident::KIND;

use crate::context::Context;
use crate::params::Params;
use crate::route::Route;

const LIST: &str = "compliance/incidents";
const INVESTIGATION: &str = "compliance/investigation";

pub(super) fn routes() -> Vec<Route> {
    vec![
        Route::get(LIST, |ctx| Box::pin(list::show(ctx))).guard(may_read),
        Route::get(INVESTIGATION, |ctx| Box::pin(investigate::show(ctx))).guard(may_read),
        Route::post(LIST, |ctx| Box::pin(investigate::open(ctx))).guard(may_write),
        Route::get("compliance/incidents/{id}", |ctx| Box::pin(detail::show(ctx))).guard(may_read),
        Route::get("compliance/incidents/{id}/pdf", |ctx| Box::pin(detail::download(ctx)))
            .shows_progress(false)
            .guard(may_read),
        Route::post("compliance/incidents/{id}/notified", |ctx| Box::pin(detail::notified(ctx)))
            .guard(may_write),
        Route::post("compliance/incidents/{id}/close", |ctx| Box::pin(detail::close(ctx))).guard(may_write),
    ]
}

/// Reading incidents takes the same permission as an investigation.
fn may_read(ctx: &Context, _: &Params) -> bool {
    ctx.kinds.iter().any(|kind| kind.name == KIND && kind.may_read)
}

fn may_write(ctx: &Context, _: &Params) -> bool {
    ctx.kinds.iter().any(|kind| kind.name == KIND && kind.may_create)
}
