//! [`Trail`]: the segments of this node, and the changes to their list. Each change is durable before it is visible.

use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, OnceLock};

use only1mcp_domain::audit::ChainHead;
use only1mcp_domain::ids::{AuditIndex, Digest};
use only1mcp_domain::time::TimestampMs;
use only1mcp_storage::{
    Engine, FileKind, RetiredFile, SegmentEntry, SegmentName, Segments, StorageError, StoredFile,
};
use parking_lot::{Mutex, RwLock, RwLockReadGuard, RwLockWriteGuard};
use tokio::sync::{Notify, watch};

use super::archive::{ArchiveOptions, ArchiveState};
use super::catalog::{Catalog, ChainedSegment, Location};
use super::costs::CostState;
use super::unstored::Unstored;
use crate::received_snapshot::VerifiedSnapshot;
use crate::store::install_rows;
use crate::types::SnapshotMeta;

pub struct Trail {
    engine: Arc<dyn Engine>,
    files: Arc<dyn Segments>,
    segment_events: usize,
    catalog: RwLock<Catalog>,
    /// Set while a snapshot replaces all rows. Nothing can be read meanwhile.
    pub(super) installing: AtomicBool,
    /// Counts changes of the set of missing files.
    lacking: watch::Sender<u64>,
    dropped: AtomicU64,
    pub(super) archive: ArchiveState,
    pub(super) costs: CostState,
    pub(super) unstored: Mutex<Unstored>,
    /// Held while the state's rows or the entries of segments are written. Locked before `catalog`.
    pub(super) storing: Mutex<()>,
    /// Notified when there is a segment to close or rows to store.
    pub(super) due: Arc<Notify>,
    /// The last event.
    pub(super) head: watch::Sender<AuditIndex>,
    /// The encoded index of the segment that was closed last, until the index builder stores it.
    pub(super) unstored_index: Mutex<Option<(SegmentName, Vec<u8>)>>,
    /// Why the row store no longer accepts writes.
    pub(super) failed: OnceLock<StorageError>,
}

impl Trail {
    /// `entries`: the closed segments according to the rows of `engine`.
    pub fn new(
        engine: Arc<dyn Engine>,
        files: Arc<dyn Segments>,
        segment_events: usize,
        entries: Vec<SegmentEntry>,
    ) -> Self {
        Self {
            catalog: RwLock::new(Catalog::of(&*files, entries)),
            engine,
            files,
            segment_events,
            installing: AtomicBool::new(false),
            lacking: watch::Sender::new(0),
            dropped: AtomicU64::new(0),
            archive: ArchiveState::default(),
            costs: CostState::default(),
            unstored: Mutex::default(),
            storing: Mutex::default(),
            due: Arc::default(),
            head: watch::Sender::default(),
            unstored_index: Mutex::default(),
            failed: OnceLock::new(),
        }
    }

    pub fn with_archive(mut self, options: Option<ArchiveOptions>) -> Self {
        self.archive.options = options;
        self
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

    pub(super) fn read(&self) -> RwLockReadGuard<'_, Catalog> {
        self.catalog.read()
    }

