//! Requests of data subjects, the record of processing, and the input for an impact assessment.

pub(crate) mod export;
mod reports;
mod requests;

use only1mcp_design::tabs;
use only1mcp_proto::admin::privacy_methods::{EXPORT_SUBJECT, GET_IMPACT_INPUT, GET_PROCESSING_RECORD};

use crate::page::Page;
use crate::route::Route;
use crate::visit::Visit;

const REQUESTS: &str = "compliance/privacy";
const PROCESSING: &str = "compliance/privacy/processing";
const IMPACT: &str = "compliance/privacy/impact";

pub(super) fn routes() -> Vec<Route> {
    vec![
        Route::get(REQUESTS, |visit| Box::pin(async move { requests::show(visit) })).needs(&EXPORT_SUBJECT),
        Route::post(REQUESTS, |visit| Box::pin(requests::export(visit))).needs(&EXPORT_SUBJECT),
        Route::get(PROCESSING, |visit| Box::pin(reports::processing(visit))).needs(&GET_PROCESSING_RECORD),
        Route::get(IMPACT, |visit| Box::pin(reports::impact(visit))).needs(&GET_IMPACT_INPUT),
    ]
}

/// Returns the visited page with its title and tabs.
fn page(visit: &Visit, description: &str) -> Page {
    let pages = [("Requests", REQUESTS), ("Record of processing", PROCESSING), ("Impact assessment", IMPACT)];
    let links = pages.map(|(text, path)| (text, visit.url(path), visit.path == path));
    Page::new("Privacy").menu(REQUESTS).description(description).add(tabs("Privacy", links))
}
