//! Incidents: their list, the investigation from which one is opened, and the page of each.

mod detail;
mod investigate;
mod list;
mod report;

use only1mcp_client::incident::KIND;

use crate::params::Params;
use crate::route::Route;
use crate::visit::Visit;

const LIST: &str = "compliance/incidents";
const INVESTIGATION: &str = "compliance/investigation";

pub(super) fn routes() -> Vec<Route> {
    vec![
        Route::get(LIST, |visit| Box::pin(list::show(visit))).guard(may_read),
        Route::get(INVESTIGATION, |visit| Box::pin(investigate::show(visit))).guard(may_read),
        Route::post(LIST, |visit| Box::pin(investigate::open(visit))).guard(may_write),
        Route::get("compliance/incidents/{id}", |visit| Box::pin(detail::show(visit))).guard(may_read),
        Route::get("compliance/incidents/{id}/pdf", |visit| Box::pin(detail::download(visit)))
            .shows_progress(false)
            .guard(may_read),
        Route::post("compliance/incidents/{id}/notified", |visit| Box::pin(detail::notified(visit)))
            .guard(may_write),
        Route::post("compliance/incidents/{id}/close", |visit| Box::pin(detail::close(visit)))
            .guard(may_write),
    ]
}

/// Reading incidents takes the same permission as an investigation.
fn may_read(visit: &Visit, _: &Params) -> bool {
    visit.kinds.iter().any(|kind| kind.name == KIND && kind.may_read)
}

fn may_write(visit: &Visit, _: &Params) -> bool {
    visit.kinds.iter().any(|kind| kind.name == KIND && kind.may_create)
}
