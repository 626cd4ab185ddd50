//! Finds how much of an account other model calls hold, so that a request can leave room for more of them.

use std::collections::BTreeMap;

use only1mcp_domain::State;
use only1mcp_domain::activity::Hold;
use only1mcp_domain::ids::NodeId;
use only1mcp_domain::ledger::AccountKey;
use parking_lot::Mutex;

/// The holds of the model calls that run on this node. The local allowances also count calls that have ended and are not
/// posted yet, with which an agent's next turn does not compete.
#[derive(Default)]
pub(crate) struct RunningHolds(Mutex<BTreeMap<AccountKey, i128>>);

impl RunningHolds {
    pub(crate) fn add(&self, holds: &[Hold]) {
        self.change(holds, i128::saturating_add);
    }

    pub(crate) fn remove(&self, holds: &[Hold]) {
        self.change(holds, i128::saturating_sub);
    }

    fn change(&self, holds: &[Hold], by: fn(i128, i128) -> i128) {
        let mut all = self.0.lock();
        for Hold { account, amount, .. } in holds {
            match by(all.get(account).copied().unwrap_or(0), *amount) {
                0 => all.remove(account),
                sum => all.insert(account.clone(), sum),
            };
        }
    }
}

/// The holds that one request has met. They only grow, so that a new plan fits what was reserved for an earlier one.
pub(crate) struct Crowding<'a> {
    node: NodeId,
    running: &'a RunningHolds,
    highest: Mutex<BTreeMap<AccountKey, i128>>,
    /// Whether other nodes have had the time to return what they do not need.
    pub(super) has_waited: bool,
}

impl<'a> Crowding<'a> {
    pub(super) fn new(node: NodeId, running: &'a RunningHolds) -> Self {
        Self { node, running, highest: Mutex::default(), has_waited: false }
    }

    /// The allowances of other nodes may be idle, so they count only if the account is evidently busy.
    pub(super) fn held_by_others(&self, state: &State, account: &AccountKey) -> i128 {
        let here = self.running.0.lock().get(account).copied().unwrap_or(0);
        let mut highest = self.highest.lock();
        if here > 0 || self.has_waited {
            let lent = state.ledger.accounts.get(account).into_iter().flat_map(|found| &found.lent);
            let elsewhere = lent.filter(|(node, _)| *node != self.node).map(|(_, lent)| lent.outstanding);
            let known = highest.entry(account.clone()).or_default();
            *known = elsewhere.fold(here, i128::saturating_add).max(*known);
        }
        highest.get(account).copied().unwrap_or(0)
    }
}
