//! Lets the only member of a cluster apply an entry while the entry is being synced.
//!
//! Such a member commits by its own sync alone. So the log store reports the append as complete at once, and the state
//! machine applies it to a copy of the state, which it publishes only after the sync. No other node may learn of such a
//! commit before that, so the log store holds back a change of membership until then.
//!
//! The thread that syncs also notifies the calls of the entry, so that they are sent while the state is being published.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use bytes::Bytes;
use only1mcp_cluster::OnSync;
use openraft::EntryPayload;
use parking_lot::Mutex;

use crate::types::{RaftEntry, SnapshotMeta};

/// No entry has this index.
const NO_ENTRY: u64 = u64::MAX;

/// The state machine updates it, and the log store reads it.
#[derive(Clone)]
pub struct SoleMember {
    node: u64,
    /// The index after the last applied entry, if this node was the only member at that entry.
    next: Arc<AtomicU64>,
    /// The latest proposal that waits for its sync, until it is appended.
    watched: Arc<Mutex<Option<(Bytes, OnSync)>>>,
}

impl SoleMember {
    pub fn new(node: u64) -> Self {
        Self { node, next: Arc::new(AtomicU64::new(NO_ENTRY)), watched: Arc::default() }
    }

    /// Runs `on_sync` once `entry` is on disk, if this node appends it as the only member.
    pub fn watch(&self, entry: Bytes, on_sync: OnSync) {
        *self.watched.lock() = Some((entry, on_sync));
    }

    /// Returns what to run after the sync of `entries`. INVARIANT: P2
    pub(super) fn take_watcher(&self, entries: &[RaftEntry]) -> Option<OnSync> {
        let is_among_them = |(watched, _): &mut (Bytes, OnSync)| {
            entries
                .iter()
                .any(|entry| matches!(&entry.payload, EntryPayload::Normal(bytes) if bytes.0 == *watched))
        };
        self.watched.lock().take_if(is_among_them).map(|(_, on_sync)| on_sync)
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
