//! P3: the chain contains each refusal once, either by itself or, above the limit per second, counted in one event for
//! many. A refusal from a node that crashed afterwards may be missing, because it is written after it is answered. A
//! refusal whose answer a crash prevented may be present.
//!
//! Source: DESIGN, "The promises", P3; `raft/enforcer/OVERVIEW.md`, "Refusal floods".

use std::collections::{BTreeMap, BTreeSet};

use only1mcp_domain::audit::{AuditEvent, EventKind};
use only1mcp_domain::ids::{DecisionId, NodeId};

use super::Final;
use crate::models::records::PRINCIPALS;
use crate::oracle::{Life, Oracle};

/// Refusals that one event may count together: same node, caller and reason.
type Kind = (NodeId, String, String, String);

#[derive(Default)]
struct Count {
    /// The refusals in the chain, from single and counting events.
    recorded: u64,
    /// The refusals in the chain that are only counted, without their own decision.
    folded: u64,
    /// Refusals by all runs of nodes; `certain` counts those by runs that never crashed.
    given: u64,
    certain: u64,
    /// Refusals by such runs whose decision is not in the chain.
    missing: u64,
}

/// Checks the refusals. `living` are the runs of nodes that never crashed. Returns how many refusals were lost in
/// crashes.
pub fn check(end: &Final, oracle: &Oracle, living: &BTreeSet<Life>) -> Result<u64, String> {
    let mut event_counts: BTreeMap<DecisionId, u64> = BTreeMap::new();
    let mut counts: BTreeMap<Kind, Count> = BTreeMap::new();
    for event in end.events.iter().filter(|event| event.kind == EventKind::AccessDenied) {
        let Some(decision) = event.decision else { continue };
        let event_count = event_counts.entry(decision).or_default();
        *event_count = event_count.saturating_add(1);
        let recorded = count_of(event)?;
        let kind = (event.node, event.actor.tenant.clone(), event.actor.id.clone(), event.reason.clone());
        let count = counts.entry(kind).or_default();
        count.recorded = count.recorded.saturating_add(recorded);
        count.folded = count.folded.saturating_add(recorded.saturating_sub(1));
    }
    for refused in &oracle.refused {
        let kind =
            (refused.life.node, refused.tenant.clone(), refused.principal.clone(), refused.reason.to_owned());
        let count = counts.entry(kind).or_default();
        count.given = count.given.saturating_add(1);
        let alive = living.contains(&refused.life);
        count.certain = count.certain.saturating_add(u64::from(alive));
        match event_counts.get(&refused.decision).copied().unwrap_or(0) {
            1 => {}
            0 => count.missing = count.missing.saturating_add(u64::from(alive)),
            event_count => {
                return Err(format!(
                    "the refusal {} by {} is in the chain {event_count} times",
                    refused.decision, refused.life
                ));
            }
        }
    }
    let mut lost: u64 = 0;
    for ((node, tenant, principal, reason), count) in &counts {
        let Count { recorded, folded, given, certain, missing } = count;
        // The oracle does not see what the model proxy refuses before an admission.
        let is_observed = !PRINCIPALS.contains(&principal.as_str());
        let invented = is_observed && recorded > given && living.contains(&Life { node: *node, number: 1 });
        if recorded < certain || invented || missing > folded {
            return Err(format!(
                "n{} refused {tenant}/{principal} {given} times ({certain} of them in lives that go on) for {reason}; \
                 the chain records {recorded}, {folded} of them only by number, and lacks {missing} decisions",
                node.0
            ));
        }
        lost = lost.saturating_add(given.saturating_sub(*recorded));
    }
    Ok(lost)
}

fn count_of(event: &AuditEvent) -> Result<u64, String> {
    let count = event.details.iter().find(|(name, _)| name == "count");
    let count = count.and_then(|(_, count)| count.parse().ok());
    count.ok_or_else(|| format!("the refusal {:?} has no valid count", event.decision))
}

#[cfg(test)]
mod tests {
    use super::super::testing::{NODE, event};
    use super::*;
    use crate::oracle::RefusedCall;

    const LIFE: Life = Life { node: NODE, number: 1 };

    fn refusal_event(decision: u8, count: &str) -> AuditEvent {
        let mut event = event("tools/call", "x", &[("count", count)]);
        event.kind = EventKind::AccessDenied;
        event.reason = "budget_exceeded".to_owned();
        event.decision = Some(DecisionId([decision; 16]));
        event
    }

    fn verdict(events: Vec<AuditEvent>, given: &[u8], alive: bool) -> Result<u64, String> {
        let refused = |decision: &u8| RefusedCall {
            life: LIFE,
            decision: DecisionId([*decision; 16]),
            tenant: "acme".to_owned(),
            principal: "c0".to_owned(),
            reason: "budget_exceeded",
        };
        let oracle = Oracle { refused: given.iter().map(refused).collect(), ..Oracle::default() };
        let end = Final { chains: BTreeMap::new(), events, states: BTreeMap::new() };
        check(&end, &oracle, &if alive { BTreeSet::from([LIFE]) } else { BTreeSet::new() })
    }

    #[test]
    fn refusals_are_single_or_counted() {
        assert_eq!(verdict(vec![refusal_event(1, "1"), refusal_event(2, "3")], &[1, 2, 3, 4], true), Ok(0));
        assert_eq!(
            verdict(vec![refusal_event(1, "1")], &[1, 2], false),
            Ok(1),
            "lost with a life that crashed"
        );
    }

    #[test]
    fn missing_repeated_or_invented_refusals_are_detected() {
        verdict(vec![refusal_event(1, "1")], &[1, 2], true).unwrap_err();
        verdict(vec![refusal_event(1, "1"), refusal_event(2, "2")], &[1, 2, 3, 4], true).unwrap_err();
        verdict(vec![refusal_event(1, "1"), refusal_event(1, "1")], &[1, 2], true).unwrap_err();
        verdict(vec![refusal_event(1, "5")], &[1, 2], true).unwrap_err();
        assert_eq!(
            verdict(vec![refusal_event(1, "1"), refusal_event(2, "1")], &[1], false),
            Ok(0),
            "the crash kept it"
        );
        verdict(vec![refusal_event(1, "1"), refusal_event(9, "1")], &[1, 2], true).unwrap_err();
        verdict(vec![refusal_event(1, "nine")], &[1], true).unwrap_err();
    }
}
