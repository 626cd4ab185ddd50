//! Replays past calls against a change, and sums up the decisions that it would alter.

use std::collections::BTreeMap;

use only1mcp_client::AdminClient;
use only1mcp_proto::admin as pb;
use pb::PolicyOutcome;
use pb::rehearse_policy_response::Part;
use tonic::Status;

/// Further combinations of caller and tool are only counted in the totals.
const GROUPS_MAX: usize = 10_000;

/// Calls of one principal to one item, whose decisions change in the same way.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Group {
    pub(super) principal_tenant: String,
    pub(super) principal: String,
    /// Empty for refusals that the trail has folded into one event.
    pub(super) item: String,
    pub(super) before: PolicyOutcome,
    /// `None` if the trail lacks what would decide it.
    pub(super) after: Option<PolicyOutcome>,
    /// The reason code of the new decision.
    pub(super) reason: String,
}

#[derive(Clone, Copy)]
pub(super) struct Calls {
    pub(super) count: u64,
    pub(super) newest_at_ms: u64,
    pub(super) newest_index: u64,
}

#[derive(Default)]
pub(super) struct Replay {
    pub(super) groups: BTreeMap<Group, Calls>,
    /// The calls that would certainly get another outcome, by that outcome.
    pub(super) outcomes: BTreeMap<PolicyOutcome, u64>,
    pub(super) summary: pb::RehearsalSummary,
}

impl Replay {
    pub(super) async fn run(admin: &AdminClient, request: pb::RehearsePolicyRequest) -> Result<Self, Status> {
        let mut stream = admin.call(request).await?;
        let mut replay = Self::default();
        while let Some(message) = stream.message().await? {
            match message.part {
                Some(Part::Decision(decision)) => replay.add(decision),
                Some(Part::Summary(summary)) => return Ok(Self { summary, ..replay }),
                Some(Part::Reader(_) | Part::Progress(_)) | None => {}
            }
        }
        Err(Status::unavailable("the node stopped before it had replayed the calls"))
    }

    /// Decisions arrive newest first.
    fn add(&mut self, decision: pb::RehearsedDecision) {
        let certain = |decided: &pb::PolicyDecision| {
            Some(decided.at_worst()).filter(|worst| *worst == decided.at_best())
        };
        let before = decision.today.as_ref().and_then(certain).unwrap_or(decision.recorded());
        let changed = decision.changed.as_ref().filter(|_| decision.lacking.is_empty());
        let after = changed.map(pb::PolicyDecision::at_worst);
        if let Some(after) = after.filter(|after| *after != before) {
            *self.outcomes.entry(after).or_default() += decision.count;
        }
        let reason = changed.map(|changed| changed.reason.clone()).unwrap_or_default();
        let pb::RehearsedDecision { principal_tenant, principal, item, count, at_ms, audit_index, .. } =
            decision;
        let group = Group { principal_tenant, principal, item, before, after, reason };
        if self.groups.len() < GROUPS_MAX || self.groups.contains_key(&group) {
            let first = Calls { count: 0, newest_at_ms: at_ms, newest_index: audit_index };
            self.groups.entry(group).or_insert(first).count += count;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn calls_beyond_groups_max_still_count() {
        let decided = |outcome: PolicyOutcome| {
            Some(pb::PolicyDecision {
                at_worst: outcome.into(),
                at_best: outcome.into(),
                ..Default::default()
            })
        };
        let mut replay = Replay::default();
        for number in (0..=GROUPS_MAX).chain([0]) {
            let (today, changed) = (decided(PolicyOutcome::Allow), decided(PolicyOutcome::Deny));
            replay.add(pb::RehearsedDecision {
                item: number.to_string(),
                count: 1,
                today,
                changed,
                ..Default::default()
            });
        }
        assert_eq!(replay.groups.len(), GROUPS_MAX);
        assert_eq!(replay.groups.values().next().unwrap().count, 2);
        assert_eq!(replay.outcomes[&PolicyOutcome::Deny], GROUPS_MAX as u64 + 2);
    }
}
