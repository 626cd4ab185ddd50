//! Returns allowances that their limit no longer covers, because it was lowered or because something was posted without
//! an allowance: an estimate, an overrun, a correction or an opening balance.

use std::collections::BTreeSet;
use std::ops::Bound;

use only1mcp_domain::State;
use only1mcp_domain::ledger::{AccountKey, limit_of_account};

use super::returns;
use super::table::{AllowanceTable, Decisions, Need};

/// Accounts that are checked for each change of the state. More take turns.
const CHECKED_MIN: usize = 16;

/// The accounts for which this node has requested allowances, except those of permits.
#[derive(Default)]
pub(super) struct WatchedAccounts {
    all: BTreeSet<AccountKey>,
    last_checked: Option<AccountKey>,
    /// Accounts added since the last check. Each adds two checks, so that ended ones are dropped faster than new ones come.
    added: usize,
}

impl WatchedAccounts {
    pub(super) fn watch(&mut self, account: &AccountKey) {
        if !account.limit.counts_permits() && self.all.insert(account.clone()) {
            self.added += 1;
        }
    }

    fn next_overdrawn(&mut self, state: &State) -> Vec<AccountKey> {
        let count = CHECKED_MIN + 2 * std::mem::take(&mut self.added);
        let after = self.last_checked.take().map_or(Bound::Unbounded, Bound::Excluded);
        let ring = self.all.range::<AccountKey, _>((after, Bound::Unbounded)).chain(&self.all);
        let mut keys: Vec<AccountKey> = ring.take(count.min(self.all.len())).cloned().collect();
        self.last_checked = keys.last().cloned();
        keys.retain(|key| {
            let open = state.ledger.accounts.get(key).filter(|account| account.end > state.log_time);
            let Some((account, limit)) = open.zip(limit_of_account(state, key)) else {
                self.all.remove(key);
                return false;
            };
            account.excess(limit.amount) > 0
        });
        keys
    }
}

fn is_overdrawn(state: &State, key: &AccountKey) -> bool {
    let found = state.ledger.accounts.get(key).zip(limit_of_account(state, key));
    found.is_some_and(|(account, limit)| account.excess(limit.amount) > 0)
}

impl AllowanceTable {
    /// Returns the overdrawn allowances among `needs` without waiting for their turn, so that no call spends them.
    pub(super) fn return_overdrawn_of(&mut self, state: &State, needs: &[Need], turn: &mut Decisions) {
        for Need { account, .. } in needs {
            if !account.limit.counts_permits() && is_overdrawn(state, account) {
                let (parts, _) = self.recall(state, std::slice::from_ref(account));
                turn.records.extend(returns(&parts));
            }
        }
    }

    /// Returns all that no call holds of overdrawn accounts, so that their true remainder can be lent again.
    pub(super) fn return_overdrawn(&mut self, state: &State, turn: &mut Decisions) {
        let accounts = self.watched.next_overdrawn(state);
        let (parts, _) = self.recall(state, &accounts);
        turn.records.extend(returns(&parts));
    }
}
