//! Opens accounts at their first use, within bounds, and finds those that are old enough to be forgotten.

use crate::ids::{NodeId, TenantId};
use crate::ledger::{Account, AccountKey, Ledger, LimitId, Period};
use crate::limits;
use crate::model::PeriodKind;
use crate::time::{HOUR_MS, TimestampMs};

impl Ledger {
    /// Whether some call of normal priority waits for this account.
    pub fn is_waited_for(&self, key: &AccountKey) -> bool {
        self.waiters
            .values()
            .any(|waiter| !waiter.low_priority && waiter.parts.iter().any(|(wanted, _)| wanted == key))
    }

    /// Returns the oldest account that may be forgotten: its period ended long before `horizon`, or before `now` in a
    /// tenant that has too many, and no node can have an open call in it.
    pub fn forgettable(
        &self,
        (horizon, now): (TimestampMs, TimestampMs),
        feature_level: u32,
        members: &[NodeId],
    ) -> Option<AccountKey> {
        let settled = |key: &AccountKey| {
            let end = self.accounts.get(key).map(|account| account.end);
            let through = |node| self.settled_through.get(node).copied().unwrap_or_default();
            end.is_some_and(|end| members.iter().all(|node| through(node) >= end))
        };
        // Nodes of one feature level must forget the same accounts.
        let has_each = feature_level >= limits::release_17::RECORDS;
        let oldest = [self.by_age.get_min(), self.each_by_age.get_min().filter(|_| has_each)];
        let found = oldest.into_iter().flatten().find(|(at, key)| *at <= horizon.min(now) && settled(key));
        let surplus =
            || (feature_level >= limits::release_24::GROWTH).then(|| self.surplus(now, members)).flatten();
        found.map(|(_, key)| key).or_else(surplus).cloned()
    }

    /// Whether late reports may still change the account, because some member may have an open call in its period.
    pub fn is_provisional(&self, account: &Account, members: impl Iterator<Item = NodeId>) -> bool {
        let mut through = members.map(|node| self.settled_through.get(&node).copied().unwrap_or_default());
        through.any(|at| at < account.end)
    }

    /// Returns the account of the same limit and subject whose period contains `at`.
    pub fn account_at(&self, key: &AccountKey, at: TimestampMs) -> Option<(&AccountKey, &Account)> {
        let last = AccountKey { start: at, ..key.clone() };
        self.accounts.get_prev(&last).filter(|(found, account)| account.end > at && found.is_sibling(key))
    }

    /// Opens the account if it does not exist. Returns `Some(true)` if it is new, and `Some(false)` if it existed with
    /// this period. Returns `None` if there is no capacity, or if the period is impossible: longer than its kind, not
    /// begun, already over, or overlapping another one.
    pub(super) fn open(
        &mut self,
        key: &AccountKey,
        period: Period,
        kind: PeriodKind,
        log_time: TimestampMs,
        feature_level: u32,
    ) -> Option<bool> {
        if let Some(account) = self.accounts.get(key) {
            return (account.end == period.end).then_some(false);
        }
        let length = period.end.0.checked_sub(period.start.0).filter(|ms| *ms > 0)?;
        let begun = period.lending_starts_at() <= log_time;
        let over = period.end <= log_time;
        if length > kind.ms_max() || !begun || over || !self.has_capacity(key, feature_level) {
            return None;
        }
        let before = self.accounts.range(key.first()..key.clone()).next_back();
        let after = self.accounts.range(key.clone()..).next().filter(|(next, _)| next.is_sibling(key));
        let overlaps = before.is_some_and(|(_, account)| account.end > period.start)
            || after.is_some_and(|(next, _)| next.start < period.end);
        if overlaps {
            return None;
        }
        self.set_account(key.clone(), Account::new(period.end));
        Some(true)
    }

    pub fn set_account(&mut self, key: AccountKey, account: Account) {
        let end = account.end;
        if self.accounts.insert(key.clone(), account).is_none() {
            let count = self.in_tenant.get(&key.tenant).copied().unwrap_or(0);
            self.in_tenant.insert(key.tenant.clone(), count.saturating_add(1));
            self.by_end.update(&key, end, true);
            self.each_by_age.extend(each_forgettable_from(&key, end).map(|at| (at, key.clone())));
            self.by_age.insert((forgettable_from(&key, end), key));
        }
    }

    pub fn unset_account(&mut self, key: &AccountKey) {
        if let Some(account) = self.accounts.remove(key) {
            self.by_end.update(key, account.end, false);
            self.by_age.remove(&(forgettable_from(key, account.end), key.clone()));
            if let Some(at) = each_forgettable_from(key, account.end) {
                self.each_by_age.remove(&(at, key.clone()));
            }
            match self.in_tenant.get(&key.tenant).copied().unwrap_or(0) {
                0 | 1 => self.in_tenant.remove(&key.tenant),
                count => self.in_tenant.insert(key.tenant.clone(), count - 1),
            };
        }
    }

    /// Whether there is capacity for one more account with this key. INVARIANT: P7
    pub fn has_capacity(&self, key: &AccountKey, feature_level: u32) -> bool {
        let each = !key.subject.is_empty() || matches!(key.limit, LimitId::Run(_));
        has_capacity(self.accounts.len(), self.count_in(&key.tenant), each, feature_level)
    }

