//! A node's term never decreases. Within one run, neither do its committed and applied indexes.
//!
//! Source: Ongaro, Ousterhout (2014), 5.1 ("current terms ... increases monotonically") and figure 2 (`commitIndex` and
//! `lastApplied`: "increases monotonically"). The term is durable, so it holds across crashes too.

use std::collections::BTreeMap;

use only1mcp_consensus::Status;
use only1mcp_domain::ids::NodeId;

use crate::oracle::Life;

#[derive(Debug, Default)]
pub struct Monotonic {
    last: BTreeMap<NodeId, Progress>,
}

#[derive(Clone, Copy, Debug)]
struct Progress {
    life: u64,
    term: u64,
    committed: u64,
    applied: u64,
}

impl Monotonic {
    /// Adapts to a restored older copy of the node's directory.
    pub fn restored(&mut self, node: NodeId) {
        self.last.remove(&node);
    }

    pub fn seen(&mut self, life: Life, status: &Status) -> Result<(), String> {
        // The last status of a stopped node may contain a vote that its disk did not store. No other node relied on it.
        if status.fatal.is_some() {
            return Ok(());
        }
        let new = Progress {
            life: life.number,
            term: status.term,
            committed: status.committed,
            applied: status.applied,
        };
        self.check_progress(life.node, new)
    }

    fn check_progress(&mut self, node: NodeId, new: Progress) -> Result<(), String> {
        let Some(old) = self.last.insert(node, new) else { return Ok(()) };
        let same_life = old.life == new.life;
        let back =
            old.term > new.term || same_life && (old.committed > new.committed || old.applied > new.applied);
        if back { Err(format!("node {node} went back from {old:?} to {new:?}")) } else { Ok(()) }
    }
}

#[cfg(test)]
mod tests {
    use only1mcp_consensus::{Role, Timing};
    use only1mcp_domain::ids::AuditIndex;

    use super::*;

    const NODE: NodeId = NodeId(1);

    fn status(term: u64, fatal: Option<&str>) -> Status {
        Status {
            node: NODE,
            name: String::new(),
            role: Role::Follower,
            term,
            leader: None,
            members: Vec::new(),
            changing: false,
            last_log: 0,
            committed: 0,
            applied: 0,
            snapshot: 0,
            purged: 0,
            quorum_ack_age_ms: None,
            votes_withheld: false,
            audit_index: AuditIndex(0),
            now_ms: 0,
            timing: Timing::default(),
            feature_level_max: 0,
            fatal: fatal.map(str::to_owned),
        }
    }

    #[test]
    fn term_goes_back_only_if_it_was_not_stored() {
        let mut monotonic = Monotonic::default();
        let mut seen = |life, status| monotonic.seen(Life { node: NODE, number: life }, &status);
        assert!(seen(1, status(1, None)).is_ok());
        assert!(seen(1, status(2, Some("no storage space"))).is_ok());
        assert!(seen(2, status(1, None)).is_ok());
        assert!(seen(2, status(3, None)).is_ok());
        assert!(seen(3, status(2, None)).is_err());
    }
}
