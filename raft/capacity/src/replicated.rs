//! The limits of the replicated state and the quotas of tenants. Each is counted as `apply` counts it.

use std::collections::BTreeMap;

use only1mcp_domain::ids::{AuditIndex, TenantId};
use only1mcp_domain::ledger::{LimitId, limit_of_account};
use only1mcp_domain::model::{NodeRole, Quota, Tenant, TenantStatus};
use only1mcp_domain::time::TimestampMs;
use only1mcp_domain::{State, limits};

use crate::usage::Usage;

/// Returns every limit of which anything is used. Closed tenants are left out. It reads most of the state, so it belongs
/// on a background thread.
pub fn of_state(state: &State) -> Vec<Usage> {
    let mut all = of_cluster(state);
    all.extend(of_records(state));
    all.extend(state.tenants.values().flat_map(|record| of_tenant(state, &record.value)));
    all.extend(
        state
            .tenants
            .keys()
            .map(|id| counted("runs", Some(id), state.runs_in(id), limits::RUNS_PER_TENANT_MAX)),
    );
    all.extend(of_rate_quotas(state));
    all.extend(of_principals(state));
    all.extend(of_upstreams_and_alerts(state));
    let is_open = |id: &TenantId| {
        state.tenants.get(id).is_some_and(|record| record.value.status != TenantStatus::Closed)
    };
    all.retain(|usage| usage.used > 0 && usage.tenant.as_ref().is_none_or(is_open));
    all
}

fn counted(bound: &str, tenant: Option<&TenantId>, used: usize, limit: usize) -> Usage {
    Usage::new(bound, tenant, used as u64, limit as u64)
}

/// The operators' tenant has no quotas.
fn quota(bound: &str, tenant: &Tenant, used: u64, quota: Quota, unit: u64) -> Option<Usage> {
    let Quota::AtMost(max) = quota else { return None };
    (!tenant.id.is_system()).then(|| Usage::new(bound, Some(&tenant.id), used, max.saturating_mul(unit)))
}

fn of_cluster(state: &State) -> Vec<Usage> {
    let nodes = state.nodes.values().filter(|record| record.value.role != NodeRole::Removed);
    let join_tokens = state.join_tokens.values().filter(|token| token.expires_at > state.log_time);
    vec![
        counted("nodes", None, nodes.count(), limits::NODES_MAX),
        counted("join_tokens", None, join_tokens.count(), limits::JOIN_TOKENS_MAX),
        counted("cluster_accounts", None, state.ledger.accounts.len(), limits::ACCOUNTS_MAX),
        counted("closed_sessions", None, state.closed_sessions.len(), limits::CLOSED_SESSIONS_MAX),
        counted("legal_holds", None, state.persons_under_legal_hold().len(), limits::RETENTION_HOLDS_MAX),
    ]
}

/// The bound of each record kind, and the quotas on the same counts.
fn of_records(state: &State) -> Vec<Usage> {
    let mut all = Vec::new();
    for records in state.record_usage() {
        let (id, count) = (&records.tenant, records.count);
        all.push(counted(&format!("{}_records", records.kind), Some(id), count, records.max));
        let Some(tenant) = state.tenants.get(id).map(|record| &record.value) else { continue };
        all.extend(match records.kind {
            "principal" => quota("max_users", tenant, count as u64, tenant.quotas.max_users, 1),
            "upstream" => quota("max_backends", tenant, count as u64, tenant.quotas.max_backends, 1),
            _ => None,
        });
    }
    all
}

fn of_tenant(state: &State, tenant: &Tenant) -> impl Iterator<Item = Usage> {
    let id = &tenant.id;
    let corrections = (id.clone(), AuditIndex(0), 0)..=(id.clone(), AuditIndex(u64::MAX), u32::MAX);
    let bounds = [
        ("accounts", state.ledger.count_in(id), limits::ACCOUNTS_OF_EACH_PER_TENANT_MAX),
        ("persons", state.lookup.subject_count(id), limits::SUBJECTS_PER_TENANT_MAX),
        ("policy_history_bytes", state.past.size_bytes(id), limits::PAST_BYTES_PER_TENANT_MAX),
        ("cost_corrections", state.corrected.range(corrections).count(), limits::CORRECTIONS_PER_TENANT_MAX),
    ];
    let storage = quota("storage_bytes", tenant, state.storage_bytes(id), tenant.quotas.storage_mib, 1 << 20);
    bounds.map(|(bound, used, limit)| counted(bound, Some(id), used, limit)).into_iter().chain(storage)
}

