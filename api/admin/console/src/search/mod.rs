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
        Route::get("search", |ctx| Box::pin(results::show(ctx))),
        Route::post("search", |ctx| Box::pin(async move { results::submit(ctx) })),
        Route::post("filter", |ctx| Box::pin(async move { redaction::submit(ctx) })),
        Route::get("search/tools", |ctx| Box::pin(results::slow_part(ctx)))
            .needs(&only1mcp_proto::admin::tools_methods::LIST_TOOLS),
    ]
}
