//! The peer service: the requests that other members, and nodes that want to join, may send to this node.

mod authorize;
mod handlers;
mod peer_service;
mod raft_calls;
mod segments;

pub use authorize::{PeerIdentity, WAS_REMOVED};
pub use handlers::{
    CheckpointHandler, ForwardHandler, ForwardStream, GenerationHandler, Handlers, MembershipHandler,
    MetricsHandler, RecallHandler, RecordingHandler, Vitals, VitalsSource,
};
pub use peer_service::{PeerService, server};
pub use raft_calls::receive_snapshot;
