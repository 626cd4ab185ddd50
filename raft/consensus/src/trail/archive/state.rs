//! The settings of the archive, and what its tasks and readers share.

use std::collections::VecDeque;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use only1mcp_domain::ids::{AuditIndex, Digest};
use only1mcp_storage::StoredFile;
use only1mcp_storage::archive::Archive;
use parking_lot::{Mutex, MutexGuard};
use tokio::sync::Notify;
use tokio::time::{Duration, Instant};

use crate::handle::Handle;

/// The most downloads that wait in the background. Readers whose request is dropped ask again.
const REQUESTS_MAX: usize = 8;

#[derive(Clone)]
pub struct ArchiveOptions {
    pub store: Arc<dyn Archive>,
    /// The age of its newest event at which a segment is archived. Units: milliseconds of log time.
    pub after_ms: u64,
    /// How long an object stays after retention has replaced its file. Units: milliseconds of log time.
    pub keep_replaced_ms: u64,
    /// The most that downloaded files may take, before compression.
    pub cache_bytes: u64,
    /// The time between two searches for files to archive.
    pub interval: Duration,
}

#[derive(Default)]
pub(in crate::trail) struct ArchiveState {
    pub options: Option<ArchiveOptions>,
    requests: Mutex<VecDeque<(AuditIndex, Digest)>>,
    pub(super) requested: Arc<Notify>,
    /// Held while the cache changes. It contains the time of the last download that got no response.
    pub(super) cache: tokio::sync::Mutex<Option<Instant>>,
    pub(super) failures: AtomicU64,
}

impl ArchiveState {
    /// Asks for a download in the background.
    pub fn request(&self, file: &StoredFile) {
        let (mut requests, request) = (self.requests(), (file.first, file.address));
        if requests.len() < REQUESTS_MAX && !requests.contains(&request) {
            requests.push_back(request);
            self.requested.notify_one();
        }
    }

    pub(super) fn requests(&self) -> MutexGuard<'_, VecDeque<(AuditIndex, Digest)>> {
        self.requests.lock()
    }
}

/// Where this node's history is stored.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct HistoryStatus {
    /// Segments whose events are in the archive.
    pub archived: usize,
    /// Segments whose cost records are still rows.
    pub costs_in_rows: usize,
    /// The size of the downloaded files, before compression.
    pub cache_bytes: u64,
    /// Failed uploads and downloads since the node started.
    pub archive_failures: u64,
}

impl Handle {
    pub fn history(&self) -> HistoryStatus {
        let trail = self.trail();
        let catalog = trail.read();
        HistoryStatus {
            archived: catalog.entries().iter().filter(|entry| entry.archived).count(),
            costs_in_rows: catalog.entries().len().saturating_sub(catalog.with_costs()),
            cache_bytes: catalog.cached.iter().map(|(_, bytes)| bytes).sum(),
            archive_failures: trail.archive.failures.load(Ordering::Relaxed),
        }
    }
}
