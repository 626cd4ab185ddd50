//! Raft consensus for a node: openraft over our own log, rows and peer transport, behind an interface that hides all
//! of them.
//!
//! Owns proposals, reads, membership, snapshots, audit segments and the peer service. It commits entries but never
//! interprets them.
//!
//! Start at [`Consensus::start`], then [`Handle`]. `store/` is what openraft writes to. `trail/` holds the audit events
//! that are not part of the state. `network/` sends messages to peers, `service/` receives theirs. `vote_gate.rs`
//! explains why a restarted voter does not vote at once, and `log_damage/` how one recovers that lost entries.
//!
//! All timing goes through tokio, and no thread is spawned here, so that a simulator can run many nodes on one
//! thread. Work that may block on disk runs in [`Options::background`], which in a simulation is the caller's thread.

mod backup;
mod call_sizes;
mod clock_guard;
mod compare_states;
mod consensus;
mod convert;
mod discovery;
mod disk_stall;
mod early_election;
mod finish_removals;
mod handle;
mod inspect;
mod join;
mod leader_preference;
mod log_damage;
mod member_stability;
mod membership;
#[cfg(feature = "mutants")]
mod mutants;
mod network;
pub mod offline;
mod options;
mod proposals;
mod published;
mod reads;
mod received_snapshot;
mod removal;
mod scrub;
mod service;
mod snapshot;
mod spool;
mod status;
mod store;
mod suspension;
mod trail;
mod types;
mod unreachable_leader;
mod vote_gate;

pub use backup::StateImage;
pub use clock_guard::ClockGuard;
pub use consensus::{Consensus, StartError};
pub use disk_stall::DiskStall;
pub use handle::Handle;
pub use inspect::{InspectError, Inspected, inspect};
pub use join::ask_to_join;
pub use log_damage::{LostEvents, OVERWRITTEN};
pub use network::{Connector, PeerIo, PeerTarget};
pub use only1mcp_cluster::{
    AppliedNote, AuditReadError, BatchNote, Committed, MembershipError, ProposeError, ReadError,
    RetentionDue, Scrub,
};
pub use options::{Clock, Options, Seed, Stores, Timing};
pub use service::{
    CheckpointHandler, ForwardHandler, ForwardStream, GenerationHandler, Handlers, MembershipHandler,
    MetricsHandler, PeerIdentity, PeerService, RecallHandler, RecordingHandler, Vitals, VitalsSource,
    WAS_REMOVED,
};
pub use snapshot::SnapshotError;
pub use status::{MemberStatus, Role, StateDigest, Status};
pub use store::{LoadError, OpenError};
pub use trail::{ArchiveOptions, ArchiveProblem, HistoryStatus, TrailError, Tree, TreeError};

#[cfg(test)]
mod openraft_suite;
