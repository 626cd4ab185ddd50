//! Model providers with their models, prices and aliases, and the steps that add one.

mod add;
mod cloud;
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
        Route::get("models", |ctx| Box::pin(list::show(ctx))).needs(&methods::LIST_UPSTREAMS),
        changing(Route::get(add::PATH, |ctx| Box::pin(async move { add::show(ctx) }))),
        changing(Route::post(add::PATH, |ctx| Box::pin(add::submit(ctx)))),
        Route::get("models/{id}", |ctx| Box::pin(provider::show(ctx))).needs(&methods::GET_UPSTREAM),
        changing(Route::post("models/{id}", |ctx| Box::pin(provider::discover(ctx)))),
        Route::post("models/{id}/prices", |ctx| Box::pin(import::submit(ctx)))
            .needs(&methods::GET_UPSTREAM)
            .needs(&prices_methods::PUT_PRICE),
    ]
}
