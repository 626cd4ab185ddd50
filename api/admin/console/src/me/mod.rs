//! The pages that everyone has: one's own tools, models, keys, logins, calls and spend. They need no permission.

mod calls;
mod connect;
mod data;
mod frame;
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
        Route::get("me/tools", |visit| Box::pin(tools::show(visit))),
        Route::get("me/tools/{name}", |visit| Box::pin(tool::show(visit))),
        Route::get("me/connect", |visit| Box::pin(connect::show(visit))),
        Route::get("me/models", |visit| Box::pin(models::show(visit))),
        Route::get("me/keys", |visit| Box::pin(keys::show(visit))),
        Route::get("me/keys/new", |visit| Box::pin(new_key::show(visit))),
        Route::post("me/keys/new", |visit| Box::pin(new_key::create(visit))),
        Route::post("me/keys/{id}/revoke", |visit| Box::pin(keys::revoke(visit))),
        Route::get("me/logins", |visit| Box::pin(logins::show(visit))),
        Route::post("me/connections/{id}/disconnect", |visit| Box::pin(logins::disconnect(visit))),
        Route::get("me/calls", |visit| Box::pin(calls::show(visit))),
        Route::get("me/spend", |visit| Box::pin(spend::show(visit))),
        Route::get("me/data", |visit| Box::pin(async move { data::show(visit) })),
        Route::post("me/data", |visit| Box::pin(data::download(visit))),
    ];
    routes.into_iter().map(Route::personal).collect()
}
