//! Aggregates refusals above a limit into one event per second, so that they cannot flood the audit trail.

use std::collections::BTreeMap;
use std::collections::btree_map::Entry;
use std::net::IpAddr;

use only1mcp_domain::activity::{Caller, Record, Refusal, Unauthenticated};
use only1mcp_domain::agent::AgentId;
use only1mcp_domain::decide::Reason;
use only1mcp_domain::ids::{DecisionId, PrincipalId, RecordId, TenantId};
use only1mcp_domain::ledger::AccountKey;
use only1mcp_domain::limits;
use only1mcp_domain::time::TimestampMs;
use parking_lot::Mutex;

/// Maximum number of kinds of refusal distinguished within one second. Further ones are folded into one for each trail.
const KINDS_MAX: usize = 10_000;
/// Maximum number of source addresses distinguished within one second. The most frequent of them are named in the
/// event.
const SOURCES_MAX: usize = 10_000;
/// Maximum number of providers distinguished within one second. Failures at further ones name none.
const PROVIDERS_MAX: usize = 32;

/// The tenant of the trail, the caller's tenant, id and agent, the reason, and the exhausted limit.
type Kind = (TenantId, TenantId, PrincipalId, Option<AgentId>, Reason, Option<AccountKey>);

#[derive(Debug, Default)]
struct Second {
    kinds: BTreeMap<Kind, (u32, Option<Box<Refusal>>)>,
    /// Refusals beyond `KINDS_MAX`, by the tenant of their trail.
    others: BTreeMap<TenantId, Box<Refusal>>,
    unauthenticated: BTreeMap<LoginPlace, Failed>,
}

/// The provider at which the login was attempted; `None` for keys and tokens.
type LoginPlace = Option<(TenantId, RecordId)>;

#[derive(Debug, Default)]
struct Failed {
    count: u64,
    sources: BTreeMap<IpAddr, u64>,
    causes: Vec<String>,
    first_at: TimestampMs,
    last_at: TimestampMs,
}

/// Aggregates the refusals of one second. [`RefusalAggregator::flush`] is called at the end of each.
#[derive(Debug, Default)]
pub(crate) struct RefusalAggregator {
    second: Mutex<Second>,
}

fn fold(folded: &mut Refusal, refusal: &Refusal) -> DecisionId {
    folded.count = folded.count.saturating_add(1);
    folded.last_at = refusal.last_at;
    if folded.caller.agent_session != refusal.caller.agent_session {
        folded.caller.agent_session.clear();
    }
    folded.decision
}

impl RefusalAggregator {
    /// Returns the id of the event that counts the refusal, and the record to write at once unless it is folded. `trail`
    /// is the tenant in whose audit trail it appears. The caller cannot choose it freely, unlike the tenant that it
    /// asked for.
    pub(crate) fn refused(&self, refusal: Refusal, trail: TenantId) -> (DecisionId, Option<Record>) {
        let mut decision = refusal.decision;
        let mut second = self.second.lock();
        let Caller { tenant, principal, agent, .. } = &refusal.caller;
        let account = refusal.limit.as_ref().map(|(account, _)| account.clone());
        let kind = (trail, tenant.clone(), principal.clone(), agent.clone(), refusal.reason, account);
        if second.kinds.len() >= KINDS_MAX && !second.kinds.contains_key(&kind) {
            match second.others.entry(kind.0) {
                Entry::Occupied(mut folded) => {
                    let folded = folded.get_mut();
                    folded.caller.agent.take_if(|first| Some(&*first) != agent.as_ref());
                    decision = fold(folded, &refusal);
                }
                // The limit does not apply to all folded refusals.
                Entry::Vacant(place) => drop(place.insert(Box::new(Refusal { limit: None, ..refusal }))),
            }
            return (decision, None);
        }
        let (seen, folded) = second.kinds.entry(kind).or_insert((0, None));
        *seen = seen.saturating_add(1);
        if *seen <= limits::REFUSALS_PER_SECOND_MAX {
            return (decision, Some(Record::Refusal(Box::new(refusal))));
        }
        match folded {
            Some(folded) => decision = fold(folded, &refusal),
            None => *folded = Some(Box::new(refusal)),
        }
        (decision, None)
    }

    /// Counts a failed authentication, which never becomes an event of its own.
    pub(crate) fn unauthenticated(&self, at: LoginPlace, source: Option<IpAddr>, now: TimestampMs) {
        self.login_failed(at, source, None, now);
    }

    pub(crate) fn login_failed(
        &self,
        at: LoginPlace,
        source: Option<IpAddr>,
        cause: Option<String>,
        now: TimestampMs,
    ) {
        let mut second = self.second.lock();
        let has_capacity =
            second.unauthenticated.len() < PROVIDERS_MAX || second.unauthenticated.contains_key(&at);
        let failed = second.unauthenticated.entry(at.filter(|_| has_capacity)).or_default();
        if failed.count == 0 {
            failed.first_at = now;
        }
        failed.last_at = now;
        // Failures that name no provider go to the trail of `system`, where a tenant's causes do not belong.
        let is_new = |cause: &String| has_capacity && !failed.causes.contains(cause);
        failed
            .causes
            .extend(cause.filter(is_new).filter(|_| failed.causes.len() < Unauthenticated::CAUSES_MAX));
        failed.count = failed.count.saturating_add(1);
        if let Some(source) = source
            && (failed.sources.len() < SOURCES_MAX || failed.sources.contains_key(&source))
        {
            let count = failed.sources.entry(source).or_insert(0);
            *count = count.saturating_add(1);
        }
    }

