//! Forgets closed accounts early in tenants that have many, so that they never take the room of open ones. Cost records
//! keep the history.

use imbl::{OrdMap, OrdSet};

use crate::ids::{NodeId, TenantId};
use crate::ledger::{AccountKey, Ledger, Lent};
use crate::limits;
use crate::lookup::set_member;
use crate::time::TimestampMs;

/// Period ends that one search visits in a group. An unreachable node blocks only those that were open when it left.
const ENDS_SEARCHED_MAX: usize = 64;

/// A tenant, and whether the accounts count single subjects. The two kinds are kept apart, so that thousands of people
/// do not displace the history of the tenant's own budgets.
type Group = (TenantId, bool);

/// The accounts of each group by the end of their period.
#[derive(Clone, PartialEq, Debug, Default)]
pub(crate) struct AccountsByEnd {
    /// No member has `None`, which is the lower bound in searches.
    accounts: OrdSet<(Group, TimestampMs, Option<AccountKey>)>,
    counts: OrdMap<Group, usize>,
    /// The groups above [`limits::ACCOUNTS_KEPT_PER_TENANT_MAX`].
    crowded: OrdSet<Group>,
}

impl AccountsByEnd {
    /// Adds a new account if `is_stored`, and otherwise removes a stored one.
    pub(super) fn update(&mut self, key: &AccountKey, end: TimestampMs, is_stored: bool) {
        let group = (key.tenant.clone(), !key.subject.is_empty());
        set_member(&mut self.accounts, (group.clone(), end, Some(key.clone())), is_stored);
        let count = self.counts.remove(&group).unwrap_or(0);
        let count = if is_stored { count.saturating_add(1) } else { count.saturating_sub(1) };
        if count > 0 {
            self.counts.insert(group.clone(), count);
        }
        set_member(&mut self.crowded, group, count > limits::ACCOUNTS_KEPT_PER_TENANT_MAX);
    }

    /// Returns the group's first account whose period ends at `from` or later.
    fn first(&self, group: &Group, from: TimestampMs) -> Option<(TimestampMs, &AccountKey)> {
        let (of, end, key) = self.accounts.range((group.clone(), from, None::<AccountKey>)..).next()?;
        key.as_ref().filter(|_| of == group).map(|key| (*end, key))
    }
}

impl Ledger {
    /// Returns the oldest closed account of a crowded group that no member still needs.
    pub(super) fn surplus(&self, now: TimestampMs, members: &[NodeId]) -> Option<&AccountKey> {
        let index = &self.by_end;
        index.crowded.iter().find_map(|group| {
            let first = index.first(group, TimestampMs(0)).filter(|(end, _)| *end <= now);
            let closed = std::iter::successors(first, |(end, _)| {
                index.first(group, end.plus_ms(1)).filter(|(end, _)| *end <= now)
            });
            let mut keys = closed.take(ENDS_SEARCHED_MAX).map(|(_, key)| key);
            keys.find(|key| members.iter().all(|node| self.is_done_with(*node, key, now)))
        })
    }

    /// A node that is down, or runs a long call, does not report later periods as settled. It is waited for only where
    /// it has an allowance, because nothing else can have been held for a call. INVARIANT: P1
    fn is_done_with(&self, node: NodeId, key: &AccountKey, now: TimestampMs) -> bool {
        self.accounts.get(key).is_some_and(|account| {
            let is_overdue = account.end.plus_ms(limits::SHORT_ACCOUNT_AGE_MS) <= now;
            self.settled_through.get(&node).is_some_and(|through| *through >= account.end)
                || (is_overdue && account.lent_to(node) == Lent::default())
        })
    }
}
