//! Results and errors of proposals and membership changes.

use only1mcp_domain::outcome::{Outcome, Rejection};

/// Runs on the log's thread once a proposal is on the disk of a cluster's only member, which commits it. In any other case
/// it never runs, so the proposer must also wait for the entry to be applied.
pub type OnSync = Box<dyn FnOnce() + Send>;

/// A committed entry, and the outcome of applying it.
#[derive(Clone, PartialEq, Debug)]
pub struct Committed {
    pub log_index: u64,
    pub outcome: Result<Outcome, Rejection>,
}

/// Why a proposal has no outcome.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
pub enum ProposeError {
    /// Nothing was proposed.
    #[error("no leader accepted the proposal in time")]
    NotReady,
    /// The entry may be in the log, or may still get there. Retry under the same command id.
    #[error("whether the proposal was committed is unknown: {detail}")]
    Unknown { detail: String },
    /// This node has stopped. Whether the entry was committed is unknown.
    #[error("this node has stopped: {detail}")]
    Stopped { detail: String },
    /// Nothing was proposed.
    #[error("the entry has {bytes} bytes; at most {max} are allowed")]
    TooLarge { bytes: usize, max: usize },
}

/// Why Raft's membership was not changed, or may not have been changed.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
pub enum MembershipError {
    #[error(transparent)]
    Propose(#[from] ProposeError),
    /// Consensus refuses it: the node is unknown to it, not a voter, not caught up, or the last one.
    #[error("{detail}")]
    Refused { detail: String },
}
