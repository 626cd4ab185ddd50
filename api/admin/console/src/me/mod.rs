//! The pages that everyone has: one's own tools, models, keys, logins, calls and spend. They need no permission.

mod calls;
mod connect;
mod data;
mod keys;
mod limits;
mod logins;
mod models;
mod new_key;
mod spend;
mod tool;
mod tools;

use crate::route::Route;

pub(crate) fn routes() -> Vec<Route> {
    let routes = [
        Route::get("me/tools", |ctx| Box::pin(tools::show(ctx))),
        Route::get("me/tools/{name}", |ctx| Box::pin(tool::show(ctx))),
        Route::get("me/connect", |ctx| Box::pin(connect::show(ctx))),
        Route::get("me/models", |ctx| Box::pin(models::show(ctx))),
        Route::get("me/keys", |ctx| Box::pin(keys::show(ctx))),
        Route::get("me/keys/new", |ctx| Box::pin(new_key::show(ctx))),
        Route::post("me/keys/new", |ctx| Box::pin(new_key::create(ctx))),
        Route::post("me/keys/{id}/revoke", |ctx| Box::pin(keys::revoke(ctx))),
        Route::get("me/runs", |ctx| Box::pin(keys::show_runs(ctx))),
        Route::post("me/runs/{id}/stop", |ctx| Box::pin(crate::security::runs::stop_own(ctx))),
        Route::get("me/logins", |ctx| Box::pin(logins::show(ctx))),
        Route::post("me/connections/{id}/disconnect", |ctx| Box::pin(logins::disconnect(ctx))),
        Route::get("me/calls", |ctx| Box::pin(calls::show(ctx))),
        Route::get("me/spend", |ctx| Box::pin(spend::show(ctx))),
        Route::get("me/data", |ctx| Box::pin(async move { data::show(ctx) })),
        Route::post("me/data", |ctx| Box::pin(data::download(ctx))),
    ];
    routes.into_iter().map(Route::personal).collect()
}
