//! Lends allowances to nodes: slices on request or, if too little is left for that, all amounts of one call at once, in
//! turn.
//!
//! A slice is `max(need, min(want, available / 2N))` for N members, in whole multiples of `need`. It is large while
//! much is available and small near the end, so that little is lost with a node that fails. A call that no slice can
//! serve waits. It gets everything it needs from all its accounts at once, or nothing, so that two calls never hold
//! half each. Every node that applies a waiter's arrival returns what it does not need.

use std::collections::BTreeSet;

use crate::ids::{CallId, NodeId};
use crate::ledger::{AccountKey, Limit, Period, headroom, limit_of_account};
use crate::state::State;
use crate::time::TimestampMs;

/// A node's request for what its calls need.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Ask {
    /// The call that waits, if `direct`. It identifies the waiter.
    pub call: CallId,
    /// True to get all parts at once, and to wait for them. False to get slices, each part on its own.
    pub direct: bool,
    /// The log time until which to wait.
    pub until: TimestampMs,
    pub parts: Vec<AskPart>,
    /// Whether it is for a request to a model. See `low_priority.rs`.
    pub low_priority: bool,
    /// True to update the call's low-priority waiter in its place, if it still waits. An `until` in the past removes it.
    pub replaces: bool,
}

#[derive(Clone, PartialEq, Eq, Debug)]
pub struct AskPart {
    pub account: AccountKey,
    /// The end of the account's period, by the calendar of the node that asks.
    pub end: TimestampMs,
    /// The least amount that is of use. Units: those of the limit's measure.
    pub need: i128,
    /// The amount that the node expects to use within its horizon.
    pub want: i128,
}

impl AskPart {
    fn period(&self) -> Period {
        Period { start: self.account.start, end: self.end }
    }
}

/// A call that waits for all its accounts.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Waiter {
    pub node: NodeId,
    pub call: CallId,
    pub until: TimestampMs,
    /// The accounts and the amounts that the call needs of them.
    pub parts: Vec<(AccountKey, i128)>,
    pub low_priority: bool,
}

impl State {
    /// Lends slices, each part on its own, but nothing from accounts that a call waits for. Returns the accounts that
    /// changed.
    pub fn lend(&mut self, node: NodeId, ask: &Ask) -> BTreeSet<AccountKey> {
        let mut changed = BTreeSet::new();
        for part in &ask.parts {
            let Some(limit) = self.open_account(part, &mut changed) else { continue };
            let members = self.nodes.keys().filter(|id| self.is_member(**id)).count().max(1);
            if self.ledger.is_waited_for(&part.account) || self.awaits_opening_balance(&part.account) {
                continue;
            }
            let is_contended = self.is_contended(&part.account);
            if self.has_low_priority(ask) && (is_contended || self.pool_lacks(&part.account, part.need)) {
                continue;
            }
            let Some(account) = self.ledger.accounts.get_mut(&part.account) else { continue };
            let mut available = account.available(limit.amount);
            if is_contended {
                available = available.min(headroom(limit.amount.saturating_sub(account.posted)));
            }
            let share = available / (2 * i128::try_from(members).unwrap_or(i128::MAX / 2));
            let slice = part.want.min(share).max(part.need);
            // Only whole calls: a remainder would be of no use to this node, and another one might need it.
            let slice = slice.saturating_sub(slice.checked_rem(part.need).unwrap_or(0));
            if part.need > 0 && account.lend(node, slice, limit.amount) {
                changed.insert(part.account.clone());
            }
        }
        changed
    }

