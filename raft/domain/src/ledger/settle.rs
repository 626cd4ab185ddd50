//! Ends allowances without a call: returned by the node, given up at its restart, or forfeited when it is lost.

use crate::ids::NodeId;
use crate::ledger::{AccountKey, Lent};
use crate::state::State;

/// Why an amount was posted without a call.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum ForfeitReason {
    /// The node restarted with an incomplete journal.
    UnattributedRestart,
    /// The node was removed from the cluster.
    NodeRemoved,
    /// An operator closed the node's allowances by force.
    ForceClosed,
}

impl ForfeitReason {
    pub const ALL: [Self; 3] = [Self::UnattributedRestart, Self::NodeRemoved, Self::ForceClosed];

    pub fn text(self) -> &'static str {
        match self {
            Self::UnattributedRestart => "unattributed_restart",
            Self::NodeRemoved => "node_removed",
            Self::ForceClosed => "force_closed",
        }
    }
}

/// An amount that was posted in full because its real use is unknown.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Forfeit {
    pub account: AccountKey,
    pub node: NodeId,
    pub amount: i128,
    pub reason: ForfeitReason,
}

impl State {
    /// Takes back an amount that the node does not need, at most what is outstanding. Returns whether anything changed.
    pub fn return_allowance(&mut self, node: NodeId, key: &AccountKey, amount: i128) -> bool {
        let Some(account) = self.ledger.accounts.get_mut(key) else { return false };
        let lent = account.lent_to(node);
        let back = amount.clamp(0, lent.outstanding);
        account.set_lent(node, Lent { outstanding: lent.outstanding - back, ..lent });
        back > 0
    }

    /// Refunds a posted amount, at most what is posted, and returns how much. `overrun` stays as it is.
    pub fn refund_posted(&mut self, key: &AccountKey, amount: i128) -> i128 {
        let Some(account) = self.ledger.accounts.get_mut(key) else { return 0 };
        let back = amount.clamp(0, account.posted.max(0));
        account.posted -= back;
        back
    }

    /// Returns to the accounts all that was lent to the node and not spent, because its earlier process has reported
    /// everything it did.
    pub fn return_all_allowances(&mut self, node: NodeId) -> Vec<AccountKey> {
        let keys = self.lent_to(node);
        for key in &keys {
            if let Some(account) = self.ledger.accounts.get_mut(key) {
                // An amount that was posted while the node was thought lost stays posted. It covers no charges of the
                // new process.
                account.set_lent(node, Lent::default());
            }
        }
        keys
    }

    /// Frees the permits of the node: its process has restarted, and its calls ended with the old one.
    pub fn free_permits(&mut self, node: NodeId) -> Vec<AccountKey> {
        let keys = self.lent_to(node).into_iter().filter(|key| key.limit.counts_permits());
        let keys: Vec<AccountKey> = keys.collect();
        for key in &keys {
            if let Some(account) = self.ledger.accounts.get_mut(key) {
                account.set_lent(node, Lent::default());
            }
        }
        keys
    }

    /// Posts in full what the node was lent of one account. INVARIANT: P1
    pub fn forfeit(&mut self, node: NodeId, key: &AccountKey, reason: ForfeitReason) -> Option<Forfeit> {
        let account = self.ledger.accounts.get_mut(key)?;
        let lent = account.lent_to(node);
        if key.limit.counts_permits() {
            // Permits are never used up. For calls that a cut-off node still runs, see `QuotaConcurrency`.
            account.set_lent(node, Lent::default());
            return None;
        }
        let amount = lent.outstanding;
        // Only a node that was closed by force may still report charges that this amount covers. A removed node reports
        // nothing more, and a restarted one has reported what it could.
        let forfeited = match reason {
            ForfeitReason::ForceClosed => lent.forfeited.saturating_add(amount),
            ForfeitReason::UnattributedRestart | ForfeitReason::NodeRemoved => 0,
        };
        account.set_lent(node, Lent { outstanding: 0, forfeited });
        account.posted = account.posted.saturating_add(amount);
        (amount > 0).then(|| Forfeit { account: key.clone(), node, amount, reason })
    }

    /// Posts in full all that is lent to the node.
    pub fn forfeit_all(&mut self, node: NodeId, reason: ForfeitReason) -> Vec<Forfeit> {
        self.lent_to(node).iter().filter_map(|key| self.forfeit(node, key, reason)).collect()
    }

    /// Returns the accounts of which the node has an allowance.
    pub fn lent_to(&self, node: NodeId) -> Vec<AccountKey> {
        let accounts = self.ledger.accounts.iter();
        accounts
            .filter(|(_, account)| account.lent_to(node) != Lent::default())
            .map(|(key, _)| key.clone())
            .collect()
    }
}