    pub(super) fn write(&self) -> RwLockWriteGuard<'_, Catalog> {
        self.catalog.write()
    }

    /// Returns the chain's head at the end of the last segment.
    pub fn closed(&self) -> ChainHead {
        self.read().closed()
    }

    /// Returns the number of segments that end at or before `head`.
    pub fn closed_until(&self, head: AuditIndex) -> usize {
        self.read().entries().partition_point(|entry| entry.name.last <= head)
    }

    /// Returns at most `limit` names, from position `place` on.
    pub fn names(&self, place: usize, limit: usize) -> Vec<SegmentName> {
        self.read().entries().iter().skip(place).take(limit).map(|entry| entry.name).collect()
    }

    /// Returns at most `limit` entries, from position `place` on.
    pub fn entries(&self, place: usize, limit: usize) -> Vec<SegmentEntry> {
        self.read().entries().iter().skip(place).take(limit).cloned().collect()
    }

    /// Returns the segment that holds the event `index`.
    pub fn name_at(&self, index: AuditIndex) -> Option<SegmentName> {
        let catalog = self.read();
        Some(catalog.segment(catalog.position_of(index)?)?.name)
    }

    /// Returns the number of segments, and how many of them have a file that is still to be fetched.
    pub fn counts(&self) -> (usize, usize) {
        let catalog = self.read();
        let mut lacking: Vec<usize> = catalog.lacking.iter().map(|(place, _)| *place).collect();
        lacking.dedup();
        (catalog.entries().len(), lacking.len())
    }

    pub fn is_whole(&self) -> bool {
        self.read().lacking.is_empty()
    }

    /// Returns the first file to be fetched that comes after `after`.
    pub fn next_lacking(&self, after: Option<&StoredFile>) -> Option<StoredFile> {
        let catalog = self.read();
        let after = after.and_then(|file| Some((catalog.position_of(file.first)?, file.kind)));
        let mut lacking = catalog.lacking.range(after.unwrap_or((0, FileKind::Events))..);
        let (place, kind) = *lacking.find(|found| Some(**found) != after)?;
        catalog.file(place, kind)
    }

    /// Watches a counter that changes whenever the set of missing files may have changed.
    pub fn watch_lacking(&self) -> watch::Receiver<u64> {
        self.lacking.subscribe()
    }

    pub(super) fn notify_lacking(&self) {
        self.lacking.send_modify(|count| *count = count.wrapping_add(1));
    }

    /// Returns the segment that begins with `first`, whether it is on this node or not.
    pub fn segment_from(&self, first: AuditIndex) -> Option<ChainedSegment> {
        let catalog = self.read();
        catalog.segment(catalog.position_of(first)?).filter(|found| found.name.first == first)
    }

    /// Returns the first segment that begins at or after `index`, whether it is on this node or not.
    pub fn next_segment(&self, index: AuditIndex) -> Option<ChainedSegment> {
        let catalog = self.read();
        catalog.segment(catalog.entries().partition_point(|entry| entry.name.first < index))
    }

    /// Returns the segment that begins with `first`, if its events can be read from this node's disk.
    pub fn local_segment(&self, first: AuditIndex) -> Option<ChainedSegment> {
        let segment = self.segment_from(first)?;
        self.locate(first, &segment.name.address)?.1.is_readable().then_some(segment)
    }

    /// Finds a file of the segment that begins with `first`; `None` if there is none, or retention has replaced it.
    pub fn locate(&self, first: AuditIndex, address: &Digest) -> Option<(StoredFile, Location)> {
        let catalog = self.read();
        catalog.find(first, address).map(|(place, file)| (file, catalog.location(place, &file)))
    }

    /// Returns a file of the segment at position `place`.
    pub fn file_at(&self, place: usize, kind: FileKind) -> Option<(StoredFile, Location)> {
        let catalog = self.read();
        catalog.file(place, kind).map(|file| (file, catalog.location(place, &file)))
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

    /// Records that a file is on this node, checked and synced.
    pub fn mark_present(&self, first: AuditIndex, address: &Digest) {
        let mut catalog = self.write();
        let Some((place, file)) = catalog.find(first, address) else { return };
        if catalog.location(place, &file) == Location::Archived {
            return catalog.cached.push_back((file.address, file.bytes));
        }
        catalog.lacking.remove(&(place, file.kind));
        drop(catalog);
        self.notify_lacking();
    }

    /// Records that this node's copy of a file is damaged, so that it is fetched again. It stays until another takes its
    /// place. Returns false if the file was not expected here, for example because it was archived meanwhile.
    pub fn mark_damaged(&self, first: AuditIndex, address: &Digest, detail: &str) -> bool {
        let mut catalog = self.write();
        let Some((place, file)) = catalog.find(first, address) else { return false };
        catalog.cached.retain(|(cached, _)| cached != address);
        if file.archived || !catalog.lacking.insert((place, file.kind)) {
            return false;
        }
        drop(catalog);
        tracing::error!(
            code = "AUDIT_SEGMENT_DAMAGED",
            segment = %address,
            first = file.first.0,
            last = file.last.0,
            detail,
            "a segment of the audit trail is damaged: it is fetched again from another member. If none has it, \
             use `only1mcp cluster import-segments`"
        );
        self.notify_lacking();
        true
    }

    /// Changes the entry of the segment that begins with `first`, if `change` returns true. The state's rows are stored
    /// with it, up to the event `upto` (`None`: all).
    pub(super) fn update(
        &self,
        first: AuditIndex,
        upto: Option<AuditIndex>,
        change: impl FnOnce(&mut SegmentEntry) -> bool,
    ) -> Result<(), StorageError> {
        let storing = self.storing();
        let Some(place) = self.read().position_of(first) else { return Ok(()) };
        let Some(mut entry) = self.entries(place, 1).pop() else { return Ok(()) };
        if !change(&mut entry) {
            return Ok(());
        }
        self.store_with(&storing, upto, Some(&entry), || {
            self.write().replace(place, entry.clone(), &*self.files)
        })
    }

    /// Returns the record of a file that retention replaces at `now`, if the archive may hold it.
    pub(super) fn retire(&self, address: Digest, archived: bool, now: TimestampMs) -> Option<RetiredFile> {
        (archived || self.archive.options.is_some()).then_some(RetiredFile { address, since: now })
    }

    /// Replaces `old` by `new`, which holds the same events without some payloads. If `new` is not on this node, it
    /// counts as missing. Does nothing if `old` is no longer in the list.
    pub fn replace(&self, old: &SegmentName, new: SegmentName, now: TimestampMs) -> Result<(), StorageError> {
        // All rows are stored, so that the record of the drop is among them.
        self.update(old.first, None, |entry| {
            let is_current = entry.name == *old;
            entry.retired.extend(self.retire(old.address, entry.archived, now));
            (entry.name, entry.archived) = (new, false);
            is_current
        })?;
        self.notify_lacking();
        Ok(())
    }

    /// Replaces all rows and entries with those of a verified snapshot, durably. Its files that are neither on this
    /// node nor archived count as missing.
    pub fn install(&self, meta: &SnapshotMeta, verified: &VerifiedSnapshot) -> Result<(), StorageError> {
        let _storing = self.storing();
        self.installing.store(true, Ordering::Release);
        let mut catalog = self.write();
        let result = install_rows(&*self.engine, &*self.files, meta, verified).map(|entries| {
            *catalog = Catalog::of(&*self.files, entries);
            catalog.event_rows_deleted = true;
        });
        drop(catalog);
        if result.is_ok() {
            self.begin_at(meta, verified.state.chain.index);
        }
        self.installing.store(false, Ordering::Release);
        self.notify_lacking();
        result
    }

    /// Adds a segment whose files are checked and synced. From then on they are read instead of rows. Does nothing if
    /// the list has changed meanwhile.
    // INVARIANT: P6 (rows go only after this is durable)
    pub fn add_segment(&self, after: ChainHead, mut entry: SegmentEntry) -> Result<(), StorageError> {
        let storing = self.storing();
        if self.closed() != after {
            return Ok(());
        }
        // A snapshot may have brought back cost rows of earlier segments.
        let costs_moved = self.read().costs_moved_until().0 == after.index;
        entry.costs = entry.costs.filter(|_| costs_moved);
        self.store_with(&storing, Some(entry.name.last), Some(&entry), || self.write().push(entry.clone()))
    }
}