    /// Returns the number of a tenant's accounts.
    pub fn count_in(&self, tenant: &TenantId) -> usize {
        self.in_tenant.get(tenant).copied().unwrap_or(0)
    }
}

/// `each`: the account counts for a single subject, not for the whole tenant.
fn has_capacity(all: usize, in_tenant: usize, each: bool, level: u32) -> bool {
    // Caller-controlled names (of tools, of resources) must not use up the accounts that the tenant's own quotas need.
    let in_tenant_max = if each {
        limits::accounts_of_each_per_tenant_max(level)
    } else {
        limits::accounts_per_tenant_max(level)
    };
    in_tenant < in_tenant_max && all < limits::accounts_max(level)
}

fn is_long(key: &AccountKey, end: TimestampMs) -> bool {
    end.since_ms(key.start) > HOUR_MS
}

/// Returns the time from which an account may be forgotten.
fn forgettable_from(key: &AccountKey, end: TimestampMs) -> TimestampMs {
    let age = if is_long(key, end) { limits::LONG_ACCOUNT_AGE_MS } else { limits::SHORT_ACCOUNT_AGE_MS };
    end.plus_ms(age)
}

/// Returns the earlier time for the account of a single subject. There can be thousands of them a day, and only so many
/// fit into a tenant.
fn each_forgettable_from(key: &AccountKey, end: TimestampMs) -> Option<TimestampMs> {
    let is_each = is_long(key, end) && !key.subject.is_empty();
    is_each.then(|| end.plus_ms(limits::EACH_ACCOUNT_AGE_MS))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn key(tenant: &str, subject: &str, start: u64) -> AccountKey {
        AccountKey {
            tenant: TenantId::new(tenant).unwrap(),
            limit: LimitId::QuotaRequests,
            subject: subject.into(),
            start: TimestampMs(start),
        }
    }

    #[test]
    fn tenant_account_count_follows_changes() {
        let mut ledger = Ledger::default();
        for start in 0..3 {
            ledger.set_account(key("acme", "", start), Account::new(TimestampMs(9)));
            ledger.set_account(key("acme", "", start), Account::new(TimestampMs(9)));
        }
        ledger.set_account(key("other", "", 0), Account::new(TimestampMs(9)));
        let count =
            |ledger: &Ledger, tenant: &str| ledger.in_tenant.get(&TenantId::new(tenant).unwrap()).copied();
        assert_eq!((count(&ledger, "acme"), count(&ledger, "other")), (Some(3), Some(1)));
        for start in [0, 0, 7] {
            ledger.unset_account(&key("acme", "", start));
        }
        assert_eq!(count(&ledger, "acme"), Some(2));
        ledger.unset_account(&key("other", "", 0));
        assert_eq!(count(&ledger, "other"), None, "equal accounts make equal lookups");
    }

    /// INVARIANT: P7
    #[test]
    fn accounts_per_tenant_max() {
        let mut ledger = Ledger::default();
        let period = |start: u64| Period { start: TimestampMs(start), end: TimestampMs(start + 1) };
        let open = |ledger: &mut Ledger, key: &AccountKey| {
            ledger
                .open(key, period(key.start.0), PeriodKind::Minute, key.start, limits::release_24::INTEROP)
                .is_some()
        };
        let each = limits::EARLIER_ACCOUNTS_OF_EACH_PER_TENANT_MAX;
        for number in 0..each {
            assert!(open(&mut ledger, &key("acme", &format!("tool-{number}"), 1)));
        }
        assert!(!open(&mut ledger, &key("acme", "one more", 1)), "made-up names have had their share");
        assert!(open(&mut ledger, &key("acme", "tool-0", 1)), "it is there");
        for number in each..limits::EARLIER_ACCOUNTS_PER_TENANT_MAX {
            assert!(
                open(&mut ledger, &key("acme", "", number as u64)),
                "the tenant's own quotas still count"
            );
        }
        assert!(!open(&mut ledger, &key("acme", "", 0)));
        assert!(open(&mut ledger, &key("other", "anyone", 1)), "another tenant notices nothing");
        assert!(ledger.has_capacity(&key("acme", "one more", 1), limits::release_24::GROWTH));
    }

    #[test]
    fn accounts_max() {
        let earlier = [
            limits::EARLIER_ACCOUNTS_MAX,
            limits::EARLIER_ACCOUNTS_PER_TENANT_MAX,
            limits::EARLIER_ACCOUNTS_OF_EACH_PER_TENANT_MAX,
        ];
        let raised =
            [limits::ACCOUNTS_MAX, limits::ACCOUNTS_PER_TENANT_MAX, limits::ACCOUNTS_OF_EACH_PER_TENANT_MAX];
        for (level, [all, in_tenant, of_each]) in
            [(limits::release_24::INTEROP, earlier), (limits::release_24::GROWTH, raised)]
        {
            for (each, in_tenant) in [(false, in_tenant), (true, of_each)] {
                assert!(has_capacity(all - 1, in_tenant - 1, each, level));
                assert!(!has_capacity(all, 0, each, level) && !has_capacity(0, in_tenant, each, level));
            }
        }
    }
}
