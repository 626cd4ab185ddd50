//! A member of the cluster, as it is registered in the log.

use crate::ids::{NodeId, PublicKey};
use crate::time::TimestampMs;

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum NodeRole {
    Learner,
    Voter,
    /// Removed permanently. Its id and its certificate's name are barred.
    Removed,
}

#[derive(Clone, PartialEq, Eq, Debug)]
pub struct NodeRecord {
    pub id: NodeId,
    /// The name in the node's certificate, which binds peer connections to this record.
    pub name: String,
    /// The host and port at which other nodes reach it.
    pub peer_address: String,
    pub admin_address: String,
    pub http_address: String,
    pub region: String,
    pub zone: String,
    pub version: String,
    pub role: NodeRole,
    pub joined_at: TimestampMs,
    /// The key with which the node signs checkpoints, exports and its own proposals.
    pub signing_key: Option<PublicKey>,
}
