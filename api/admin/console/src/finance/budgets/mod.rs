//! Budgets: how much of each is used, and when it runs out.

mod add;
mod cells;
mod detail;
mod list;
mod of_group;

pub(crate) use of_group::GroupBudgets;
use only1mcp_proto::admin::budgets_methods::{GET_BUDGET, LIST_BUDGETS, PUT_BUDGET};

use crate::route::Route;

pub(super) fn routes() -> Vec<Route> {
    vec![
        Route::get(add::PATH, |ctx| Box::pin(add::show(ctx))).needs(&PUT_BUDGET),
        Route::post(add::PATH, |ctx| Box::pin(add::submit(ctx))).needs(&PUT_BUDGET),
        Route::get("budgets", |ctx| Box::pin(list::show(ctx))).needs(&LIST_BUDGETS),
        Route::get("budgets/{id}", |ctx| Box::pin(detail::show(ctx))).needs(&GET_BUDGET),
        Route::post("budgets/{id}", |ctx| Box::pin(detail::change(ctx)))
            .needs(&GET_BUDGET)
            .needs(&PUT_BUDGET),
    ]
}
