//! One account of the ledger, and what each node was lent of it.

use crate::ids::NodeId;
use crate::model::Measure;
use crate::time::TimestampMs;

/// What one node was lent of an account.
#[derive(Clone, Copy, PartialEq, Eq, Default, Debug)]
pub struct Lent {
    /// The amount that is lent and neither posted nor returned.
    pub outstanding: i128,
    /// The amount that was posted while the node was thought lost. It covers the node's next charges.
    pub forfeited: i128,
}

/// The use of one limit in one period. Units: those of the limit's measure.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Account {
    pub end: TimestampMs,
    pub posted: i128,
    /// The part of `posted` beyond what was lent: usage above its declared bound, and all use under a soft limit.
    pub overrun: i128,
    /// The limit when something was last lent. A limit that was lowered since counts from the next loan on.
    pub ceiling: i128,
    /// The highest level that was reported, in percent of the limit; 0 for none.
    pub level: u8,
    /// By node, ascending. Nodes that have nothing are left out.
    pub lent: Vec<(NodeId, Lent)>,
    /// Set for a budget's account when it changes, since release 35.
    pub measure: Option<Measure>,
}

impl Account {
    pub fn new(end: TimestampMs) -> Self {
        Self { end, posted: 0, overrun: 0, ceiling: 0, level: 0, lent: Vec::new(), measure: None }
    }

    pub fn lent_to(&self, node: NodeId) -> Lent {
        self.at(node).and_then(|at| self.lent.get(at)).map(|(_, lent)| *lent).unwrap_or_default()
    }

    /// Returns what all nodes together may still spend.
    pub fn outstanding(&self) -> i128 {
        self.lent.iter().fold(0, |sum: i128, (_, lent)| sum.saturating_add(lent.outstanding))
    }

    /// Returns what is taken from the limit: posted and outstanding together.
    pub fn taken(&self) -> i128 {
        self.posted.saturating_add(self.outstanding())
    }

    /// Returns what may still be lent under `limit`. An account whose numbers contradict each other lends nothing,
    /// because what is left of it is unknown. INVARIANT: P1, P5
    pub fn available(&self, limit: i128) -> i128 {
        #[cfg(feature = "mutants")]
        let limit = self.lifted(limit);
        if self.is_escrowed() { limit.saturating_sub(self.taken()).max(0) } else { 0 }
    }

    /// Returns what is taken beyond `limit` after it was lowered.
    pub fn excess(&self, limit: i128) -> i128 {
        #[cfg(feature = "mutants")]
        let limit = self.lifted(limit);
        self.taken().saturating_sub(limit).max(0)
    }

    /// Lends `amount` to the node if it is available. Returns false, and changes nothing, if it is not. INVARIANT: P1
    pub(super) fn lend(&mut self, node: NodeId, amount: i128, limit: i128) -> bool {
        if amount <= 0 || amount > self.available(limit) {
            return false;
        }
        let mut lent = self.lent_to(node);
        lent.outstanding = lent.outstanding.saturating_add(amount);
        self.set_lent(node, lent);
        #[cfg(feature = "mutants")]
        let limit = self.lifted(limit);
        self.ceiling = limit;
        true
    }

    #[cfg(feature = "mutants")]
    pub(super) fn lifted(&self, limit: i128) -> i128 {
        let lifts = crate::mutants::is(crate::mutants::Mutant::GrantPastDecrease);
        if lifts { limit.max(self.ceiling) } else { limit }
    }

    /// Whether `amount` can never be lent under `limit`, whatever is returned.
    pub fn is_exhausted_for(&self, limit: i128, amount: i128) -> bool {
        amount > limit.saturating_sub(self.posted)
    }

    /// Whether the escrow invariant holds. INVARIANT: P1
    pub fn is_escrowed(&self) -> bool {
        let most = self.ceiling.saturating_add(self.overrun);
        self.taken() <= most && self.lent.iter().all(|(_, lent)| lent.outstanding >= 0 && lent.forfeited >= 0)
    }

    pub(super) fn set_lent(&mut self, node: NodeId, lent: Lent) {
        match (self.at(node), lent == Lent::default()) {
            (Some(at), true) => drop(self.lent.remove(at)),
            (Some(at), false) => {
                if let Some(entry) = self.lent.get_mut(at) {
                    entry.1 = lent;
                }
            }
            (None, true) => {}
            (None, false) => {
                let at = self.lent.partition_point(|(id, _)| *id < node);
                self.lent.insert(at, (node, lent));
            }
        }
    }

    fn at(&self, node: NodeId) -> Option<usize> {
        self.lent.binary_search_by_key(&node, |(id, _)| *id).ok()
    }
}
