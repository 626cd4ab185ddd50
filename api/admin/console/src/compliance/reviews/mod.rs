//! Access reviews: the campaigns, the page on which a reviewer decides, and the closing report. Reviewers need no role,
//! so what a page offers follows the flags that the API returns.

mod campaign;
mod list;
mod report;

use maud::Markup;
use only1mcp_design::{Tone, badge};
use only1mcp_proto::admin as pb;
use only1mcp_proto::admin::access_reviews_methods as rpc;

use crate::params::segment;
use crate::route::Route;

const PATH: &str = "compliance/reviews";
const TITLE: &str = "Access reviews";

pub(super) fn routes() -> Vec<Route> {
    vec![
        Route::get(PATH, |ctx| Box::pin(list::show(ctx))).needs(&rpc::LIST_CAMPAIGNS),
        Route::post(PATH, |ctx| Box::pin(list::start(ctx))).needs(&rpc::START_CAMPAIGN),
        Route::get("compliance/reviews/{id}", |ctx| Box::pin(campaign::show(ctx)))
            .needs(&rpc::LIST_REVIEW_ITEMS),
        Route::post("compliance/reviews/{id}", |ctx| Box::pin(campaign::decide(ctx)))
            .needs(&rpc::DECIDE_GRANTS),
        Route::post("compliance/reviews/{id}/close", |ctx| Box::pin(campaign::close(ctx)))
            .needs(&rpc::CLOSE_CAMPAIGN),
        Route::get("compliance/reviews/{id}/report", |ctx| Box::pin(report::show(ctx)))
            .needs(&rpc::REPORT_CAMPAIGN),
    ]
}

fn path_of(campaign: &str) -> String {
    format!("{PATH}/{}", segment(campaign))
}

fn status_badge(info: &pb::CampaignInfo) -> Markup {
    match info.status.as_str() {
        "open" => badge(Tone::Info, "Open"),
        "closing" => badge(Tone::Warning, "Closing"),
        _ => badge(Tone::Neutral, "Closed"),
    }
}
