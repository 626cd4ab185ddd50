//! The pages for finance: costs, dashboards, budgets, statements and SQL. Every total leads to the cost records behind it.

mod budgets;
mod costs;
mod dashboards;
mod download;
pub(crate) mod money;
mod sql;
mod statements;

pub(crate) use budgets::GroupBudgets;
pub(crate) use sql::{PARAMETER_PREFIX, parameters_in, result_card, result_csv};

use crate::route::Route;

pub(crate) fn routes() -> Vec<Route> {
    let areas =
        [costs::routes(), dashboards::routes(), budgets::routes(), statements::routes(), sql::routes()];
    areas.into_iter().flatten().collect()
}
