//! Folds audit events into a campaign's report: first its outcomes, then the calls after its revocations.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use only1mcp_domain::audit::{AuditEvent, EventKind, EventOutcome};
use only1mcp_domain::limits::PAGE_ROWS_MAX;
use only1mcp_domain::model::{REVIEW_OUTCOME_ACTION, ReviewOutcome};
use only1mcp_proto::admin as pb;
use only1mcp_proto::model as m;

use crate::finding::{Search, finding};

pub struct Report {
    pub summary: pb::CampaignReport,
    /// The campaign's grants, by principal. Those that wait for a decision have no outcome.
    pub items: Vec<pb::ReviewItem>,
}

pub struct Tally {
    campaign: m::ReviewCampaign,
    items: Vec<pb::ReviewItem>,
    /// The positions of the revoked grants in `items`, by their holders.
    revoked: BTreeMap<String, Vec<usize>>,
    /// The id and the role of each grant that reviewers kept.
    kept: BTreeMap<String, String>,
    search: Search,
}

pub(crate) fn is_revoked(item: &pb::ReviewItem) -> bool {
    ReviewOutcome::parse(&item.outcome).is_some_and(ReviewOutcome::revokes)
}

impl Tally {
    pub fn new(campaign: m::ReviewCampaign) -> Self {
        Self {
            campaign,
            items: Vec::new(),
            revoked: BTreeMap::new(),
            kept: BTreeMap::new(),
            search: Search::default(),
        }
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
            self.revoked.entry(item.principal.clone()).or_default().push(self.items.len());
        } else if item.outcome == ReviewOutcome::Kept.name() {
            self.kept.insert(item.grant.clone(), item.role.clone());
        }
        self.items.push(item);
    }

    /// Adds the grants that wait for a decision.
    pub fn add_pending(&mut self, items: impl IntoIterator<Item = pb::ReviewItem>) {
        self.items.extend(items);
    }

    /// Returns the audit index of the first revocation, and whose grants were revoked; `None` if none was.
    pub fn revocations(&self) -> Option<(u64, BTreeSet<&str>)> {
        let revoked = || self.items.iter().filter(|item| is_revoked(item));
        Some((revoked().next()?.audit_index, revoked().map(|item| item.principal.as_str()).collect()))
    }

    /// Counts the event if it is a call of a principal who had lost a grant. `None` stands for an event that may have been
    /// a call, and whose payload is gone.
    pub fn add_call(&mut self, index: u64, event: Option<&AuditEvent>) {
        let Some(event) = event else {
            self.search.unreadable_events += 1;
            return;
        };
        if event.kind == EventKind::AccessGranted
            && event.actor.tenant == self.campaign.tenant
            && let Some(grant) = event.detail("grant")
        {
            let path = event.detail("role_path").unwrap_or_default();
            self.count_call(index, &event.actor.id, (grant, path), event.outcome == EventOutcome::Success);
        }
    }

    /// A call uses a revoked grant if it names that grant, or reaches its role through a grant that no reviewer kept.
    fn count_call(&mut self, index: u64, caller: &str, (grant, path): (&str, &str), is_allowed: bool) {
        let positions = self.revoked.get(caller).into_iter().flatten();
        let lost = positions.filter_map(|at| Some((*at, self.items.get(*at)?)));
        let lost: Vec<_> = lost.filter(|(_, item)| item.audit_index <= index).collect();
        if lost.is_empty() {
            return;
        }
        let roles = || path.split(" > ");
        let is_kept = self.kept.get(grant).map(String::as_str) == roles().next();
        let by_role = || lost.iter().find(|(_, item)| !is_kept && roles().any(|role| role == item.role));
        let position = lost.iter().find(|(_, item)| item.grant == grant).or_else(by_role).map(|(at, _)| *at);
        match position.and_then(|at| self.items.get_mut(at)) {
            Some(item) if is_allowed => {
                item.calls_after += 1;
                self.search.regained_calls += u64::from(item.grant != grant);
            }
            Some(_) => self.search.withheld_calls += 1,
            None => self.search.other_calls += u64::from(is_allowed),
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
        let mut summary = pb::CampaignReport {
            campaign: Some(self.campaign),
            author,
            created_at_ms,
            checked_to_index,
            calls_after,
            calls_withheld: self.search.withheld_calls,
            used_grants: used as u64,
            finding: String::new(),
            gaps,
            revoked: revoked.iter().copied().take(PAGE_ROWS_MAX).cloned().collect(),
        };
        summary.finding = finding(&summary, &revoked, &self.search);
        Report { summary, items: self.items }
    }

    fn gaps(&self) -> Vec<String> {
        let concluded: u64 = self.campaign.outcomes.values().sum();
        let found = self.items.iter().filter(|item| !item.outcome.is_empty()).count();
        let counts = [
            ("Grants without an outcome so far", self.campaign.grants.saturating_sub(concluded)),
            ("Outcomes that the audit trail no longer has", concluded.saturating_sub(found as u64)),
            (
                "Events after the first revocation that have expired or cannot be read",
                self.search.unreadable_events,
            ),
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

    /// At event 5, kim has lost `g1` of the role `developer`. Reviewers kept `g2` of the role `lead`.
    fn after_revocation() -> Tally {
        let item = pb::ReviewItem {
            grant: "g1".into(),
            role: "developer".into(),
            outcome: "revoked".into(),
            audit_index: 5,
            ..Default::default()
        };
        let outcomes = [("revoked".to_owned(), 1)].into();
        Tally {
            items: vec![item],
            revoked: [("kim".into(), vec![0])].into(),
            kept: [("g2".into(), "lead".into())].into(),
            ..Tally::new(m::ReviewCampaign { grants: 1, outcomes, ..Default::default() })
        }
    }

    #[test]
    fn calls_count_by_the_revoked_role_whatever_grant_gives_it() {
        for (index, caller, authority, calls, ending) in [
            (6, "kim", ("g1", "developer"), 1, "1 of 1, up to audit event 9."),
            (6, "kim", ("new", "developer"), 1, "granted again, or held in another way: 1."),
            (6, "kim", ("new", "lead > developer"), 1, "held in another way: 1."),
            (6, "kim", ("g2", "developer"), 1, "held in another way: 1."),
            (6, "kim", ("g2", "lead > developer"), 0, "under other grants: 1."),
            (6, "kim", ("new", "developer-copy"), 0, "under other grants: 1."),
            (4, "kim", ("g1", "developer"), 0, "0 of 1, up to audit event 9."),
            (6, "ona", ("new", "developer"), 0, "0 of 1, up to audit event 9."),
        ] {
            let mut tally = after_revocation();
            tally.count_call(index, caller, authority, true);
            let summary = tally.finish(String::new(), 0, 9).summary;
            assert!(
                summary.calls_after == calls && summary.finding.ends_with(ending),
                "{authority:?}: {summary:?}"
            );
            assert_eq!(crate::is_conclusive(&summary), calls == 0);
        }
    }

    #[test]
    fn finding_says_what_the_campaign_has_not_shown() {
        let expect = |text: &str, change: fn(&mut Tally)| {
            let mut tally = after_revocation();
            change(&mut tally);
            let summary = tally.finish(String::new(), 0, 9).summary;
            assert!(summary.finding.contains(text) && !crate::is_conclusive(&summary), "{summary:?}");
        };
        expect("It is unknown", |tally| tally.add_call(6, None));
        expect("have again, or still: 1", |tally| tally.items[0].holds_role_now = true);
        expect("decision: 4", |tally| tally.campaign.outcomes.extend([("not_reviewed".to_owned(), 4)]));
        expect("covered no grant", |tally| *tally = Tally::new(Default::default()));
    }
}
