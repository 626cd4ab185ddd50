//! The SQL page. A link only fills the editor: a query runs when its form is submitted.

mod draft;
mod editor;
mod reference;
mod run;
mod saved;

pub(crate) use draft::{PARAMETER_PREFIX, parameters_in};
use only1mcp_proto::admin::budgets_methods::PUT_BUDGET;
use only1mcp_proto::admin::costs_methods::REPORT_COSTS;
pub(super) use reference::forbidden_table;
pub(crate) use run::{result_card, result_csv};
pub(super) use saved::is_saved_query;

use crate::route::Route;

/// Saved queries are dashboards. Reading those needs the permission of cost reports, and changing them that of budgets.
pub(super) fn routes() -> Vec<Route> {
    vec![
        Route::get("sql", |ctx| Box::pin(editor::show(ctx))).needs(&REPORT_COSTS),
        Route::post("sql", |ctx| Box::pin(run::show(ctx))).shows_progress(true).needs(&REPORT_COSTS),
        Route::post("sql/csv", |ctx| Box::pin(run::download(ctx))).needs(&REPORT_COSTS),
        Route::post("sql/save", |ctx| Box::pin(saved::save(ctx))).needs(&REPORT_COSTS).needs(&PUT_BUDGET),
        Route::post("sql/saved/{id}/delete", |ctx| Box::pin(saved::delete(ctx)))
            .needs(&REPORT_COSTS)
            .needs(&PUT_BUDGET),
    ]
}
