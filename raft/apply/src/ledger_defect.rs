//! Reports ledger bugs in audit events: accounts with inconsistent numbers, and amounts of money or tokens posted
//! without a matching cost record. No input should cause either. An inconsistent account lends nothing more
//! ([`only1mcp_domain::ledger::Account::available`]). INVARIANT: P1, P5

use std::collections::{BTreeMap, BTreeSet};

use imbl::OrdMap;
use only1mcp_domain::audit::{AuditEvent, EventKind, EventOutcome, Severity};
use only1mcp_domain::ledger::{Account, AccountKey, limit_of_account};
use only1mcp_domain::limits;
use only1mcp_domain::model::Measure;
use only1mcp_domain::outcome::Effect;
use only1mcp_domain::row::{RowChange, RowValue};
use only1mcp_domain::state::State;

use crate::activity_event::{account, detail, event_by_node};
use crate::change::Change;

/// Whether this entry broke the account. `before` is the account as it was before the entry.
pub(super) fn is_newly_broken(before: Option<&Account>, after: &Account) -> bool {
    !after.is_escrowed() && before.is_none_or(Account::is_escrowed)
}

pub(super) fn report_account(change: &mut Change<'_>, key: &AccountKey, found: &Account) {
    let details = [
        ("posted", found.posted),
        ("outstanding", found.outstanding()),
        ("ceiling", found.ceiling),
        ("overrun", found.overrun),
    ];
    report(change, key, &details);
}

/// An amount that an entry posted on an account, and the different sum that its cost records state.
#[derive(PartialEq, Eq, Debug)]
pub(super) struct UnrecordedCost {
    account: AccountKey,
    posted: i128,
    recorded: i128,
}

impl UnrecordedCost {
    pub(super) fn report(&self, change: &mut Change<'_>) {
        report(
            change,
            &self.account,
            &[("posted_by_entry", self.posted), ("in_cost_records", self.recorded)],
        );
    }
}

/// Returns the changed accounts for which the entry's cost records state another amount than it posted. `before` are
/// the accounts as they were before the entry.
pub(super) fn unrecorded_costs(
    state: &State,
    before: &OrdMap<AccountKey, Account>,
    changed: &BTreeSet<AccountKey>,
    rows: &[RowChange],
    estimated: &[(AccountKey, i128)],
) -> Vec<UnrecordedCost> {
    if changed.is_empty() || state.feature_level() < limits::RELEASE_7 {
        return Vec::new();
    }
    let mut recorded: BTreeMap<&AccountKey, i128> = BTreeMap::new();
    for (account, amount) in estimated {
        let sum = recorded.entry(account).or_default();
        *sum = sum.saturating_add(*amount);
    }
    for row in rows {
        let Some(RowValue::Cost(record)) = &row.value else { continue };
        for charge in &record.charges {
            let sum = recorded.entry(&charge.account).or_default();
            *sum = sum.saturating_add(charge.amount);
        }
    }
    let of = |account: &AccountKey| {
        // Cost records leave out calls. Nothing is posted on an account that is forgotten.
        let measure = limit_of_account(state, account)?.measure;
        let now = state.ledger.accounts.get(account).filter(|_| measure != Measure::Calls)?.posted;
        let posted = now.saturating_sub(before.get(account).map_or(0, |before| before.posted));
        let recorded = recorded.get(account).copied().unwrap_or(0);
        (posted != recorded).then(|| UnrecordedCost { account: account.clone(), posted, recorded })
    };
    changed.iter().filter_map(of).collect()
}

fn report(change: &mut Change<'_>, key: &AccountKey, details: &[(&str, i128)]) {
    let node = change.node();
    let event = AuditEvent {
        kind: EventKind::AnomalyDetected,
        severity: Severity::Critical,
        tenant: key.tenant.clone(),
        action: "ledger.broken".to_owned(),
        resource: account(key),
        outcome: EventOutcome::Failure,
        reason: "ledger_broken".to_owned(),
        details: details.iter().map(|(name, amount)| detail(name, amount.to_string())).collect(),
        ..event_by_node(change, node, change.entry.observed_at)
    };
    change.seal(&event);
    change.effect(Effect::LedgerBroken { account: key.clone() });
}

#[cfg(test)]
mod tests {
    use super::*;
    use only1mcp_domain::audit::decode;
    use only1mcp_domain::command::{Actor, Command, Entry, Secret32, Via};
    use only1mcp_domain::cost::{CostCharge, CostKind, CostRecord};
    use only1mcp_domain::ids::{AuditIndex, BudgetId, Digest, NodeId, PrincipalId, TenantId};
    use only1mcp_domain::ledger::{Lent, LimitId};
    use only1mcp_domain::model::{Budget, BudgetScope, ClusterSettings, PeriodKind};
    use only1mcp_domain::outcome::{Applied, Outcome};
    use only1mcp_domain::state::{Cluster, Versioned};
    use only1mcp_domain::time::TimestampMs;

    fn key(limit: LimitId) -> AccountKey {
        let tenant = TenantId::new("acme").unwrap();
        AccountKey { tenant, limit, subject: "".into(), start: TimestampMs(0) }
    }

