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

pub(super) use controls::omissions;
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
        Route::get(OVERVIEW, |ctx| Box::pin(overview::show(ctx))).needs(&REPORT_COSTS),
        Route::get(RECORDS, |ctx| Box::pin(records::show(ctx))).needs(&LIST_COST_RECORDS),
        Route::get(REPAIR, |ctx| Box::pin(repair::show(ctx))).needs(&REPAIR_COSTS),
        Route::post(REPAIR, |ctx| Box::pin(repair::post(ctx))).needs(&REPAIR_COSTS),
        Route::get("costs/breakdown.csv", |ctx| Box::pin(csv::breakdown(ctx)))
            .shows_progress(false)
            .needs(&REPORT_COSTS),
        Route::get("costs/records.csv", |ctx| Box::pin(csv::records(ctx)))
            .shows_progress(false)
            .needs(&EXPORT_COSTS),
    ]
}
