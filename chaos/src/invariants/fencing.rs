//! P3: only the incarnation that a node opened last can post batches, each sequence number once and in order. A removed
//! node cannot post any.
//!
//! Source: `raft/enforcer/OVERVIEW.md`, "Batches": `apply` accepts only `last + 1`, and a new incarnation fences the
//! old one.

use std::collections::{BTreeMap, BTreeSet};

use only1mcp_domain::Outcome;
use only1mcp_domain::command::Command;
use only1mcp_domain::ids::{Incarnation, NodeId};

use crate::history::Step;

#[derive(Debug, Default)]
pub struct Fencing {
    /// Each node's open incarnation, and the last sequence number posted in it.
    open: BTreeMap<NodeId, (Incarnation, u64)>,
    removed: BTreeSet<NodeId>,
}

impl Fencing {
    pub fn check(&mut self, step: &Step<'_>) -> Result<(), String> {
        if let (Command::OpenIncarnation { node }, Ok(Outcome::IncarnationOpened { incarnation, .. })) =
            (&step.entry.command, &step.applied.outcome)
        {
            // A repeated request under the same command id gets the old answer, and opens nothing.
            let open = self.open.entry(*node).or_default();
            if open.0 < *incarnation {
                *open = (*incarnation, 0);
            }
        }
        if let (Command::RemoveNode { node, .. }, Ok(_)) = (&step.entry.command, &step.applied.outcome) {
            self.removed.insert(*node);
        }
        let Some(batch) = step.batch() else { return Ok(()) };
        if self.removed.contains(&batch.node) {
            return Err(format!("node {} posted a batch after its removal", batch.node));
        }
        let (open, last) = self.open.get(&batch.node).copied().unwrap_or_default();
        if batch.incarnation != open || batch.sequence != last.saturating_add(1) {
            return Err(format!(
                "node {} posted {} of {:?}; open is {open:?} and {last} was the last",
                batch.node, batch.sequence, batch.incarnation
            ));
        }
        self.open.insert(batch.node, (open, batch.sequence));
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::invariants::testing::{NODE, account, batch, remove, step};

    #[test]
    fn repeated_or_fenced_batch_is_detected() {
        let mut fencing = Fencing::default();
        let same = account(20, 4, 3);
        fencing.open.insert(NODE, (Incarnation(1), 0));
        let posted = batch(Vec::new());
        assert!(step(&posted, 20, &same, &same, |s| fencing.check(s)).is_ok());
        assert!(step(&posted, 20, &same, &same, |s| fencing.check(s)).is_err(), "twice");
        fencing.open.insert(NODE, (Incarnation(2), 0));
        assert!(step(&posted, 20, &same, &same, |s| fencing.check(s)).is_err(), "fenced");
    }

    #[test]
    fn batch_of_removed_node_is_detected() {
        let mut fencing = Fencing::default();
        let same = account(20, 4, 3);
        fencing.open.insert(NODE, (Incarnation(1), 0));
        assert!(step(&remove(NODE), 20, &same, &same, |s| fencing.check(s)).is_ok());
        assert!(step(&batch(Vec::new()), 20, &same, &same, |s| fencing.check(s)).is_err());
    }
}
