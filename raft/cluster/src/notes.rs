//! Notifications of applied entries for the rest of the node.

use only1mcp_domain::ids::{Incarnation, NodeId};
use only1mcp_domain::outcome::{Effect, Outcome, Rejection};

/// What applying one entry changed.
#[derive(Clone, PartialEq, Debug)]
pub struct AppliedNote {
    pub log_index: u64,
    pub effects: Vec<Effect>,
    /// Set if the entry was an activity batch, of any node.
    pub batch: Option<BatchNote>,
    /// A snapshot replaced the whole state. No notes were sent for the entries it covers, so read the state.
    pub resync: bool,
}

/// The result of an activity batch.
#[derive(Clone, PartialEq, Debug)]
pub struct BatchNote {
    pub node: NodeId,
    pub incarnation: Incarnation,
    pub sequence: u64,
    pub outcome: Result<Outcome, Rejection>,
}
