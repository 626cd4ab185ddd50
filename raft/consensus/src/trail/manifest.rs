//! The audit trail: the list of its segments, which of them are on this node, and reads across segments and rows.

use std::collections::BTreeSet;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, Mutex, OnceLock, PoisonError, RwLock, RwLockReadGuard, RwLockWriteGuard};

use only1mcp_cluster::AuditReadError;
use only1mcp_domain::audit::{ChainHead, ChainedEvent};
use only1mcp_domain::ids::{AuditIndex, Digest};
use only1mcp_domain::row::{RowKey, Table};
use only1mcp_storage::{Engine, Rows, SegmentName, Segments, StorageError, read_segment, segment_exists};
use tokio::sync::{Notify, watch};

use super::unstored::Unstored;
use crate::received_snapshot::VerifiedSnapshot;
use crate::store::install_rows;
use crate::store::rows::{self, LoadError};
use crate::types::SnapshotMeta;

/// Rows deleted at a time once a segment holds them.
const ROWS_PER_DELETE: usize = 256;

/// Why events could not be read.
#[derive(Debug, Clone, thiserror::Error)]
pub enum TrailError {
    #[error(transparent)]
    Rows(#[from] LoadError),
    /// Retryable.
    #[error("events {first} to {last} are not on this node yet: they are fetched from another member")]
    Lacking { first: AuditIndex, last: AuditIndex },
    /// Retryable, where another member has the events.
    #[error("the segment of events {first} to {last} is damaged on this node, and fetched again: {detail}")]
    Damaged { first: AuditIndex, last: AuditIndex, detail: String },
}

impl TrailError {
    /// A stable code for logs and callers.
    pub fn code(&self) -> &'static str {
        match self {
            Self::Rows(_) => "AUDIT_UNREADABLE",
            Self::Lacking { .. } => "AUDIT_SEGMENT_LACKING",
            Self::Damaged { .. } => "AUDIT_SEGMENT_DAMAGED",
        }
    }
}

impl From<TrailError> for AuditReadError {
    fn from(error: TrailError) -> Self {
        match &error {
            TrailError::Rows(_) => Self::Unreadable(error.to_string()),
            TrailError::Lacking { .. } | TrailError::Damaged { .. } => {
                Self::Fetching { code: error.code(), detail: error.to_string() }
            }
        }
    }
}

impl From<StorageError> for TrailError {
    fn from(error: StorageError) -> Self {
        Self::Rows(error.into())
    }
}

/// A segment, and the chain's hash before it.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct ChainedSegment {
    pub name: SegmentName,
    pub before: Digest,
}

pub struct Trail {
    engine: Arc<dyn Engine>,
    files: Arc<dyn Segments>,
    segment_events: usize,
    manifest: RwLock<Manifest>,
    /// Set while a snapshot replaces all rows. Nothing can be read meanwhile.
    installing: AtomicBool,
    /// Counts changes of the set of missing segments.
    lacking: watch::Sender<u64>,
    dropped: AtomicU64,
    pub(super) unstored: Mutex<Unstored>,
    /// Held while the state's rows or the names of segments are written. Locked before `manifest`.
    pub(super) storing: Mutex<()>,
    /// Notified when there is a segment to close or rows to store.
    pub(super) due: Arc<Notify>,
    /// The last event.
    pub(super) head: watch::Sender<AuditIndex>,
    /// Why the row store no longer accepts writes.
    pub(super) failed: OnceLock<StorageError>,
}

struct Manifest {
    names: Vec<SegmentName>,
    /// Positions in `names` of the segments that are not on this node.
    lacking: BTreeSet<usize>,
    /// Whether all rows whose events are in segments were deleted.
    rows_deleted: bool,
}

impl Manifest {
    fn of(files: &dyn Segments, names: Vec<SegmentName>) -> Self {
        let here = |name: &SegmentName| segment_exists(files, name);
        let lacking = names.iter().enumerate().filter(|(_, name)| !here(name)).map(|(place, _)| place);
        Self { lacking: lacking.collect(), names, rows_deleted: false }
    }

