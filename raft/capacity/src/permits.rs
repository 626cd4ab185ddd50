//! The quotas on concurrent calls and open sessions. The state shows only the permits that are lent, and nodes keep idle
//! ones after a peak. So each node counts those in use, and the counts are added up.

use std::collections::{BTreeMap, BTreeSet};

use only1mcp_domain::State;
use only1mcp_domain::ids::NodeId;
use only1mcp_domain::ledger::{Account, AccountKey, LimitId, limit_of_account};
use only1mcp_domain::time::TimestampMs;

use crate::usage::Usage;

const QUOTAS: [(LimitId, &str); 2] =
    [(LimitId::QuotaConcurrency, "max_concurrent_requests"), (LimitId::QuotaConnections, "max_connections")];

/// Returns the permits that one node uses. `held`: what its open calls and sessions hold, by account.
pub fn permits_in_use(state: &State, held: &BTreeMap<AccountKey, i128>) -> Vec<Usage> {
    held.iter().filter_map(|(key, used)| usage(state, key, *used)).collect()
}

/// Returns the nodes to which permits are lent. No other node can use any.
pub fn permit_holders(state: &State) -> BTreeSet<NodeId> {
    let lent = accounts(state).flat_map(|(_, account)| &account.lent);
    lent.filter(|(_, lent)| lent.outstanding > 0).map(|(node, _)| *node).collect()
}

/// Returns the permits in use in the cluster. `by_node`: the result of [`permits_in_use`] on each node that responded.
/// All permits of any other node count as used, because they cannot be recalled.
pub fn of_permits(state: &State, by_node: &BTreeMap<NodeId, Vec<Usage>>) -> Vec<Usage> {
    let mut reported: BTreeMap<_, u64> = BTreeMap::new();
    for usage in by_node.values().flatten() {
        let sum = reported.entry((usage.bound.clone(), usage.tenant.clone())).or_default();
        *sum = sum.saturating_add(usage.used);
    }
    let total = |(key, account): (AccountKey, &Account)| {
        let silent = account.lent.iter().filter(|(node, _)| !by_node.contains_key(node));
        let mut total = usage(state, &key, silent.map(|(_, lent)| lent.outstanding).sum())?;
        let used = reported.get(&(total.bound.clone(), total.tenant.clone())).copied().unwrap_or(0);
        total.used = total.used.saturating_add(used);
        (total.used > 0).then_some(total)
    };
    accounts(state).filter_map(total).collect()
}

fn accounts(state: &State) -> impl Iterator<Item = (AccountKey, &Account)> {
    let keys = state.tenants.keys().flat_map(|tenant| {
        QUOTAS.map(|(limit, _)| AccountKey {
            tenant: tenant.clone(),
            limit,
            subject: "".into(),
            start: TimestampMs(0),
        })
    });
    keys.filter_map(|key| state.ledger.accounts.get(&key).map(|account| (key, account)))
}

/// Returns `None` unless the account consists of permits, and its quota is set.
fn usage(state: &State, key: &AccountKey, used: i128) -> Option<Usage> {
    let (_, bound) = QUOTAS.into_iter().find(|(limit, _)| *limit == key.limit)?;
    let [used, limit] =
        [used, limit_of_account(state, key)?.amount].map(|amount| u64::try_from(amount).unwrap_or(0));
    Some(Usage::new(bound, Some(&key.tenant), used, limit))
}
