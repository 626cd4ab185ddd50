//! The page behind the keyboard search. It asks only the services that the viewer may call.

mod pages;
mod results;
mod sources;

use crate::route::Route;

pub(crate) fn routes() -> Vec<Route> {
    vec![
        Route::get("search", |visit| Box::pin(results::show(visit))),
        Route::get("search/tools", |visit| Box::pin(results::tools(visit)))
            .needs(&only1mcp_proto::admin::tools_methods::LIST_TOOLS),
    ]
}