    /// Applies an entry that changes the state by `act`, as no real entry can.
    fn apply(state: &mut State, act: impl FnOnce(&mut Change<'_>)) -> (Vec<AuditEvent>, Applied) {
        let entry = Entry {
            actor: Actor {
                tenant: TenantId::system(),
                principal: PrincipalId::new("test").unwrap(),
                key: None,
                via: Via::Node(NodeId(1)),
                ip: None,
                user_agent: String::new(),
                personal: None,
                request_id: String::new(),
                conditions_met: None,
            },
            command_id: None,
            request_digest: Digest::default(),
            observed_at: TimestampMs(1),
            command: Command::Tick { node: NodeId(1) },
            signature: None,
            origin: None,
        };
        let mut change = Change::new(state, &entry, 7);
        act(&mut change);
        let (unlinked, events) = change.finish(Ok(Outcome::Done { log_index: 7 }));
        let applied = unlinked.link(state, events.into_iter().map(crate::UnlinkedEvent::hash));
        (applied.audit.iter().map(|sealed| decode(&sealed.bytes).unwrap()).collect(), applied)
    }

    #[test]
    fn broken_account_is_reported_once_and_lends_nothing() {
        let mut state = State::default();
        let key = key(LimitId::QuotaRequests);
        state.ledger.set_account(key.clone(), Account::new(TimestampMs(60_000)));
        let broken = |state: &mut State, outstanding: i128| {
            apply(state, |change| {
                let mut account = change.state.ledger.accounts[&key].clone();
                account.lent = vec![(NodeId(1), Lent { outstanding, forfeited: 0 })];
                change.state.ledger.set_account(key.clone(), account);
                change.touch(&key);
            })
        };
        let (events, applied) = broken(&mut state, 5);
        let actions: Vec<&str> = events.iter().map(|event| event.action.as_str()).collect();
        assert_eq!(actions, ["ledger.broken"]);
        assert_eq!(applied.effects, [Effect::LedgerBroken { account: key.clone() }]);
        let (events, applied) = broken(&mut state, 6);
        assert!(events.is_empty() && applied.effects.is_empty(), "it was reported when it broke");
        assert_eq!(state.ledger.accounts[&key].available(1_000), 0);
    }

    fn state_with_a_budget(measure: Measure, feature_level: u32) -> State {
        let mut state = State::default();
        let settings = ClusterSettings { feature_level, ..ClusterSettings::new("test") };
        state.cluster = Some(Cluster {
            id: Digest::default(),
            settings: Versioned { revision: 1, value: settings },
            key_hash_key: Secret32([0; 32]),
            session_key: Secret32([0; 32]),
            next_node: NodeId(2),
            former_nodes: Default::default(),
            archive_keys: Default::default(),
            default_tier: None,
            epoch: 1,
        });
        let budget = Budget {
            tenant: TenantId::new("acme").unwrap(),
            id: BudgetId::new("b").unwrap(),
            scope: BudgetScope::default(),
            per: None,
            measure,
            period: PeriodKind::Total,
            zone: String::new(),
            amount: 1_000,
            hard: false,
            description: String::new(),
            created_at: TimestampMs(0),
            created_by: "test".to_owned(),
            earlier: None,
            is_tier: false,
        };
        let id = (budget.tenant.clone(), budget.id.clone());
        state.budgets.insert(id, Versioned { revision: 1, value: budget });
        state
    }

    /// Posts 5 on the budget and writes cost records with the amounts `recorded`. Returns whether that is reported as a
    /// bug.
    fn posts(measure: Measure, feature_level: u32, recorded: &[i128]) -> bool {
        let key = key(LimitId::Budget(BudgetId::new("b").unwrap()));
        let mut state = state_with_a_budget(measure, feature_level);
        let (events, _) = apply(&mut state, |change| {
            let account = Account { posted: 5, overrun: 5, ..Account::new(TimestampMs(60_000)) };
            change.state.ledger.set_account(key.clone(), account);
            change.touch(&key);
            for amount in recorded {
                change.put_cost(CostRecord {
                    tenant: key.tenant.clone(),
                    log_time: TimestampMs(0),
                    audit_index: AuditIndex(1),
                    part: 0,
                    kind: CostKind::Call,
                    node: NodeId(1),
                    call: None,
                    observed_at: TimestampMs(0),
                    cost: None,
                    charges: vec![CostCharge {
                        account: key.clone(),
                        measure: Some(measure),
                        amount: *amount,
                    }],
                    corrects: None,
                    adjustment: None,
                });
            }
        });
        let broken = events.iter().find(|event| event.action == "ledger.broken");
        if let Some(event) = broken {
            let sum: i128 = recorded.iter().sum();
            let expected = [("in_cost_records", sum), ("posted_by_entry", 5)];
            assert_eq!(event.details, expected.map(|(name, amount)| detail(name, amount.to_string())));
        }
        broken.is_some()
    }

    #[test]
    fn posted_money_without_cost_record_is_reported() {
        let level = limits::RELEASE_7;
        assert!(posts(Measure::Cost, level, &[]));
        assert!(posts(Measure::Tokens, level, &[2, 2]));
        assert!(!posts(Measure::Cost, level, &[2, 3]));
        assert!(!posts(Measure::Calls, level, &[]), "no record reports calls");
        assert!(!posts(Measure::Cost, level - 1, &[]));
    }
}
