//! Deliberate bugs in consensus for the simulator (feature `mutants`).

use std::collections::BTreeMap;

use only1mcp_cluster::OnSync;
use only1mcp_domain::ids::NodeId;
use only1mcp_domain::mutants::{Mutant, is};
use only1mcp_storage::{LogDamage, RaftLog};
use parking_lot::Mutex;

use crate::types::SnapshotMeta;

static LAST_READ_INDEXES: Mutex<BTreeMap<NodeId, u64>> = Mutex::new(BTreeMap::new());

/// Returns the read index that a node uses. With `ReadIndexReused` it is the previous one where `found` is `None`.
pub(crate) fn read_index(node: NodeId, found: Option<u64>) -> Option<u64> {
    if !is(Mutant::ReadIndexReused) {
        return found;
    }
    let mut last_indexes = LAST_READ_INDEXES.lock();
    match found {
        Some(index) => drop(last_indexes.insert(node, index)),
        None => return last_indexes.get(&node).copied(),
    }
    found
}

/// Whether an append that is reported early also counts as durable.
pub(crate) fn publishes_before_sync() -> bool {
    is(Mutant::PublishedBeforeSync)
}

/// Returns what to run after a sync. With `SentBeforeSync` it runs now.
pub(crate) fn on_sync(mut on_sync: Option<OnSync>) -> Option<OnSync> {
    if let Some(early) = on_sync.take_if(|_| is(Mutant::SentBeforeSync)) {
        early();
    }
    on_sync
}

/// Returns a snapshot's metadata. With `SnapshotWithoutMembership` the membership is missing.
pub(crate) fn snapshot_meta(mut meta: SnapshotMeta) -> SnapshotMeta {
    if is(Mutant::SnapshotWithoutMembership) {
        meta.last_membership = Default::default();
    }
    meta
}

/// Returns what a starting node remembers: whether it made a lease promise, and the damage to its log.
pub(crate) fn vote_gate(
    has_promised: bool,
    damage: Option<LogDamage>,
    log: &dyn RaftLog,
) -> (bool, Option<LogDamage>) {
    let forgets = is(Mutant::LossForgotten) && log.truncated_at_open().is_none();
    (has_promised && !is(Mutant::NoVoteGate), damage.filter(|_| !forgets))
}

pub(crate) fn cut_log_votes() -> bool {
    is(Mutant::CutLogVotes) || is(Mutant::NoVoteGate)
}

pub(crate) fn ignores_rollback() -> bool {
    is(Mutant::RollbackUnnoticed)
}

pub(crate) fn ignores_overwrite() -> bool {
    is(Mutant::OverwriteUnnoticed)
}
