//! The tenant's dashboards. A saved query is a dashboard too, but it is listed on the SQL page.

mod list;
mod show;

pub(super) use list::all;
use only1mcp_proto::admin::costs_methods::REPORT_COSTS;

use crate::route::Route;

/// Reading dashboards needs the same permission as cost reports.
pub(super) fn routes() -> Vec<Route> {
    vec![
        Route::get("dashboards", |ctx| Box::pin(list::show(ctx))).needs(&REPORT_COSTS),
        Route::get("dashboards/{id}", |ctx| Box::pin(show::page(ctx))).needs(&REPORT_COSTS),
        Route::get("dashboards/{id}/widgets/{widget}", |ctx| Box::pin(show::widget(ctx)))
            .needs(&REPORT_COSTS),
    ]
}
