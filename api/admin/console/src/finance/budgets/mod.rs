//! Budgets: how much of each is used, and when it runs out. `add.rs` creates the common ones; all are edited as records.

mod add;
mod cells;
mod detail;
mod list;

use only1mcp_proto::admin::budgets_methods::{GET_BUDGET, LIST_BUDGETS, PUT_BUDGET};

use crate::route::Route;

pub(super) fn routes() -> Vec<Route> {
    vec![
        Route::get(add::PATH, |visit| Box::pin(add::show(visit))).needs(&PUT_BUDGET),
        Route::post(add::PATH, |visit| Box::pin(add::submit(visit))).needs(&PUT_BUDGET),
        Route::get("budgets", |visit| Box::pin(list::show(visit))).needs(&LIST_BUDGETS),
        Route::get("budgets/{id}", |visit| Box::pin(detail::show(visit))).needs(&GET_BUDGET),
    ]
}
