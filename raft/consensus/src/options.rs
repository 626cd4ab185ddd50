//! The options with which a node's consensus starts.

use std::fmt;
use std::sync::Arc;

use only1mcp_cluster::Background;
use only1mcp_cluster::derived::Scheduler;
use only1mcp_domain::ids::NodeId;
use only1mcp_domain::limits;
use only1mcp_domain::model::ClusterSettings;
use only1mcp_proofs::SigningKey;
use only1mcp_storage::{Engine, PendingWrites, RaftLog, Segments};

use crate::trail::ArchiveOptions;

/// The wall clock. Consensus only reports it to other nodes and people, and never decides by it.
pub trait Clock: Send + Sync + 'static {
    fn now_ms(&self) -> u64;

    /// How long this host has been suspended since it started; 0 where that is unknown or never happens. Units:
    /// milliseconds.
    fn suspended_ms(&self) -> u64 {
        0
    }
}

/// Raft timing. It is a replicated cluster setting, equal on all voters.
/// Units: milliseconds.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Timing {
    pub heartbeat_ms: u64,
    pub election_ms_min: u64,
    /// Also the length of the leader's lease.
    pub election_ms_max: u64,
}

impl Default for Timing {
    fn default() -> Self {
        Self { heartbeat_ms: 100, election_ms_min: 500, election_ms_max: 1_000 }
    }
}

impl Timing {
    pub fn of_settings(settings: &ClusterSettings) -> Self {
        Self {
            heartbeat_ms: settings.heartbeat_ms,
            election_ms_min: settings.election_ms_min,
            election_ms_max: settings.election_ms_max,
        }
    }
}

/// A member known from outside the replicated state.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Seed {
    pub node: NodeId,
    /// The name in its certificate.
    pub name: String,
    pub peer_address: String,
}

/// The settings of one node.
#[derive(Clone)]
pub struct Options {
    pub node: NodeId,
    /// This node's own certificate name.
    pub name: String,
    /// The address at which other nodes reach this one.
    pub peer_address: String,
    pub cluster_name: String,
    pub timing: Timing,
    /// The longest `timing.election_ms_max` this node ever ran with. The promises it made before a restart may last
    /// that long.
    pub promised_ms_max: u64,
    /// The newest feature level this binary knows. An entry that sets a higher one stops the node before it is
    /// applied.
    pub feature_level_max: u32,
    pub clock: Arc<dyn Clock>,
    /// The members named in the join answer. While this node has no state, only they, and nodes they vouch for, may
    /// send it messages. If this node loses its rows, it asks them for a snapshot.
    pub seeds: Vec<Seed>,
    /// Peer addresses at which to look for members that do not answer at their recorded ones.
    pub contacts: Vec<String>,
    /// The writes by which a stalled disk is detected.
    pub pending_writes: PendingWrites,
    /// A snapshot point is taken after this many entries.
    pub snapshot_every_entries: u64,
    /// Entries kept in the log before a snapshot point, so that a node that was away briefly needs no snapshot.
    pub keep_entries: u64,
    /// Audit events per closed segment. Must be the same on every node.
    pub segment_events: usize,
    /// Entries between two comparisons of the nodes' states. Must be the same on every node.
    pub digest_every_entries: u64,
    /// The key for this node's proposals and checkpoints. `None`: they are not signed.
    pub signer: Option<Arc<SigningKey>>,
    /// `None`: entries carry any time, as a clock needs that does not run in real time.
    pub clock_guard: Option<Arc<crate::ClockGuard>>,
    /// How fast the scrubber reads this node's disk to find damage; 0 turns it off. Units: bytes per second.
    pub scrub_bytes_per_second: u64,
    /// The executor for slow work. Raft itself runs on the runtime that starts it.
    pub background: Background,
    /// Maintains the indexes, and the derived data of the layers above.
    pub derived: Scheduler,
    /// Where old segments go. `None`: they stay on disk.
    pub archive: Option<ArchiveOptions>,
    /// The incarnation and sequence of the last batch in the node's journal, by which a rollback can be recognized.
    pub journal_end: Option<(u64, u64)>,
}

impl Options {
    pub fn new(
        node: NodeId,
        name: impl Into<String>,
        peer_address: impl Into<String>,
        clock: Arc<dyn Clock>,
    ) -> Self {
        Self {
            node,
            name: name.into(),
            peer_address: peer_address.into(),
            cluster_name: "only1mcp".into(),
            timing: Timing::default(),
            promised_ms_max: 0,
            feature_level_max: limits::FEATURE_LEVEL_MAX,
            clock,
            seeds: Vec::new(),
            contacts: Vec::new(),
            pending_writes: PendingWrites::default(),
            snapshot_every_entries: 20_000,
            keep_entries: 5_000,
            segment_events: limits::SEGMENT_EVENTS,
            digest_every_entries: 10_000,
            signer: None,
            clock_guard: None,
            scrub_bytes_per_second: 0,
            background: Background::default(),
            derived: Scheduler::default(),
            archive: None,
            journal_end: None,
        }
    }
}

impl fmt::Debug for Options {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Options")
            .field("node", &self.node)
            .field("name", &self.name)
            .field("peer_address", &self.peer_address)
            .field("timing", &self.timing)
            .field("seeds", &self.seeds)
            .finish_non_exhaustive()
    }
}

/// A node's stores on disk.
#[derive(Clone)]
pub struct Stores {
    pub log: Arc<dyn RaftLog>,
    pub engine: Arc<dyn Engine>,
    pub segments: Arc<dyn Segments>,
}
