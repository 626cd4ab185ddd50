//! Model providers with their models, prices and aliases, and the steps that add one.

mod add;
mod import;
mod list;
mod provider;
mod table;

use only1mcp_proto::admin::{prices_methods, upstreams_methods as methods};

use crate::route::Route;

pub(crate) use provider::path;
pub(crate) use table::{models_table, tokens};

pub(crate) fn routes() -> Vec<Route> {
    let changing = |route: Route| {
        route.needs(&methods::GET_UPSTREAM).needs(&methods::PUT_UPSTREAM).needs(&methods::TRY_UPSTREAM)
    };
    vec![
        Route::get("models", |visit| Box::pin(list::show(visit))).needs(&methods::LIST_UPSTREAMS),
        changing(Route::get(add::PATH, |visit| Box::pin(async move { add::show(visit) }))),
        changing(Route::post(add::PATH, |visit| Box::pin(add::submit(visit)))),
        Route::get("models/{id}", |visit| Box::pin(provider::show(visit))).needs(&methods::GET_UPSTREAM),
        changing(Route::post("models/{id}", |visit| Box::pin(provider::discover(visit)))),
        Route::post("models/{id}/prices", |visit| Box::pin(import::submit(visit)))
            .needs(&methods::GET_UPSTREAM)
            .needs(&prices_methods::PUT_PRICE),
    ]
}
