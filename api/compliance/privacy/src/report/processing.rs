//! The record of processing. Source: GDPR, article 30(1).

use only1mcp_proto::admin as pb;

use super::inventory::Inventory;
use super::render::joined;

const NOTICE: &str = "This is the part of your record of processing (GDPR, article 30) that concerns the gateway. \
    Purposes are as administrators have entered them, and the rest comes from the current configuration. The gateway \
    cannot see what upstreams, clients and model providers do with the data.";

pub fn processing_record(inventory: &Inventory<'_>) -> pb::PrivacyReport {
    inventory.report("Record of processing activities", NOTICE, gaps(inventory), inventory.sections())
}

/// Returns what article 30 asks for and nobody has entered.
pub(super) fn gaps(inventory: &Inventory<'_>) -> Vec<String> {
    let activities = inventory.activities();
    let mut gaps = Vec::new();
    if !activities.iter().any(|activity| activity.gateway) {
        gaps.push(
            "No processing activity covers the gateway's own data: add one with gateway set.".to_owned(),
        );
    }
    let ids = || inventory.upstreams.iter().map(|upstream| &upstream.id);
    let uncovered = joined(ids().filter(|id| !activities.iter().any(|activity| activity.covers(id))));
    if !uncovered.is_empty() {
        gaps.push(format!("No processing activity gives a purpose for these upstreams: {uncovered}."));
    }
    for activity in &activities {
        let missing = joined(activity.missing_fields());
        if !missing.is_empty() {
            gaps.push(format!("The activity {} lacks {missing}.", activity.id));
        }
        let unknown =
            joined(activity.upstreams.iter().filter(|named| !ids().any(|id| id.as_str() == named.as_str())));
        if !unknown.is_empty() {
            gaps.push(format!("The activity {} names upstreams that do not exist: {unknown}.", activity.id));
        }
    }
    gaps
}
