//! Returns allowances of tokens that their limit no longer covers, because estimates are posted without an allowance.

use std::collections::BTreeSet;
use std::ops::Bound;

use only1mcp_domain::State;
use only1mcp_domain::ledger::{AccountKey, limit_of_account};
use only1mcp_domain::model::Measure;

use super::returns;
use super::table::{AllowanceTable, Decisions};

/// Accounts that are checked for each change of the state. More take turns.
const CHECKED_MAX: usize = 16;

/// The accounts of tokens for which this node has requested allowances.
#[derive(Default)]
pub(super) struct TokenAccounts {
    all: BTreeSet<AccountKey>,
    last_checked: Option<AccountKey>,
}

impl TokenAccounts {
    pub(super) fn watch(&mut self, state: &State, account: &AccountKey) {
        if limit_of_account(state, account).is_some_and(|limit| limit.measure == Measure::Tokens) {
            self.all.insert(account.clone());
        }
    }

    fn next_overdrawn(&mut self, state: &State) -> Vec<AccountKey> {
        let after = self.last_checked.take().map_or(Bound::Unbounded, Bound::Excluded);
        let ring = self.all.range::<AccountKey, _>((after, Bound::Unbounded)).chain(&self.all);
        let mut keys: Vec<AccountKey> = ring.take(CHECKED_MAX.min(self.all.len())).cloned().collect();
        self.last_checked = keys.last().cloned();
        keys.retain(|key| {
            let open = state.ledger.accounts.get(key).filter(|account| account.end > state.log_time);
            let Some((account, limit)) = open.zip(limit_of_account(state, key)) else {
                self.all.remove(key);
                return false;
            };
            account.excess(limit.amount) > 0 && state.counts_tokens(&key.tenant)
        });
        keys
    }
}

impl AllowanceTable {
    /// Returns all that no call holds of overdrawn accounts, so that their true remainder can be lent again.
    pub(super) fn return_overdrawn(&mut self, state: &State, turn: &mut Decisions) {
        let accounts = self.token_accounts.next_overdrawn(state);
        let (parts, _) = self.recall(state, &accounts);
        turn.records.extend(returns(&parts));
    }
}
