//! Results and errors of reading the cluster's state and audit trail.

use std::sync::Arc;

use only1mcp_domain::audit::RetentionClass;
use only1mcp_domain::decide::CompiledPolicy;
use only1mcp_domain::model::PayloadDrop;
use only1mcp_domain::state::State;
use only1mcp_domain::time::TimestampMs;

/// A state, the policy compiled from it, and the time at which decisions are made.
#[derive(Clone, Debug)]
pub struct View {
    pub state: Arc<State>,
    pub policy: Arc<CompiledPolicy>,
    /// Log time as this node estimates it.
    pub now: TimestampMs,
}

/// Why the state could not be read.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
pub enum ReadError {
    #[error("no leader confirmed itself in time")]
    NotReady,
    /// The index was known, but this node did not apply up to it in time.
    #[error("index {wanted} was not applied in time")]
    Behind { wanted: u64 },
    #[error("this node's state is older than asked for")]
    Stale,
    #[error("this node has stopped: {detail}")]
    Stopped { detail: String },
}

/// Why events of the audit trail could not be read.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum AuditReadError {
    /// The events are missing or damaged on this node and are being fetched from another. A retry can succeed.
    Fetching { code: &'static str, detail: String },
    /// The reason, for this node's log. Callers learn only that the trail could not be read.
    Unreadable(String),
}

/// A segment of the audit trail with payloads that are past their retention days.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct RetentionDue {
    pub drop: PayloadDrop,
    /// How many payloads of each class are to be dropped.
    pub counts: Vec<(RetentionClass, u32)>,
}

/// The scrubber's progress since the node started.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct Scrub {
    /// The number of completed passes.
    pub rounds: u64,
    pub bytes: u64,
    /// Cases of damage found.
    pub faults: u64,
    /// What is being read: `segments`, `rows`, `log`, or `idle`.
    pub part: &'static str,
}
