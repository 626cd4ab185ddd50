//! Chargeback statements: the months, the statements of one, their documents, and closing a month.

mod actions;
mod ledger;
mod list;
mod month;

use only1mcp_proto::admin::statements_methods::{CLOSE_MONTH, GET_STATEMENTS};

use crate::route::Route;

pub(super) fn routes() -> Vec<Route> {
    vec![
        Route::get("statements", |ctx| Box::pin(list::show(ctx))).needs(&GET_STATEMENTS),
        Route::get("statements/{month}", |ctx| Box::pin(month::show(ctx))).needs(&GET_STATEMENTS),
        Route::get("statements/{month}/download", |ctx| Box::pin(actions::download(ctx)))
            .shows_progress(false)
            .needs(&GET_STATEMENTS),
        Route::post("statements/{month}/close", |ctx| Box::pin(actions::close(ctx)))
            .needs(&GET_STATEMENTS)
            .needs(&CLOSE_MONTH),
    ]
}