    fn closed(&self) -> ChainHead {
        self.names.last().map(SegmentName::head).unwrap_or_default()
    }

    fn position_of(&self, index: AuditIndex) -> Option<usize> {
        let place = self.names.partition_point(|name| name.last < index);
        self.names.get(place).filter(|name| name.holds(index)).map(|_| place)
    }

    fn at(&self, place: usize) -> Option<ChainedSegment> {
        let name = *self.names.get(place)?;
        let before = place.checked_sub(1).and_then(|place| self.names.get(place));
        Some(ChainedSegment { name, before: before.map(|name| name.hash).unwrap_or_default() })
    }
}

impl Trail {
    /// `names`: the closed segments according to the rows of `engine`.
    pub fn new(
        engine: Arc<dyn Engine>,
        files: Arc<dyn Segments>,
        segment_events: usize,
        names: Vec<SegmentName>,
    ) -> Self {
        let manifest = RwLock::new(Manifest::of(&*files, names));
        let (installing, lacking) = (AtomicBool::new(false), watch::Sender::new(0));
        let dropped = AtomicU64::new(0);
        Self {
            engine,
            files,
            segment_events,
            manifest,
            installing,
            lacking,
            dropped,
            unstored: Mutex::default(),
            storing: Mutex::default(),
            due: Arc::default(),
            head: watch::Sender::default(),
            failed: OnceLock::new(),
        }
    }

    pub fn engine(&self) -> &dyn Engine {
        &*self.engine
    }

    pub fn files(&self) -> &dyn Segments {
        &*self.files
    }

    pub fn shared_files(&self) -> Arc<dyn Segments> {
        Arc::clone(&self.files)
    }

    pub fn segment_events(&self) -> usize {
        self.segment_events
    }

