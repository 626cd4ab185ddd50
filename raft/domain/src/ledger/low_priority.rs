//! Rules for requests to models in the cluster's queue. They can wait for minutes, so they have low priority.
//!
//! A low-priority waiter never blocks a tool call. It blocks later low-priority waiters, but only on *contended*
//! accounts: those whose pool is too small for it. It also leaves some money in the pool for tool calls.

use crate::ids::{CallId, NodeId};
use crate::ledger::{AccountKey, Ask, Ledger, Waiter, limit_of_account};
use crate::limits;
use crate::model::Measure;
use crate::state::State;

/// Returns the part of an unspent amount that requests to models leave to tool calls.
pub fn headroom(unspent: i128) -> i128 {
    unspent.max(0) / 20
}

impl Ledger {
    /// Each priority has its own bound.
    pub fn is_queue_full(&self, low_priority: bool) -> bool {
        self.waiters.len() >= limits::WAITERS_MAX
            && self.waiters.values().filter(|waiter| waiter.low_priority == low_priority).count()
                >= limits::WAITERS_MAX
    }

    pub fn low_priority_place(&self, node: NodeId, call: CallId) -> Option<(u64, u32)> {
        let is_it = |waiter: &Waiter| waiter.low_priority && waiter.node == node && waiter.call == call;
        self.waiters.iter().find(|(_, waiter)| is_it(waiter)).map(|(place, _)| *place)
    }
}

impl State {
    pub fn supports_low_priority(&self) -> bool {
        self.feature_level() >= limits::release_35::AGENT_SESSIONS
    }

    pub fn has_low_priority(&self, ask: &Ask) -> bool {
        ask.low_priority && self.supports_low_priority()
    }

    /// Whether too little is neither spent nor lent to lend `amount` at low priority. A request that does not fit
    /// without the headroom may use it.
    pub fn pool_lacks(&self, key: &AccountKey, amount: i128) -> bool {
        self.ledger.accounts.get(key).zip(limit_of_account(self, key)).is_some_and(|(account, limit)| {
            let unspent = limit.amount.saturating_sub(account.posted);
            let kept = if limit.measure == Measure::Cost { headroom(unspent) } else { 0 };
            account.available(limit.amount) < amount.saturating_add(kept).min(unspent).max(amount)
        })
    }

    /// Returns the accounts that `waiter` makes contended; none unless it has low priority.
    pub fn contended_by<'a>(&'a self, waiter: &'a Waiter) -> impl Iterator<Item = &'a AccountKey> {
        let parts = waiter.parts.iter();
        parts
            .filter(move |(key, amount)| waiter.low_priority && self.pool_lacks(key, *amount))
            .map(|(key, _)| key)
    }

    pub fn is_contended(&self, key: &AccountKey) -> bool {
        let parts = self
            .ledger
            .waiters
            .values()
            .filter(|waiter| waiter.low_priority)
            .flat_map(|waiter| &waiter.parts);
        let largest = parts.filter(|(wanted, _)| wanted == key).map(|(_, amount)| *amount).max();
        largest.is_some_and(|amount| self.pool_lacks(key, amount))
    }
}
