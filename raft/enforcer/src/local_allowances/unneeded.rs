//! Returns allowances that no call is about to need, so that a node that stops or fails takes little with it.

use only1mcp_domain::State;
use only1mcp_domain::activity::{Record, Return};
use only1mcp_domain::ledger::{AccountKey, limit_of_account};
use only1mcp_domain::limits;
use only1mcp_domain::model::{Measure, PeriodKind};

use super::returns;
use super::table::{AllowanceTable, Decisions};

/// 0.10 USD. Units: pico-USD.
const LARGE_COST: i128 = 100_000_000_000;
/// A smaller share of a limit is not worth a request.
const LARGE_SHARE: i128 = 100;
/// The rounds without a call after which an account is idle. There is a round a second.
const IDLE_ROUNDS: u8 = 2;
/// A busy account keeps what it would spend in this many rounds.
const KEPT_ROUNDS: i128 = 10;

/// An account as the previous round saw it.
#[derive(Clone, Copy, Default)]
pub(super) struct Seen {
    lent: i128,
    committed: i128,
    unchanged_rounds: u8,
}

/// Whether others would miss `amount` of money or tokens if this node took it along.
pub(super) fn is_large(state: &State, account: &AccountKey, amount: i128) -> bool {
    limit_of_account(state, account).is_some_and(|limit| match (limit.measure, limit.period) {
        (Measure::Calls, _) | (_, PeriodKind::Minute) => false,
        (Measure::Cost, _) if amount > LARGE_COST => true,
        (Measure::Cost | Measure::Tokens, _) => amount > limit.amount / LARGE_SHARE,
    })
}

impl AllowanceTable {
    /// Returns the large part of each allowance that is not held, and that recent calls do not suggest is needed.
    pub(super) fn return_unneeded(&mut self, state: &State, turn: &mut Decisions) {
        let (mut accounts, mut parts) = (std::mem::take(&mut self.recently_lent), Vec::new());
        let is_waiting = state.ledger.waiters.values().any(|waiter| waiter.node == self.node);
        accounts.retain(|account, seen| {
            let lent =
                state.ledger.accounts.get(account).map_or(0, |found| found.lent_to(self.node).outstanding);
            let (before, committed) = (*seen, self.committed.get(account).copied().unwrap_or(0));
            let is_unchanged = (lent, committed) == (before.lent, before.committed);
            *seen = Seen {
                lent,
                committed,
                unchanged_rounds: if is_unchanged { before.unchanged_rounds.saturating_add(1) } else { 0 },
            };
            let need = self.slices.get(account).map_or(0, |slice| slice.need);
            let kept = match seen.unchanged_rounds {
                IDLE_ROUNDS.. => 0,
                _ if lent > before.lent => lent,
                _ => (before.lent - lent).saturating_mul(KEPT_ROUNDS).max(committed).max(need),
            };
            let amount = self.uncommitted(state, account).saturating_sub(kept);
            if amount > 0 && is_large(state, account, amount) {
                // Committed until the return is applied.
                self.commit(account, amount);
                self.slices.entry(account.clone()).and_modify(|slice| slice.want = slice.want.min(kept));
                parts.push(Return { account: account.clone(), amount });
                seen.lent -= amount;
            }
            is_waiting || is_large(state, account, lent)
        });
        self.recently_lent = accounts;
        turn.records.extend(returns(&parts));
    }

    /// Returns the records that give back all that no call holds of `accounts`.
    pub(super) fn return_all(&mut self, state: &State, accounts: &[AccountKey]) -> Vec<Record> {
        let parts: Vec<Return> =
            accounts.chunks(limits::RECALL_PARTS_MAX).flat_map(|some| self.recall(state, some).0).collect();
        returns(&parts).collect()
    }
}
