//! The invariants of every world, one in each file, with its source. Those of Raft are checked while a world runs.
//! Those of the product are checked at the end on what every node holds, and those of the ledger on every entry.

pub mod acknowledged;
pub mod admin;
pub mod calls;
pub mod chain;
pub mod charged_once;
mod conservation;
pub mod cost_records;
pub mod crossing;
pub mod election;
pub mod escrow;
mod exposure;
mod fencing;
pub mod freshness;
pub mod horizon;
mod lending;
pub mod linearizable;
pub mod log_matching;
mod log_time;
pub mod members;
pub mod migrated;
pub mod model_calls;
pub mod monotonic;
mod node_holds;
mod periods;
mod phantom_refusals;
mod raised_bounds;
pub mod refusals;
mod revoked_in_flight;
pub mod sealed_answers;
pub mod spendable;
pub mod state_machine;
pub mod steps;
mod stranding;
#[cfg(test)]
mod testing;
pub mod votes;
pub mod within_limit;

use std::collections::BTreeMap;
use std::sync::Arc;

use only1mcp_domain::State;
use only1mcp_domain::audit::{AuditEvent, ChainedEvent};
use only1mcp_domain::ids::NodeId;
use only1mcp_storage::SavedVote;

/// The state of all invariants that are checked while a world runs.
#[derive(Debug, Default)]
pub struct Watch {
    pub acknowledged: acknowledged::Acknowledged,
    pub votes: votes::Votes,
    pub log: log_matching::LogMatching,
    pub digests: state_machine::Digests,
    pub members: members::Members,
    pub monotonic: monotonic::Monotonic,
    pub committed: freshness::Committed,
}

impl Watch {
    /// Adapts the invariants to a restored older copy of the node's directory.
    pub fn restored(&mut self, node: NodeId, vote: Option<SavedVote>) {
        self.votes.restored(node, vote);
        self.acknowledged.restored(node);
        self.members.restored(node);
        self.monotonic.restored(node);
    }
}

/// The nodes' data after all faults have ended and no work is in progress.
pub struct Final {
    pub chains: BTreeMap<NodeId, Vec<ChainedEvent>>,
    /// The longest chain, decoded.
    pub events: Vec<AuditEvent>,
    pub states: BTreeMap<NodeId, Arc<State>>,
}
