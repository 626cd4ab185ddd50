//! Budgets: how much of each is used, and when it runs out. They are created and edited as records.

mod cells;
mod detail;
mod list;

use only1mcp_design::icons;
use only1mcp_proto::admin::budgets_methods::{GET_BUDGET, LIST_BUDGETS};

use crate::route::{Route, Section};

pub(super) fn routes() -> Vec<Route> {
    vec![
        Route::get("budgets", |visit| Box::pin(list::show(visit))).needs(&LIST_BUDGETS).menu(
            Section::Finance,
            "Budgets",
            icons::LuWallet,
        ),
        Route::get("budgets/{id}", |visit| Box::pin(detail::show(visit))).needs(&GET_BUDGET),
    ]
}
