//! Names and opens the column files. A name holds its segment's address, which changes when payloads are dropped.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use only1mcp_cluster::ChunkedFile;
use only1mcp_cluster::derived::{FileKey, Scheduler};
use only1mcp_domain::State;
use only1mcp_domain::ids::{AuditIndex, Digest};
use only1mcp_index::Span;
use only1mcp_tables::trail::{REVISION, TrailColumns};
use parking_lot::{Mutex, MutexGuard};

use crate::ports::Ports;

pub(super) const KIND: &str = "audit_columns";
/// No cost totals have it.  
const PREFIX: [u8; 5] = [0xff; 5];

/// A closed segment of the audit trail.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct AuditSegment {
    pub span: Span,
    pub address: Digest,
    /// Whether its events are on this node's disk.
    pub is_readable: bool,
}

/// What the readers and the builder of columns share.
#[derive(Default)]
pub struct ColumnsState {
    open: Mutex<BTreeMap<u64, TrailColumns>>,
    damaged: Mutex<BTreeSet<FileKey>>,
}

impl ColumnsState {
    /// The columns of parts of the open segment, by their first event.
    pub(super) fn open(&self) -> MutexGuard<'_, BTreeMap<u64, TrailColumns>> {
        self.open.lock()
    }

    /// The files that could not be read since the last plan.
    pub(super) fn damaged(&self) -> MutexGuard<'_, BTreeSet<FileKey>> {
        self.damaged.lock()
    }

    fn report(&self, scheduler: &Scheduler, key: FileKey) {
        if self.damaged().insert(key) {
            tracing::warn!(
                code = "AUDIT_COLUMNS_DAMAGED",
                "audit columns cannot be read and will be rebuilt"
            );
        }
        scheduler.replan(KIND);
    }
}

impl AuditSegment {
    /// Returns the name of its column file. `None` while the segment still has payloads that `state` has dropped.
    /// Shape: the prefix, the first event (6 bytes, big-endian), the revision, and the start of the address.
    pub(super) fn key(&self, state: &State) -> Option<FileKey> {
        let last_drop = state.drops_of(AuditIndex(self.span.from)).next_back();
        let [_, _, first @ ..] = self.span.from.to_be_bytes();
        let bytes = [PREFIX.as_slice(), &first, &[REVISION], &self.address.0].concat();
        bytes
            .first_chunk()
            .copied()
            .filter(|_| last_drop.is_none_or(|dropped| dropped.drop.address == self.address))
    }
}

/// Returns the first event of a column file's segment; `None` for any other file.
pub(super) fn first_event(key: &FileKey) -> Option<u64> {
    Some(u64::from_be_bytes(*key.strip_prefix(&PREFIX)?.first_chunk()?) >> 16)
}

/// A file that is rebuilt if a read fails.
struct WatchedFile {
    file: Box<dyn ChunkedFile>,
    key: FileKey,
    state: Arc<ColumnsState>,
    scheduler: Scheduler,
}

impl ChunkedFile for WatchedFile {
    fn chunk_count(&self) -> usize {
        self.file.chunk_count()
    }

    fn read(&self, chunk: usize) -> Result<Vec<u8>, String> {
        self.file.read(chunk).inspect_err(|_| self.state.report(&self.scheduler, self.key))
    }
}

/// Returns the closed segment that holds the event `index`, and its columns if it has a current file. It blocks.
pub(crate) fn stored_columns(
    ports: &Ports,
    state: &State,
    index: u64,
) -> Option<(Span, Option<TrailColumns>)> {
    let segment = ports.cluster.audit_segment(index)?;
    Some((segment.span, segment.key(state).and_then(|key| open(ports, key, segment.span))))
}

fn open(ports: &Ports, key: FileKey, span: Span) -> Option<TrailColumns> {
    let (state, scheduler) = (ports.trail_columns.clone(), ports.derived.clone());
    let file = ports.totals.open(key).transpose()?.ok();
    let columns =
        file.and_then(|file| TrailColumns::open(Arc::new(WatchedFile { file, key, state, scheduler })).ok());
    let columns = columns.filter(|columns| columns.span() == span);
    if columns.is_none() {
        ports.trail_columns.report(&ports.derived, key);
    }
    columns
}
