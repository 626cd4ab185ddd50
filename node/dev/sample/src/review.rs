//! A past access review of the release managers: one grant is revoked, one is kept, and one is never reviewed.

use anyhow::{Context as _, Result};
use only1mcp_domain::State;
use only1mcp_domain::command::Command;
use only1mcp_domain::ids::{ApiKeyId, GrantId, PrincipalId, RecordId, TenantId};
use only1mcp_domain::model::{AccessReview, ReviewCommand, ReviewStep};

use crate::defaults;

/// The day of the history on which the campaign opens. It closes by its deadline.
pub const DAY: u64 = 40;
const ID: &str = "release-managers";
const ROLE: &str = "release-manager";
const REVIEWER: &str = "sample-user-002";
const DECISIONS: [(&str, ReviewStep, &str); 2] = [
    ("sample-user-027", ReviewStep::Revoke, "No longer on call"),
    ("sample-user-001", ReviewStep::Keep, "Needed for rollbacks"),
];

/// Returns the operator's commands that create the review and open its campaign.
pub fn start(tenant: &TenantId) -> Result<[Command; 2]> {
    let id = RecordId::new(ID)?;
    let review = AccessReview {
        title: "Release managers (sample data)".to_owned(),
        frequency: "on_demand".to_owned(),
        roles: vec![ROLE.to_owned()],
        ..AccessReview::new(tenant.clone(), id.clone(), vec![REVIEWER.to_owned()])
    };
    let (tenant, step) = (tenant.clone(), ReviewStep::Start);
    let start = ReviewCommand { tenant, id, step, grants: Vec::new(), reason: String::new() };
    Ok([defaults::put(review), Command::Review(start)])
}

/// Returns the reviewer, their key, and their decisions in the open campaign.
pub fn decisions(state: &State, tenant: &TenantId) -> Result<(PrincipalId, ApiKeyId, Vec<Command>)> {
    let reviewer = PrincipalId::new(REVIEWER)?;
    let key =
        state.lookup.keys_of(tenant, &reviewer).next().context("the sample reviewer has no key")?.clone();
    let campaign = state.review_campaigns(tenant).next().context("the sample campaign has not opened")?;
    let mut commands = Vec::new();
    for (holder, step, reason) in DECISIONS {
        let (tenant, id) = (tenant.clone(), campaign.id.clone());
        let grants = vec![GrantId::new(format!("{holder}-{ROLE}"))?];
        commands.push(Command::Review(ReviewCommand { tenant, id, step, grants, reason: reason.to_owned() }));
    }
    Ok((reviewer, key, commands))
}
