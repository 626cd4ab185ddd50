//! All nodes agree on the members. Nodes that applied the same entries have the same voters, and a node that once had
//! members never loses them all.
//!
//! Source: Ongaro, Ousterhout (2014), 6 ("each server adds the new configuration entry to its log") and 7 (a snapshot
//! holds "the latest configuration in the log as of last included index").

use std::collections::{BTreeMap, BTreeSet};

use only1mcp_consensus::Status;
use only1mcp_domain::ids::NodeId;

/// A node's applied index and members at a moment when it has applied its whole log, so that no pending change could
/// differ.
type Settled = (u64, BTreeMap<NodeId, bool>);

#[derive(Debug, Default)]
pub struct Members {
    by_index: BTreeMap<u64, (NodeId, BTreeMap<NodeId, bool>)>,
    /// The nodes that have had members.
    had_members: BTreeSet<NodeId>,
}

impl Members {
    /// Adapts to a restored older copy of the node's directory, which may be from before it had members.
    pub fn restored(&mut self, node: NodeId) {
        self.had_members.remove(&node);
    }

    pub fn seen(&mut self, status: &Status) -> Result<(), String> {
        let node = status.node;
        let members: BTreeMap<NodeId, bool> =
            status.members.iter().map(|member| (member.node, member.voter)).collect();
        let has_voters = members.values().any(|voter| *voter);
        self.check_kept(node, has_voters, status.applied)?;
        if !has_voters {
            return Ok(());
        }
        let settled =
            !status.changing && status.last_log == status.applied && status.last_log == status.committed;
        if settled { self.compare(node, (status.applied, members)) } else { Ok(()) }
    }

    /// Members count only once an entry is applied. Those of a node's first snapshot are reported while it is being
    /// installed, and are lost with it if the disk fails.
    fn check_kept(&mut self, node: NodeId, has_voters: bool, applied: u64) -> Result<(), String> {
        if !has_voters && self.had_members.contains(&node) {
            return Err(format!("node {node} does not know any voter any more"));
        }
        if has_voters && applied > 0 {
            self.had_members.insert(node);
        }
        Ok(())
    }

    fn compare(&mut self, node: NodeId, (index, members): Settled) -> Result<(), String> {
        let (other, other_members) = self.by_index.entry(index).or_insert_with(|| (node, members.clone()));
        if *other_members == members {
            return Ok(());
        }
        Err(format!(
            "at entry {index} node {node} knows the members {members:?}, node {other} {other_members:?}"
        ))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn voter_set(voters: &[u64]) -> BTreeMap<NodeId, bool> {
        voters.iter().map(|node| (NodeId(*node), true)).collect()
    }

    #[test]
    fn members_must_last_after_the_first_applied_entry() {
        let (node, mut members) = (NodeId(1), Members::default());
        assert!(members.check_kept(node, true, 0).is_ok(), "a first snapshot on its way");
        assert!(members.check_kept(node, false, 0).is_ok(), "which the disk did not take");
        assert!(members.check_kept(node, true, 180).is_ok());
        assert!(members.check_kept(node, false, 0).is_err());
        members.restored(node);
        assert!(members.check_kept(node, false, 0).is_ok());
    }

    #[test]
    fn members_that_differ_at_one_entry_are_detected() {
        let mut members = Members::default();
        assert!(members.compare(NodeId(1), (7, voter_set(&[1, 2, 3]))).is_ok());
        assert!(members.compare(NodeId(2), (8, voter_set(&[1, 2]))).is_ok());
        assert!(members.compare(NodeId(3), (7, voter_set(&[1, 2, 3]))).is_ok());
        assert!(members.compare(NodeId(3), (7, voter_set(&[1, 2]))).is_err());
    }
}