/// Tokens count in the current day. Requests count in the busier of this minute and the last, because this one has only
/// begun.
fn of_rate_quotas(state: &State) -> Vec<Usage> {
    let mut highest = Highest::default();
    for (key, account) in &state.ledger.accounts {
        let (bound, counts_until) = match key.limit {
            LimitId::QuotaTokens => ("max_tokens_per_day", account.end),
            LimitId::QuotaRequests => ("max_requests_per_minute", account.end.plus_ms(60_000)),
            _ => continue,
        };
        if (key.start..counts_until).contains(&state.log_time)
            && let Some(limit) = limit_of_account(state, key)
        {
            let [used, limit] =
                [account.posted, limit.amount].map(|amount| u64::try_from(amount).unwrap_or(0));
            highest.add(Usage::new(bound, Some(&key.tenant), used, limit));
        }
    }
    highest.0.into_values().collect()
}

fn of_principals(state: &State) -> Vec<Usage> {
    let mut highest = Highest::default();
    let is_past = |at: Option<TimestampMs>| at.is_some_and(|at| at <= state.log_time);

    let grants = state.grants.values().map(|record| &record.value).filter(|grant| !is_past(grant.expires_at));
    let grants = grants.map(|grant| (&grant.tenant, grant.principal.as_str()));
    highest.add_counts("grants_per_principal", limits::GRANTS_PER_PRINCIPAL_MAX, grants);

    // Logins count too, but the oldest ones make room for new ones, so a full set of them is normal.
    for (bound, max, of_runs) in [
        ("keys_per_principal", limits::KEYS_PER_PRINCIPAL_MAX, false),
        ("runs_per_principal", limits::RUNS_PER_PRINCIPAL_MAX, true),
    ] {
        let keys =
            state.api_keys.values().map(|record| &record.value).filter(|key| key.run().is_some() == of_runs);
        let keys =
            keys.filter(|key| key.login.is_none() && !is_past(key.revoked_at) && !is_past(key.expires_at));
        highest.add_counts(bound, max, keys.map(|key| (&key.tenant, key.principal.as_str())));
    }

    let approvals = state.plain.approvals.values().map(|record| &record.value);
    let approvals = approvals.map(|approval| (&approval.tenant, approval.principal.as_str()));
    highest.add_counts("approvals_per_principal", limits::APPROVALS_PER_PRINCIPAL_MAX, approvals);

    for user in state.plain.scim_users.values().map(|record| &record.value) {
        let groups = counted(
            "groups_per_person",
            Some(&user.tenant),
            user.groups.len(),
            limits::SCIM_GROUPS_PER_PERSON_MAX,
        );
        highest.add(Usage { subject: user.id.to_string(), ..groups });
    }
    highest.0.into_values().collect()
}

fn of_upstreams_and_alerts(state: &State) -> Vec<Usage> {
    let mut highest = Highest::default();
    let pins = state.plain.tool_pins.values().map(|record| &record.value).filter(|pin| !pin.tool.is_empty());
    // The bound holds for each kind of pin, which is part of the id.
    let pins = pins.filter_map(|pin| Some((&pin.tenant, pin.id.as_str().split_once('/')?.0)));
    highest.add_counts("pins_per_upstream", limits::PINS_PER_UPSTREAM_MAX, pins);

    let discounts = state.discounts.keys().map(|(tenant, _)| (tenant, ""));
    highest.add_counts("discount_records", limits::DISCOUNTS_PER_TENANT_MAX, discounts);

    for alert in state.plain.alerts.values().map(|record| &record.value) {
        let (used, limit) =
            (state.alert_instances_of(alert).len(), alert.instances_max(state.feature_level()));
        let instances = counted("instances_per_alert", Some(&alert.tenant), used, limit);
        highest.add(Usage { subject: alert.id.to_string(), ..instances });
        let used = state.baselines_of(alert).len();
        let baselines =
            counted("baselines_per_alert", Some(&alert.tenant), used, limits::BASELINES_PER_ALERT_MAX);
        highest.add(Usage { subject: alert.id.to_string(), ..baselines });
    }
    highest.0.into_values().collect()
}

/// Keeps the fullest usage of each limit and tenant.
#[derive(Default)]
struct Highest(BTreeMap<(String, Option<TenantId>), Usage>);

impl Highest {
    fn add(&mut self, usage: Usage) {
        let key = (usage.bound.clone(), usage.tenant.clone());
        if self.0.get(&key).is_none_or(|known| (known.percent(), known.used) < (usage.percent(), usage.used))
        {
            self.0.insert(key, usage);
        }
    }

    /// Counts how often each (tenant, subject) occurs.
    fn add_counts<'s>(
        &mut self,
        bound: &str,
        limit: usize,
        owners: impl Iterator<Item = (&'s TenantId, &'s str)>,
    ) {
        let mut counts: BTreeMap<_, usize> = BTreeMap::new();
        owners.for_each(|owner| *counts.entry(owner).or_default() += 1);
        for ((tenant, subject), count) in counts {
            self.add(Usage { subject: subject.to_owned(), ..counted(bound, Some(tenant), count, limit) });
        }
    }
}
