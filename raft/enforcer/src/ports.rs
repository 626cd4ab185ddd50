//! The ports of enforcement: the cluster, this node's journal, a clock and randomness.

use std::sync::Arc;

use bytes::Bytes;
use futures_util::future::BoxFuture;
use only1mcp_cluster::{AppliedNote, Background, OnSync, PersonalPort, ProposeError};
use only1mcp_domain::activity::PromptSize;
use only1mcp_domain::command::Entry;
use only1mcp_domain::ids::{CallId, NodeId, PromptId};
use only1mcp_domain::outcome::{Outcome, Rejection};
use only1mcp_domain::{State, time::Zones};
use tokio::sync::{broadcast, watch};
use tokio::time::Instant;

/// Wall clock. Units: milliseconds since the Unix epoch.
pub trait Clock: Send + Sync + 'static {
    fn now_ms(&self) -> u64;

    /// How long this host has been suspended since it started. Units: milliseconds. 0 if that is unknown.
    fn suspended_ms(&self) -> u64 {
        0
    }
}

/// Unpredictable bytes.
pub trait Entropy: Send + Sync + 'static {
    fn fill(&self, bytes: &mut [u8]);

    /// The same for an id, which is no secret and may come from a faster generator.
    fn fill_id(&self, bytes: &mut [u8]) {
        self.fill(bytes);
    }
}

/// The replicated state machine, as this node sees it.
pub trait ClusterPort: Send + Sync + 'static {
    fn node(&self) -> NodeId;
    /// The state last applied here.
    fn state(&self) -> Arc<State>;
    /// Index last applied here.
    fn applied(&self) -> watch::Receiver<u64>;
    /// A note of each applied entry.
    fn notes(&self) -> broadcast::Receiver<Arc<AppliedNote>>;
    /// The notes that have effects, or ask for a resync.
    fn changes(&self) -> broadcast::Receiver<Arc<AppliedNote>>;
    /// The tokens of a model call that any node settled recently; 0 if they were not reported.
    fn call_tokens(&self, _call: CallId) -> Option<u64> {
        None
    }
    /// The input that a provider has recently counted for a prompt, through any node.
    fn prompt_size(&self, _prompt: PromptId) -> Option<PromptSize> {
        None
    }
    fn propose(
        &self,
        entry: Entry,
        deadline: Instant,
    ) -> BoxFuture<'_, Result<Result<Outcome, Rejection>, ProposeError>>;
    /// Proposes an entry of activity. Its records are `records`, which are encoded already.
    fn propose_batch(
        &self,
        entry: Entry,
        records: Bytes,
        on_sync: Option<OnSync>,
        deadline: Instant,
    ) -> BoxFuture<'_, Result<Result<Outcome, Rejection>, ProposeError>>;
    /// Whether this node leads and has no other to replicate to, so that a commit is one write to its own disk.
    fn is_alone(&self) -> bool;
    /// Whether the end of this node's log was cut when it started.
    fn log_was_cut(&self) -> bool;
    /// Whether writes to this node's disk do not complete in time. Never waits for the disk.
    fn is_disk_stalled(&self) -> bool {
        false
    }
    /// Where slow work runs. Enforcement shares its thread with consensus.
    fn background(&self) -> Background {
        Background::default()
    }
    /// Returns a read index that a quorum confirmed after the call began, never one from a lease.
    fn read_index(&self, deadline: Instant) -> BoxFuture<'_, Option<u64>>;
}

/// Called once the bytes are on disk (`true`) or never will be.
pub type Flushed = Box<dyn FnOnce(bool) + Send>;

/// A position in the journal and the record there.
pub type JournalRecordAt = (u64, Bytes);

/// This node's journal. Positions only increase.
pub trait JournalPort: Send + Sync + 'static {
    /// Appends a record and returns its position; `None` if the journal takes no more. `flushed` is then not called.
    fn append(&self, record: Bytes, flushed: Flushed) -> Option<u64>;
    /// Returns all records still in the journal, oldest first.
    fn read_all(&self) -> Result<Vec<JournalRecordAt>, String>;
    fn discard(&self, upto: u64);
    /// False if the journal's end was cut when it was opened, because records may then be missing.
    fn is_whole(&self) -> bool;
}

/// The parts that the enforcer is built from.
#[derive(Clone)]
pub struct Parts {
    pub cluster: Arc<dyn ClusterPort>,
    pub journal: Arc<dyn JournalPort>,
    pub clock: Arc<dyn Clock>,
    pub entropy: Arc<dyn Entropy>,
    pub zones: Arc<dyn Zones>,
    pub personal: Arc<dyn PersonalPort>,
}
