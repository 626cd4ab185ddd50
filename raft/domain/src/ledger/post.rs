//! Posts the charges of a call, in the same entry as its completion.

use crate::ids::NodeId;
use crate::ledger::{AccountKey, Period, ReachedLevel, limit_of_account};
use crate::state::State;
use crate::time::TimestampMs;

/// The charge of a call to one account.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Charge {
    pub account: AccountKey,
    pub end: TimestampMs,
    /// Units: those of the limit's measure.
    pub amount: i128,
    /// True if the amount was held from what the node was lent. Soft limits have no holds.
    pub held: bool,
    /// The part of `amount` beyond the call's own hold.
    pub beyond: i128,
}

/// The effect of a charge on its account.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Posted {
    pub account: AccountKey,
    /// The amount that this charge posted.
    pub due: i128,
    /// The part beyond all that the node was lent.
    pub overrun: i128,
    /// The part beyond what was held for the call, as its node reported it.
    pub beyond: i128,
    /// The part that was already posted when the node was thought lost, and is not posted again.
    pub covered: i128,
    /// The levels that it reached, to be reported.
    pub levels: Vec<ReachedLevel>,
}

impl State {
    /// Posts one charge of `node`. `None` if there is no account for it and none can be opened, because the limit was
    /// deleted.
    pub fn post(&mut self, node: NodeId, charge: &Charge) -> Option<Posted> {
        let key = &charge.account;
        if key.limit.counts_permits() {
            return None;
        }
        let limit = limit_of_account(self, key);
        if !self.ledger.accounts.contains_key(key) {
            let limit = limit.as_ref()?;
            let period = Period { start: key.start, end: charge.end };
            let level = self.feature_level();
            self.ledger.open(key, period, limit.period, self.log_time, level)?;
        }
        let account = self.ledger.accounts.get_mut(key)?;
        let amount = charge.amount.max(0);
        let mut lent = account.lent_to(node);
        let covered = amount.min(lent.forfeited);
        lent.forfeited -= covered;
        let due = amount - covered;
        let held = if charge.held { due.min(lent.outstanding) } else { 0 };
        lent.outstanding -= held;
        account.set_lent(node, lent);
        account.posted = account.posted.saturating_add(due);
        let beyond = due - held;
        account.overrun = account.overrun.saturating_add(beyond);
        let (overrun, beyond) = if charge.held { (beyond, charge.beyond.clamp(0, amount)) } else { (0, 0) };
        let levels = self.take_new_levels(key);
        Some(Posted { account: key.clone(), due, overrun, beyond, covered, levels })
    }
}
