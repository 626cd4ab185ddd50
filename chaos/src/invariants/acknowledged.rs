//! P6: entries that a node's log reported as stored are there when the node restarts. The cluster may repair such a
//! loss, and then nothing else shows it.
//!
//! This holds only for a disk that keeps what it reported as synced. Where a disk lies, the node either notices and
//! reports that its log was truncated, or does not and is replaced. What was acknowledged to clients survives (P3,
//! P8) as long as most nodes' disks do not lie.
//!
//! Source: DESIGN, "The promises", P6; Ongaro, Ousterhout (2014), figure 2 (`log[]`: persistent state, "updated on
//! stable storage before responding to RPCs").

use std::collections::BTreeMap;

use only1mcp_domain::ids::NodeId;

#[derive(Debug, Default)]
pub struct Acknowledged {
    /// The last index that each node's log acknowledged and has not cut since.
    last: BTreeMap<NodeId, u64>,
}

impl Acknowledged {
    pub fn flushed(&mut self, node: NodeId, index: u64) {
        let last = self.last.entry(node).or_default();
        *last = index.max(*last);
    }

    pub fn truncated(&mut self, node: NodeId, last: u64) {
        self.last.entry(node).and_modify(|acknowledged| *acknowledged = last.min(*acknowledged));
    }

    /// Adapts to a restored older copy of the node's directory.
    pub fn restored(&mut self, node: NodeId) {
        self.last.remove(&node);
    }

    /// Checks a node that starts with a log that ends at `last`.
    pub fn opened(&mut self, node: NodeId, last: u64) -> Result<(), String> {
        let acknowledged = self.last.get(&node).copied().unwrap_or(0);
        if acknowledged <= last {
            return Ok(());
        }
        self.last.insert(node, last);
        Err(format!("node {node} came back with its log at {last}; it had acknowledged {acknowledged}"))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn lost_acknowledged_entries_are_detected() {
        let (node, mut acknowledged) = (NodeId(1), Acknowledged::default());
        assert!(acknowledged.opened(node, 0).is_ok());
        acknowledged.flushed(node, 7);
        acknowledged.flushed(node, 5);
        assert!(acknowledged.opened(node, 7).is_ok());
        assert!(acknowledged.opened(node, 6).is_err());
        acknowledged.flushed(node, 9);
        acknowledged.truncated(node, 4);
        assert!(acknowledged.opened(node, 4).is_ok());
    }
}
