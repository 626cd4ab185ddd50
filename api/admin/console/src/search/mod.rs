//! The page behind the keyboard search. It asks only the services that the viewer may call.

mod events;
mod pages;
mod pasted;
mod records;
mod results;
mod sources;

use crate::redaction;
use crate::route::Route;

pub(crate) fn routes() -> Vec<Route> {
    vec![
        Route::get("search", |visit| Box::pin(results::show(visit))),
        Route::post("search", |visit| Box::pin(async move { results::submit(visit) })),
        Route::post("filter", |visit| Box::pin(async move { redaction::submit(visit) })),
        Route::get("search/tools", |visit| Box::pin(results::slow_part(visit)))
            .needs(&only1mcp_proto::admin::tools_methods::LIST_TOOLS),
    ]
}
