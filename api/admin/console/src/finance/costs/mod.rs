//! Costs: a report of a period, and the records behind it. Start at `scope.rs`, which is what their URLs say.

mod breakdown;
mod chart;
mod controls;
mod csv;
mod dimension;
mod overview;
mod period;
mod records;
mod repair;
mod scope;

pub(super) use controls::page;
pub(super) use dimension::Dimension;
use only1mcp_proto::admin::costs_methods::{EXPORT_COSTS, LIST_COST_RECORDS, REPAIR_COSTS, REPORT_COSTS};
pub(super) use period::Period;
pub(super) use scope::{Scope, report};

use crate::route::Route;

pub(super) const OVERVIEW: &str = "costs";
pub(super) const RECORDS: &str = "costs/records";
const REPAIR: &str = "costs/corrections";

pub(super) fn routes() -> Vec<Route> {
    vec![
        Route::get(OVERVIEW, |visit| Box::pin(overview::show(visit))).needs(&REPORT_COSTS),
        Route::get(RECORDS, |visit| Box::pin(records::show(visit))).needs(&LIST_COST_RECORDS),
        Route::get(REPAIR, |visit| Box::pin(repair::show(visit))).needs(&REPAIR_COSTS),
        Route::post(REPAIR, |visit| Box::pin(repair::post(visit))).needs(&REPAIR_COSTS),
        Route::get("costs/breakdown.csv", |visit| Box::pin(csv::breakdown(visit)))
            .shows_progress(false)
            .needs(&REPORT_COSTS),
        Route::get("costs/records.csv", |visit| Box::pin(csv::records(visit)))
            .shows_progress(false)
            .needs(&EXPORT_COSTS),
    ]
}
