//! Requests of data subjects, the record of processing, and the input for an impact assessment.

pub(crate) mod export;
mod reports;
mod requests;

use only1mcp_design::tabs;
use only1mcp_proto::admin::privacy_methods::{EXPORT_SUBJECT, GET_IMPACT_INPUT, GET_PROCESSING_RECORD};

use crate::context::Context;
use crate::page::Page;
use crate::route::Route;

const REQUESTS: &str = "compliance/privacy";
const PROCESSING: &str = "compliance/privacy/processing";
const IMPACT: &str = "compliance/privacy/impact";

pub(super) fn routes() -> Vec<Route> {
    vec![
        Route::get(REQUESTS, |ctx| Box::pin(async move { requests::show(ctx) })).needs(&EXPORT_SUBJECT),
        Route::post(REQUESTS, |ctx| Box::pin(requests::export(ctx))).needs(&EXPORT_SUBJECT),
        Route::get(PROCESSING, |ctx| Box::pin(reports::processing(ctx))).needs(&GET_PROCESSING_RECORD),
        Route::get(IMPACT, |ctx| Box::pin(reports::impact(ctx))).needs(&GET_IMPACT_INPUT),
    ]
}

/// Returns the visited page with its title and tabs.
fn page(ctx: &Context, description: &str) -> Page {
    let pages = [("Requests", REQUESTS), ("Record of processing", PROCESSING), ("Impact assessment", IMPACT)];
    let links = pages.map(|(text, path)| (text, ctx.url(path), ctx.path == path));
    Page::new("Privacy").menu(REQUESTS).description(description).add(tabs("Privacy", links))
}
