//! The facts that are not replicated. Checks judge those of all members, so it does not matter which node runs them.

use std::collections::BTreeSet;

/// What one member reports about itself.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct NodeFacts {
    pub name: String,
    /// The age of the key that encrypts new data; `None` if the node does not encrypt its data directory.
    pub data_key_age_ms: Option<u64>,
    /// When it last served a complete backup; 0 for never.
    pub last_backup_ms: u64,
    /// How long the oldest audit event has waited for a signed checkpoint.
    pub checkpoint_age_ms: u64,
    /// Whether its scrubber has found a corruption since the node started.
    pub has_damaged_data: bool,
    /// Whether it still has to fetch closed segments of the audit trail.
    pub lacks_segments: bool,
}

/// The leader's comparison of the records with the directory that it follows.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub enum Directory {
    /// No leader answered, or it has not compared them since its election.
    #[default]
    Unknown,
    /// The directory cannot be read, compared or applied.
    Failed,
    /// The tenants whose records differ. There are none if no directory is followed.
    Differs(BTreeSet<String>),
}

/// The facts of a cluster's members. The default is that no member answered.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Nodes {
    /// The members that answered.
    pub answered: Vec<NodeFacts>,
    /// Whether all members answered.
    pub is_complete: bool,
    pub directory: Directory,
}