    /// Ends the second and returns the folded records.
    pub(crate) fn flush(&self) -> Vec<Record> {
        let second = std::mem::take(&mut *self.second.lock());
        let folded = second.kinds.into_values().filter_map(|(_, folded)| folded);
        let mut records: Vec<Record> =
            folded.chain(second.others.into_values()).map(Record::Refusal).collect();
        for (provider, failed) in second.unauthenticated {
            let mut sources: Vec<(IpAddr, u64)> = failed.sources.into_iter().collect();
            sources.sort_by(|a, b| b.1.cmp(&a.1).then(a.0.cmp(&b.0)));
            sources.truncate(Unauthenticated::SOURCES_MAX);
            records.push(Record::Unauthenticated(Unauthenticated {
                provider,
                count: failed.count,
                sources,
                causes: failed.causes,
                first_at: failed.first_at,
                last_at: failed.last_at,
            }));
        }
        records
    }
}

#[cfg(test)]
mod tests {
    use only1mcp_domain::activity::ItemKind;
    use only1mcp_domain::ids::{BudgetId, Revision};
    use only1mcp_domain::ledger::LimitId;

    use super::*;

    fn acme() -> TenantId {
        TenantId::new("acme").unwrap()
    }

    fn refusal(principal: &str) -> Refusal {
        Refusal {
            decision: DecisionId([1; 16]),
            caller: Caller::new(acme(), PrincipalId::new(principal).unwrap()),
            tenant: acme(),
            kind: ItemKind::Tool,
            item: "demo__echo".to_owned(),
            reason: Reason::NoPermission,
            limit: None,
            revision: Revision(1),
            count: 1,
            first_at: TimestampMs(1),
            last_at: TimestampMs(1),
            findings: Vec::new(),
        }
    }

    #[test]
    fn flood_is_folded_and_hides_no_other_caller() {
        let fold = RefusalAggregator::default();
        let single = (0..1_000).filter_map(|_| fold.refused(refusal("mallory"), acme()).1).count();
        assert_eq!(single, limits::REFUSALS_PER_SECOND_MAX as usize);
        assert!(fold.refused(refusal("alice"), acme()).1.is_some());
        let mut by_agent = refusal("mallory");
        by_agent.caller.agent = Some(AgentId::named("travel-agent"));
        assert!(fold.refused(by_agent, acme()).1.is_some(), "each agent has its own record");
        let elsewhere = fold.refused(refusal("mallory"), TenantId::system());
        assert!(elsewhere.1.is_some(), "each trail has its own record");
        let folded = fold.flush();
        assert_eq!(folded.len(), 1);
        let Record::Refusal(folded) = &folded[0] else { panic!("not a refusal") };
        assert_eq!(folded.count, 1_000 - limits::REFUSALS_PER_SECOND_MAX);
        assert!(fold.flush().is_empty());
        assert!(fold.refused(refusal("mallory"), acme()).1.is_some(), "a new second counts anew");
    }

    #[test]
    fn folded_refusals_get_the_id_of_their_event() {
        let fold = RefusalAggregator::default();
        let refuse =
            |id| fold.refused(Refusal { decision: DecisionId([id; 16]), ..refusal("ann") }, acme()).0;
        for _ in 0..limits::REFUSALS_PER_SECOND_MAX {
            assert_eq!(refuse(1), DecisionId([1; 16]));
        }
        assert_eq!([2, 3, 4].map(refuse), [DecisionId([2; 16]); 3]);
        let records = fold.flush();
        let [Record::Refusal(folded)] = &records[..] else { panic!("one event") };
        assert_eq!((folded.decision, folded.count), (DecisionId([2; 16]), 3));
    }

    /// INVARIANT: P7
    #[test]
    fn refusals_beyond_kinds_max_stay_in_their_own_trail() {
        let fold = RefusalAggregator::default();
        for number in 0..KINDS_MAX {
            assert!(fold.refused(refusal(&format!("p{number}")), acme()).1.is_some());
        }
        for _ in 0..3 {
            assert!(fold.refused(refusal("one-more"), acme()).1.is_none());
            assert!(fold.refused(refusal("one-more"), TenantId::system()).1.is_none());
        }
        let counts: Vec<u32> = fold
            .flush()
            .into_iter()
            .map(|record| match record {
                Record::Refusal(refusal) => refusal.count,
                other => panic!("{other:?}"),
            })
            .collect();
        assert_eq!(counts, [3, 3]);
    }

    /// A folded event must not name the first one's limit for all.
    #[test]
    fn refusals_are_folded_per_limit() {
        let of = |budget: &str| {
            let limit = LimitId::Budget(BudgetId::new(budget).unwrap());
            let start = TimestampMs(0);
            let account = AccountKey { tenant: acme(), limit, subject: "".into(), start };
            Refusal { limit: Some((account, TimestampMs(9))), ..refusal("alice") }
        };
        let fold = RefusalAggregator::default();
        for _ in 0..limits::REFUSALS_PER_SECOND_MAX + 3 {
            let _ = fold.refused(of("a"), acme());
            let _ = fold.refused(of("b"), acme());
        }
        let folded = fold.flush().into_iter().map(|record| match record {
            Record::Refusal(refusal) => (refusal.limit, refusal.count),
            other => panic!("{other:?}"),
        });
        let expected = ["a", "b"].map(|budget| (of(budget).limit, 3));
        assert_eq!(folded.collect::<Vec<_>>(), expected);
    }

    #[test]
    fn failed_logins_are_counted_by_source() {
        let fold = RefusalAggregator::default();
        for i in 0..100u8 {
            fold.unauthenticated(None, Some(IpAddr::from([10, 0, 0, i % 20])), TimestampMs(u64::from(i)));
        }
        let records = fold.flush();
        let [Record::Unauthenticated(summary)] = &records[..] else { panic!("one summary") };
        assert_eq!((summary.count, summary.sources.len()), (100, Unauthenticated::SOURCES_MAX));
    }
}
