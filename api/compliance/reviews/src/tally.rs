//! Folds audit events into a campaign's report: first its outcomes, then the calls after its revocations.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use only1mcp_domain::audit::{AuditEvent, EventKind, EventOutcome};
use only1mcp_domain::limits::PAGE_ROWS_MAX;
use only1mcp_domain::model::{REVIEW_OUTCOME_ACTION, ReviewOutcome};
use only1mcp_proto::admin as pb;
use only1mcp_proto::model as m;

pub struct Report {
    pub summary: pb::CampaignReport,
    /// Every grant that has an outcome, by principal.
    pub items: Vec<pb::ReviewItem>,
}

pub struct Tally {
    campaign: m::ReviewCampaign,
    items: Vec<pb::ReviewItem>,
    /// The positions of the revoked grants in `items`, by their ids.
    revoked: BTreeMap<String, usize>,
    calls_withheld: u64,
    unreadable_calls: u64,
}

pub(crate) fn is_revoked(item: &pb::ReviewItem) -> bool {
    ReviewOutcome::parse(&item.outcome).is_some_and(ReviewOutcome::revokes)
}

impl Tally {
    pub fn new(campaign: m::ReviewCampaign) -> Self {
        Self { campaign, items: Vec::new(), revoked: BTreeMap::new(), calls_withheld: 0, unreadable_calls: 0 }
    }

    /// Adds the event if it is an outcome of the campaign. Events must come in the order of their indexes.
    pub fn add_outcome(&mut self, index: u64, event: &AuditEvent) {
        if event.action != REVIEW_OUTCOME_ACTION
            || event.tenant.as_str() != self.campaign.tenant
            || event.resource.id != self.campaign.id
        {
            return;
        }
        let item = item_of(index, event);
        if is_revoked(&item) {
            self.revoked.insert(item.grant.clone(), self.items.len());
        }
        self.items.push(item);
    }

    /// Returns the audit index of the first revocation, and whose grants were revoked; `None` if none was.
    pub fn revocations(&self) -> Option<(u64, BTreeSet<&str>)> {
        let revoked = || self.items.iter().filter(|item| is_revoked(item));
        Some((revoked().next()?.audit_index, revoked().map(|item| item.principal.as_str()).collect()))
    }

    /// Counts the event if it is a call under a grant that was revoked before. `None` stands for an event that may have
    /// been a call, and whose payload is gone.
    pub fn add_call(&mut self, index: u64, event: Option<&AuditEvent>) {
        let Some(event) = event else {
            self.unreadable_calls += 1;
            return;
        };
        let position = event.detail("grant").and_then(|grant| self.revoked.get(grant));
        let Some(item) = position.and_then(|position| self.items.get_mut(*position)) else { return };
        if event.kind != EventKind::AccessGranted
            || index < item.audit_index
            || event.actor.tenant != self.campaign.tenant
            || event.actor.id != item.principal
        {
            return;
        }
        if event.outcome == EventOutcome::Success {
            item.calls_after += 1;
        } else {
            self.calls_withheld += 1;
        }
    }

    /// Returns the items, for the caller to add what only the current state knows.
    pub fn items_mut(&mut self) -> &mut [pb::ReviewItem] {
        &mut self.items
    }

    /// `checked_to_index`: the last event that was searched for calls.
    pub fn finish(mut self, author: String, created_at_ms: u64, checked_to_index: u64) -> Report {
        let gaps = self.gaps();
        self.items.sort_by(|one, other| (&one.principal, &one.grant).cmp(&(&other.principal, &other.grant)));
        let mut revoked: Vec<&pb::ReviewItem> = self.items.iter().filter(|item| is_revoked(item)).collect();
        revoked.sort_by_key(|item| Reverse((item.calls_after, item.used_again, item.holds_role_now)));
        let used = revoked.iter().filter(|item| item.calls_after > 0 || item.used_again).count();
        let calls_after: u64 = revoked.iter().map(|item| item.calls_after).sum();
        let (total, caveat) = (revoked.len(), if gaps.is_empty() { "" } else { " The search has gaps." });
        let finding = match (total, used) {
            (0, _) => format!("No revocation was found.{caveat}"),
            (_, 0) => format!(
                "No revoked grant was used afterward: 0 of {total}, up to audit event {checked_to_index}.{caveat}"
            ),
            _ => format!(
                "Revoked grants were used afterward: {used} of {total}, up to audit event {checked_to_index}.{caveat}"
            ),
        };
        let summary = pb::CampaignReport {
            campaign: Some(self.campaign),
            author,
            created_at_ms,
            checked_to_index,
            calls_after,
            calls_withheld: self.calls_withheld,
            used_grants: used as u64,
            finding,
            gaps,
            revoked: revoked.into_iter().take(PAGE_ROWS_MAX).cloned().collect(),
        };
        Report { summary, items: self.items }
    }

    fn gaps(&self) -> Vec<String> {
        let concluded: u64 = self.campaign.outcomes.values().sum();
        let counts = [
            ("Grants without an outcome so far", self.campaign.grants.saturating_sub(concluded)),
            (
                "Outcomes that the audit trail no longer has",
                concluded.saturating_sub(self.items.len() as u64),
            ),
            ("Events after the first revocation that have expired or cannot be read", self.unreadable_calls),
        ];
        counts
            .iter()
            .filter(|(_, count)| *count > 0)
            .map(|(what, count)| format!("{what}: {count}."))
            .collect()
    }
}

fn item_of(index: u64, event: &AuditEvent) -> pb::ReviewItem {
    let text = |name: &str| event.detail(name).unwrap_or_default().to_owned();
    let number = |name: &str| event.detail(name).and_then(|text| text.parse::<u64>().ok());
    let unused = text("unused_permissions");
    let usage = pb::GrantUsage {
        recorded: number("unused_permission_count").is_some(),
        recorded_since_ms: number("recorded_since_ms").unwrap_or(0),
        last_used_at_ms: number("last_used_at_ms").unwrap_or(0),
        unused_permissions: unused.split(", ").filter(|one| !one.is_empty()).map(str::to_owned).collect(),
        unused_permission_count: number("unused_permission_count").unwrap_or(0),
    };
    pb::ReviewItem {
        grant: text("grant"),
        principal: text("principal"),
        principal_kind: text("principal_kind"),
        role: text("role"),
        granted_by: text("granted_by"),
        granted_at_ms: number("granted_at_ms").unwrap_or(0),
        usage: Some(usage),
        managed_by: text("managed_by"),
        outcome: text("outcome"),
        reviewer: text("reviewer"),
        reason: text("reason"),
        decided_at_ms: event.log_time.0,
        audit_index: index,
        ..Default::default()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn restored_grant_counts_as_used_without_a_call() {
        let item = |outcome: &str| pb::ReviewItem {
            outcome: outcome.to_owned(),
            used_again: true,
            ..Default::default()
        };
        let tally = Tally { items: vec![item("kept"), item("revoked")], ..Tally::new(Default::default()) };
        let summary = tally.finish(String::new(), 0, 9).summary;
        assert_eq!((summary.used_grants, summary.calls_after), (1, 0));
        assert!(summary.finding.starts_with("Revoked grants were used afterward: 1 of 1"));
    }
}
