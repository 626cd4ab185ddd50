//! Lets the only member of a cluster apply an entry while the entry is being synced.
//!
//! Such a member commits by its own sync alone. So the log store reports the append as complete at once, and the state
//! machine applies it to a copy of the state, which it publishes only after the sync. No other node may learn of such a
//! commit before that, so the log store holds back a change of membership until then.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use crate::types::SnapshotMeta;

/// No entry has this index.
const NO_ENTRY: u64 = u64::MAX;

/// The state machine updates it, and the log store reads it.
#[derive(Clone, Debug)]
pub struct SoleMember {
    node: u64,
    /// The index after the last applied entry, if this node was the only member at that entry.
    next: Arc<AtomicU64>,
}

impl SoleMember {
    pub fn new(node: u64) -> Self {
        Self { node, next: Arc::new(AtomicU64::new(NO_ENTRY)) }
    }

    /// Records that the entries up to `meta` are applied and on disk.
    pub(super) fn applied(&self, meta: &SnapshotMeta) {
        let is_alone = meta.last_membership.nodes().map(|(id, _)| *id).eq([self.node]);
        let next = meta.last_log_id.filter(|_| is_alone).map_or(NO_ENTRY, |id| id.index.saturating_add(1));
        self.next.store(next, Ordering::Release);
    }

    /// Whether this node is certainly the only member before the entry at `index`. That is known only if all earlier
    /// entries are applied, because a membership takes effect when it is appended.
    pub(super) fn is_alone_before(&self, index: u64) -> bool {
        self.next.load(Ordering::Acquire) == index
    }
}
