//! Chargeback statements: the months, the statements of one, their documents, and closing a month.

mod actions;
mod ledger;
mod list;
mod month;

use only1mcp_proto::admin::statements_methods::{CLOSE_MONTH, GET_STATEMENTS};

use crate::route::Route;

pub(super) fn routes() -> Vec<Route> {
    vec![
        Route::get("statements", |visit| Box::pin(list::show(visit))).needs(&GET_STATEMENTS),
        Route::get("statements/{month}", |visit| Box::pin(month::show(visit))).needs(&GET_STATEMENTS),
        Route::get("statements/{month}/download", |visit| Box::pin(actions::download(visit)))
            .shows_progress(false)
            .needs(&GET_STATEMENTS),
        Route::post("statements/{month}/close", |visit| Box::pin(actions::close(visit)))
            .needs(&GET_STATEMENTS)
            .needs(&CLOSE_MONTH),
    ]
}