    /// Queues a call until all its amounts can be lent at once. If the queue is full nothing happens, and the node that
    /// asks sees that its call is not queued. Returns the accounts that changed.
    pub fn wait_for(&mut self, node: NodeId, ask: &Ask, place: (u64, u32)) -> BTreeSet<AccountKey> {
        let mut changed = BTreeSet::new();
        let distinct: BTreeSet<&AccountKey> = ask.parts.iter().map(|part| &part.account).collect();
        // Two parts of one account, checked one by one, could each find an amount that only one of them can get.
        if distinct.len() < ask.parts.len() {
            return changed;
        }
        for part in &ask.parts {
            if part.need <= 0 || self.open_account(part, &mut changed).is_none() {
                return changed;
            }
        }
        let low_priority = self.has_low_priority(ask);
        let is_new = !self.ledger.waiters.contains_key(&place);
        if is_new && (self.ledger.is_queue_full(low_priority) || ask.until <= self.log_time) {
            return changed;
        }
        let parts = ask.parts.iter().map(|part| (part.account.clone(), part.need)).collect();
        let waiter = Waiter { node, call: ask.call, until: ask.until, parts, low_priority };
        self.ledger.waiters.insert(place, waiter);
        changed
    }

    /// Serves waiters in order. A waiter that cannot be served yet blocks its accounts for later ones. Waiters that can
    /// never be served, or whose time is up, are removed. Returns the accounts that changed and the waiters that were
    /// removed.
    pub fn serve_waiters(&mut self) -> (BTreeSet<AccountKey>, Vec<(u64, u32)>) {
        let mut changed = BTreeSet::new();
        let mut removed = Vec::new();
        let mut blocked: BTreeSet<AccountKey> = BTreeSet::new();
        let mut contended: BTreeSet<AccountKey> = BTreeSet::new();
        let waiters: Vec<((u64, u32), Waiter)> =
            self.ledger.waiters.iter().map(|(place, waiter)| (*place, waiter.clone())).collect();
        for (place, waiter) in waiters {
            let is_possible = self.can_be_served(&waiter);
            // A low-priority waiter keeps its place while its node plans it again.
            if waiter.until <= self.log_time || !(is_possible || waiter.low_priority) {
                removed.push(place);
                continue;
            }
            let free = waiter
                .parts
                .iter()
                .all(|(key, _)| !blocked.contains(key) && !self.awaits_opening_balance(key));
            contended.extend(self.contended_by(&waiter).cloned());
            let yields = waiter.low_priority && waiter.parts.iter().any(|(key, _)| contended.contains(key));
            if free && is_possible && !yields && self.can_be_served_now(&waiter) {
                for (key, amount) in &waiter.parts {
                    let Some(limit) = limit_of_account(self, key) else { continue };
                    if let Some(account) = self.ledger.accounts.get_mut(key)
                        && account.lend(waiter.node, *amount, limit.amount)
                    {
                        changed.insert(key.clone());
                    }
                }
                removed.push(place);
            } else if !waiter.low_priority {
                blocked.extend(waiter.parts.iter().map(|(key, _)| key.clone()));
            }
        }
        for place in &removed {
            self.ledger.waiters.remove(place);
        }
        (changed, removed)
    }

    fn can_be_served_now(&self, waiter: &Waiter) -> bool {
        waiter.parts.iter().all(|(key, amount)| {
            let account = self.ledger.accounts.get(key);
            let limit = limit_of_account(self, key);
            account.zip(limit).is_some_and(|(account, limit)| *amount <= account.available(limit.amount))
        })
    }

    fn can_be_served(&self, waiter: &Waiter) -> bool {
        self.is_member(waiter.node)
            && waiter.parts.iter().all(|(key, amount)| {
                let account = self.ledger.accounts.get(key);
                let limit = limit_of_account(self, key);
                account.zip(limit).is_some_and(|(account, limit)| {
                    account.end > self.log_time && !account.is_exhausted_for(limit.amount, *amount)
                })
            })
    }

    /// Returns the limit of a requested account, and opens the account at its first use. `None` if there is no such
    /// hard limit, or if the period is impossible at the current log time.
    fn open_account(&mut self, part: &AskPart, changed: &mut BTreeSet<AccountKey>) -> Option<Limit> {
        let limit = limit_of_account(self, &part.account).filter(|limit| limit.hard)?;
        let level = self.feature_level();
        if !self.ledger.open(&part.account, part.period(), limit.period, self.log_time, level)? {
            return Some(limit);
        }
        changed.insert(part.account.clone());
        Some(limit)
    }
}