    fn read(&self) -> RwLockReadGuard<'_, Manifest> {
        self.manifest.read().unwrap_or_else(PoisonError::into_inner)
    }

    fn write(&self) -> RwLockWriteGuard<'_, Manifest> {
        self.manifest.write().unwrap_or_else(PoisonError::into_inner)
    }

    /// Returns the chain's head at the end of the last segment.
    pub fn closed(&self) -> ChainHead {
        self.read().closed()
    }

    /// Returns the number of segments that end at or before `head`.
    pub fn sealed_until(&self, head: AuditIndex) -> usize {
        self.read().names.partition_point(|name| name.last <= head)
    }

    /// Returns at most `limit` names, from position `place` on.
    pub fn names(&self, place: usize, limit: usize) -> Vec<SegmentName> {
        self.read().names.iter().skip(place).take(limit).copied().collect()
    }

    /// Returns the segment that holds the event `index`.
    pub fn name_at(&self, index: AuditIndex) -> Option<SegmentName> {
        let manifest = self.read();
        manifest.position_of(index).and_then(|place| manifest.names.get(place).copied())
    }

    /// Returns the number of segments, and how many of them are not on this node.
    pub fn counts(&self) -> (usize, usize) {
        let manifest = self.read();
        (manifest.names.len(), manifest.lacking.len())
    }

    pub fn is_whole(&self) -> bool {
        self.read().lacking.is_empty()
    }

    /// Returns the first segment that is not on this node, starting with the one that holds `from`.
    pub fn next_lacking(&self, from: AuditIndex) -> Option<ChainedSegment> {
        let manifest = self.read();
        let start = manifest.names.partition_point(|name| name.last < from);
        let place = *manifest.lacking.range(start..).next()?;
        manifest.at(place)
    }

    /// Watches a counter that changes whenever the set of missing segments may have changed.
    pub fn watch_lacking(&self) -> watch::Receiver<u64> {
        self.lacking.subscribe()
    }

    /// Returns the segment that begins with `first`, whether it is on this node or not.
    pub fn segment_from(&self, first: AuditIndex) -> Option<ChainedSegment> {
        let manifest = self.read();
        manifest
            .position_of(first)
            .and_then(|place| manifest.at(place))
            .filter(|found| found.name.first == first)
    }

    /// Returns the first segment that begins at or after `index`, whether it is on this node or not.
    pub fn next_segment(&self, index: AuditIndex) -> Option<ChainedSegment> {
        let manifest = self.read();
        manifest.at(manifest.names.partition_point(|name| name.first < index))
    }

    /// Replaces `old` by `new`, which holds the same events without some payloads. If `new` is not on this node, it
    /// counts as missing. Does nothing if `old` is no longer in the list.
    pub fn replace(&self, old: &SegmentName, new: SegmentName) -> Result<(), StorageError> {
        let storing = self.storing();
        let place = self.read().position_of(old.first);
        let Some(place) = place.filter(|_| self.is_current(old)) else { return Ok(()) };
        // The record of the drop is stored with it.
        self.store_with(&storing, None, Some(&new), || ())?;
        let mut manifest = self.write();
        if let Some(name) = manifest.names.get_mut(place) {
            *name = new;
        }
        if segment_exists(&*self.files, &new) {
            manifest.lacking.remove(&place);
        } else {
            manifest.lacking.insert(place);
        }
        drop(manifest);
        self.lacking.send_modify(|count| *count = count.wrapping_add(1));
        Ok(())
    }

    /// Returns whether `name` is still the current name of its segment. It changes when payloads are dropped.
    pub fn is_current(&self, name: &SegmentName) -> bool {
        self.segment_from(name.first).is_some_and(|found| found.name == *name)
    }

    pub fn count_dropped(&self, payloads: u32) {
        self.dropped.fetch_add(payloads.into(), Ordering::Relaxed);
    }

    /// The number of payloads dropped from segments here since the node started.
    pub fn dropped(&self) -> u64 {
        self.dropped.load(Ordering::Relaxed)
    }

    /// Returns the segment that begins with `first`, if it is on this node.
    pub fn local_segment(&self, first: AuditIndex) -> Option<ChainedSegment> {
        let manifest = self.read();
        let place = manifest.position_of(first).filter(|place| !manifest.lacking.contains(place))?;
        manifest.at(place).filter(|found| found.name.first == first)
    }

    /// Records that the segment is on this node, checked and synced.
    pub fn mark_present(&self, name: &SegmentName) {
        let mut manifest = self.write();
        if let Some(place) = manifest.position_of(name.first)
            && manifest.names.get(place) == Some(name)
        {
            manifest.lacking.remove(&place);
        }
        drop(manifest);
        self.lacking.send_modify(|count| *count = count.wrapping_add(1));
    }

    /// Records that this node's copy is damaged, so that the segment is fetched again. The file stays until another
    /// takes its place.
    pub fn mark_damaged(&self, name: &SegmentName, detail: &str) {
        let mut manifest = self.write();
        let place = manifest.position_of(name.first).filter(|place| manifest.names.get(*place) == Some(name));
        let already_lacking = place.is_none_or(|place| !manifest.lacking.insert(place));
        drop(manifest);
        if !already_lacking {
            tracing::error!(
                code = "AUDIT_SEGMENT_DAMAGED",
                segment = %name.address,
                first = name.first.0,
                last = name.last.0,
                detail,
                "a segment of the audit trail is damaged: it is fetched again from another member"
            );
            self.lacking.send_modify(|count| *count = count.wrapping_add(1));
        }
    }

    /// Returns contiguous events from `from` on: `limit` of them, or all there are.
    /// Errors: `TrailError`. An error is never hidden by returning fewer events.
    pub fn events(&self, from: AuditIndex, limit: usize) -> Result<Vec<ChainedEvent>, TrailError> {
        let mut out: Vec<ChainedEvent> = Vec::new();
        while out.len() < limit {
            let next = out.last().map_or(from.0.max(1), |event| event.index.0.saturating_add(1));
            let read = self.read_events(AuditIndex(next), limit.saturating_sub(out.len()))?;
            if read.is_empty() {
                break;
            }
            out.extend(read);
        }
        Ok(out)
    }

    fn read_events(&self, from: AuditIndex, limit: usize) -> Result<Vec<ChainedEvent>, TrailError> {
        if self.installing.load(Ordering::Acquire) {
            return Err(TrailError::Lacking { first: from, last: from });
        }
        // The lock is held while rows are read, so that none is deleted meanwhile.
        let manifest = self.read();
        let Some(place) = manifest.position_of(from) else {
            let last = AuditIndex(from.0.saturating_add(u64::try_from(limit).unwrap_or(u64::MAX)));
            let (unstored, first_unstored) = {
                let unstored = self.unstored();
                (unstored.events(from, last), unstored.first_event())
            };
            if let Some(events) = unstored {
                let events = events.iter().flat_map(|events| events.iter());
                return Ok(events.filter(|event| event.index >= from).take(limit).cloned().collect());
            }
            // Later rows may be those after a segment that is being added.
            let stored =
                first_unstored.and_then(|first| usize::try_from(first.0.saturating_sub(from.0)).ok());
            let limit = stored.map_or(limit, |stored| stored.min(limit));
            let events = rows::audit_events(&*self.engine, from, limit)?;
            let first = events.first().map_or(from, |event| event.index);
            let gapless = events.iter().zip(first.0..).all(|(event, index)| event.index.0 == index);
            if first != from || !gapless {
                let problem = format!("audit events after {} are missing", from.0.saturating_sub(1));
                return Err(LoadError::State { problem }.into());
            }
            return Ok(events);
        };
        let Some(ChainedSegment { name, .. }) = manifest.at(place) else { return Ok(Vec::new()) };
        if manifest.lacking.contains(&place) {
            return Err(TrailError::Lacking { first: name.first, last: name.last });
        }
        let read = read_segment(&*self.files, &name, from, limit);
        drop(manifest);
        read.map_err(|error| match error {
            StorageError::Closed => TrailError::from(StorageError::Closed),
            error => {
                let detail = error.to_string();
                self.mark_damaged(&name, &detail);
                TrailError::Damaged { first: name.first, last: name.last, detail }
            }
        })
    }

    /// Replaces all rows and names with those of a verified snapshot, durably. Its segments that are not on this node
    /// count as missing.
    pub fn install(&self, meta: &SnapshotMeta, verified: &VerifiedSnapshot) -> Result<(), StorageError> {
        let _storing = self.storing();
        self.installing.store(true, Ordering::Release);
        let mut manifest = self.write();
        let result = install_rows(&*self.engine, meta, verified);
        if result.is_ok() {
            *manifest =
                Manifest { rows_deleted: true, ..Manifest::of(&*self.files, verified.segments.clone()) };
        }
        drop(manifest);
        if result.is_ok() {
            self.begin_at(meta, verified.state.chain.index);
        }
        self.installing.store(false, Ordering::Release);
        self.lacking.send_modify(|count| *count = count.wrapping_add(1));
        result
    }

    /// Adds a segment, which must be checked and synced. From then on its events are read from it and not from rows.
    /// Does nothing if the list has changed meanwhile.
    // INVARIANT: P6 (rows go only after this is durable)
    pub fn add_segment(&self, after: ChainHead, name: SegmentName) -> Result<(), StorageError> {
        let storing = self.storing();
        if self.closed() != after {
            return Ok(());
        }
        self.store_with(&storing, Some(name.last), Some(&name), || {
            let mut manifest = self.write();
            manifest.names.push(name);
            manifest.rows_deleted = false;
        })
    }

    /// Deletes some of the rows whose events are in segments. Returns true when none is left.
    pub fn delete_closed_rows(&self) -> Result<bool, StorageError> {
        if self.read().rows_deleted {
            return Ok(true);
        }
        let _storing = self.storing();
        let end = RowKey::audit(AuditIndex(self.closed().index.0.saturating_add(1))).0;
        let found = self.engine.scan(&[Table::Audit.number()], &end, ROWS_PER_DELETE)?;
        if found.is_empty() {
            self.write().rows_deleted = true;
            return Ok(true);
        }
        let rows: Rows = found.into_iter().map(|(key, _)| (key, None)).collect();
        self.engine.write(rows, false)?;
        Ok(false)
    }
}
