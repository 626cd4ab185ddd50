//! Names and addresses of nodes. Four sources are asked in this order: the replicated state, Raft's membership in this
//! node's own log, the members named in the join answer, and nodes that registered members vouch for.
//! An address that `discovery.rs` has found overrides theirs until that changes.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, OnceLock};

use only1mcp_domain::ids::NodeId;
use only1mcp_domain::model::NodeRole;
use openraft::async_runtime::WatchReceiver as _;
use parking_lot::{Mutex, MutexGuard, RwLock};

use super::connector::PeerTarget;
use crate::options::Seed;
use crate::published::Published;
use crate::types::{Member, Metrics};

/// The membership status of a node id.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Standing {
    /// A member, or a node that is about to become one.
    Known {
        name: String,
        peer_address: String,
    },
    /// Removed permanently. Its id is never used again.
    Removed,
    Unknown,
}

pub struct Directory {
    published: Arc<Published>,
    /// Raft's metrics, once Raft runs. They include members whose registration is in the log but not applied yet.
    metrics: OnceLock<Metrics>,
    /// Members named in the join answer, and nodes that a member vouched for. Used only until the state itself has the
    /// node.
    seeds: RwLock<BTreeMap<NodeId, Seed>>,
    discovered: Mutex<Discovered>,
}

/// The state of `discovery.rs`.
#[derive(Default)]
pub struct Discovered {
    /// Addresses that members have announced, and that are not verified yet.
    pub hints: BTreeMap<NodeId, String>,
    moves: BTreeMap<NodeId, Move>,
}

struct Move {
    recorded: String,
    actual: String,
}

impl Directory {
    pub fn new(published: Arc<Published>, seeds: Vec<Seed>) -> Self {
        let seeds = seeds.into_iter().map(|seed| (seed.node, seed)).collect();
        Self { published, metrics: OnceLock::new(), seeds: RwLock::new(seeds), discovered: Mutex::default() }
    }

    pub fn discovered(&self) -> MutexGuard<'_, Discovered> {
        self.discovered.lock()
    }

    /// Uses the address `actual` for `node`, until its recorded address changes.
    pub fn relocate(&self, node: NodeId, actual: String) {
        if let Standing::Known { peer_address: recorded, .. } = self.standing(node) {
            self.discovered().moves.insert(node, Move { recorded, actual });
        }
    }

    /// Drops the discovered addresses of nodes whose records have changed since.
    pub fn forget_superseded(&self) {
        self.discovered().moves.retain(|node, moved| {
            matches!(self.standing(*node), Standing::Known { peer_address, .. } if peer_address == moved.recorded)
        });
    }

    pub fn watch(&self, metrics: Metrics) {
        let _ = self.metrics.set(metrics);
    }

    /// Returns the last index that Raft has purged from this node's log.
    pub fn purged(&self) -> Option<u64> {
        self.metrics.get()?.borrow_watched().purged.map(|id| id.index)
    }

    fn in_membership(&self, node: NodeId) -> Option<Member> {
        let membership = Arc::clone(&self.metrics.get()?.borrow_watched().membership_config);
        membership.membership().get_node(&node.0).cloned()
    }

    pub fn standing(&self, node: NodeId) -> Standing {
        if let Some(record) = self.published.state().nodes.get(&node) {
            let record = &record.value;
            return match record.role {
                NodeRole::Removed => Standing::Removed,
                NodeRole::Learner | NodeRole::Voter => {
                    Standing::Known { name: record.name.clone(), peer_address: record.peer_address.clone() }
                }
            };
        }
        if let Some(Member { name, peer_address }) = self.in_membership(node) {
            return Standing::Known { name, peer_address };
        }
        let seeds = self.seeds.read();
        match seeds.get(&node) {
            Some(seed) => {
                Standing::Known { name: seed.name.clone(), peer_address: seed.peer_address.clone() }
            }
            None => Standing::Unknown,
        }
    }

    /// Returns the name of the removed `node` while the other voters have no quorum without it.
    pub fn required_voter(&self, node: NodeId) -> Option<String> {
        let stored = Arc::clone(&self.metrics.get()?.borrow_watched().membership_config);
        let membership = stored.membership();
        let is_removed = |id| self.standing(NodeId(id)) == Standing::Removed;
        let member = membership.get_node(&node.0)?;
        is_required(membership.get_joint_config(), node, is_removed).then(|| member.name.clone())
    }

    pub fn add_vouched(&self, seed: Seed) {
        self.seeds.write().insert(seed.node, seed);
    }

    /// Returns where to connect for `node`. `fallback` is its entry in Raft's membership.
    pub fn target(&self, node: NodeId, fallback: Option<&Member>) -> Option<PeerTarget> {
        match self.standing(node) {
            Standing::Known { name, peer_address } => {
                let discovered = self.discovered();
                let moved = discovered.moves.get(&node).filter(|moved| moved.recorded == peer_address);
                let address = moved.map_or(peer_address, |moved| moved.actual.clone());
                Some(PeerTarget { node: Some(node), name, address })
            }
            Standing::Removed | Standing::Unknown => fallback.map(|member| PeerTarget {
                node: Some(node),
                name: member.name.clone(),
                // Raft's membership keeps the address with which the node joined.
                address: self
                    .published
                    .state()
                    .nodes
                    .get(&node)
                    .map_or(&member.peer_address, |record| &record.value.peer_address)
                    .clone(),
            }),
        }
    }

    /// Returns all known members that are not removed, without `except`.
    pub fn members(&self, except: NodeId) -> Vec<PeerTarget> {
        let state = self.published.state();
        let seeds = self.seeds.read();
        let mut ids: Vec<NodeId> = state.nodes.keys().chain(seeds.keys()).copied().collect();
        drop(seeds);
        if let Some(metrics) = self.metrics.get() {
            let membership = Arc::clone(&metrics.borrow_watched().membership_config);
            ids.extend(membership.membership().nodes().map(|(id, _)| NodeId(*id)));
        }
        ids.sort_unstable();
        ids.dedup();
        ids.into_iter()
            .filter(|id| *id != except && self.standing(*id) != Standing::Removed)
            .filter_map(|id| self.target(id, None))
            .collect()
    }
}

/// Whether `node` is in a set of voters whose remaining members are no majority. A joint membership has two sets.
fn is_required(voter_sets: &[BTreeSet<u64>], node: NodeId, is_removed: impl Fn(u64) -> bool) -> bool {
    voter_sets.iter().any(|voters| {
        voters.contains(&node.0) && voters.iter().filter(|id| !is_removed(**id)).count() <= voters.len() / 2
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn removed_node_is_required_only_without_another_majority() {
        let required = |sets: &[&[u64]], removed: &[u64]| {
            let sets: Vec<BTreeSet<u64>> = sets.iter().map(|set| set.iter().copied().collect()).collect();
            is_required(&sets, NodeId(2), |id| removed.contains(&id))
        };
        assert!(required(&[&[1, 2]], &[2]));
        assert!(required(&[&[1, 2], &[1]], &[2]));
        assert!(required(&[&[1, 2, 3]], &[2, 3]));
        assert!(!required(&[&[1]], &[2]));
        assert!(!required(&[&[1, 3]], &[2, 3]));
        assert!(!required(&[&[1, 2, 3]], &[2]));
        assert!(!required(&[&[1, 2, 3], &[1, 3]], &[2]));
        assert!(!required(&[&[1, 2, 3, 4, 5]], &[2, 3]));
    }
}
