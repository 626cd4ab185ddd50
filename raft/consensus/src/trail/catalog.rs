//! The list of closed segments in memory, and where each of their files is.

use std::collections::{BTreeSet, VecDeque};

use only1mcp_domain::audit::ChainHead;
use only1mcp_domain::ids::{AuditIndex, Digest};
use only1mcp_domain::time::TimestampMs;
use only1mcp_storage::{FileKind, SegmentEntry, SegmentName, Segments, StoredFile};

/// The number of newest segments whose files are opened at startup. For older ones the directory listing suffices, so
/// that startup does not slow down with history. Damage in those is found when they are read or scrubbed.
const OPENED_AT_START: usize = 64;

/// A segment, and the chain's hash before it.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct ChainedSegment {
    pub name: SegmentName,
    pub before: Digest,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Location {
    /// On this node's disk.
    Local,
    /// Missing or damaged here, and to be fetched.
    Lacking,
    /// In the archive only.
    Archived,
    /// In the archive, with a temporary copy on this node's disk.
    Cached,
}

impl Location {
    pub fn is_readable(self) -> bool {
        matches!(self, Self::Local | Self::Cached)
    }
}

pub(super) struct Catalog {
    entries: Vec<SegmentEntry>,
    /// The files that are to be fetched, by position in `entries`.
    pub lacking: BTreeSet<(usize, FileKind)>,
    /// Address and size of the cached files, oldest first.
    pub cached: VecDeque<(Digest, u64)>,
    /// Whether all rows whose events are in segments were deleted.
    pub event_rows_deleted: bool,
    /// Whether all rows whose cost records are in cost files were deleted.
    pub cost_rows_deleted: bool,
}

impl Catalog {
    pub fn of(files: &dyn Segments, entries: Vec<SegmentEntry>) -> Self {
        // If the listing fails, every file counts as lacking, and is checked individually before it is fetched.
        let listed = files.addresses().unwrap_or_default();
        let mut catalog = Self {
            entries,
            lacking: BTreeSet::new(),
            cached: VecDeque::new(),
            event_rows_deleted: false,
            cost_rows_deleted: false,
        };
        let recent = catalog.entries.len().saturating_sub(OPENED_AT_START);
        for (place, kind) in
            (0..catalog.entries.len()).flat_map(|place| FileKind::ALL.map(|kind| (place, kind)))
        {
            let Some(file) = catalog.file(place, kind) else { continue };
            let is_listed = listed.binary_search(&file.address).is_ok();
            if file.archived && is_listed {
                catalog.cached.push_back((file.address, file.bytes));
            } else if !file.archived && (!is_listed || (place >= recent && !file.exists(files))) {
                catalog.lacking.insert((place, kind));
            }
        }
        catalog
    }

    pub fn entries(&self) -> &[SegmentEntry] {
        &self.entries
    }

    pub fn closed(&self) -> ChainHead {
        self.entries.last().map(|entry| entry.name.head()).unwrap_or_default()
    }

    /// Returns the number of segments whose cost records have moved out of the rows.
    pub fn with_costs(&self) -> usize {
        self.entries.partition_point(|entry| entry.costs.is_some())
    }

    /// Returns the last event whose cost records have moved, and the time of the last such record.
    pub fn costs_moved_until(&self) -> (AuditIndex, TimestampMs) {
        let last = self.with_costs().checked_sub(1).and_then(|place| self.entries.get(place));
        last.and_then(|entry| Some((entry.name.last, entry.costs?.newest))).unwrap_or_default()
    }

    pub fn position_of(&self, index: AuditIndex) -> Option<usize> {
        let place = self.entries.partition_point(|entry| entry.name.last < index);
        self.entries.get(place).filter(|entry| entry.name.holds(index)).map(|_| place)
    }

    pub fn segment(&self, place: usize) -> Option<ChainedSegment> {
        let name = self.entries.get(place)?.name;
        let before = place.checked_sub(1).and_then(|place| self.entries.get(place));
        Some(ChainedSegment { name, before: before.map(|entry| entry.name.hash).unwrap_or_default() })
    }

    pub fn file(&self, place: usize, kind: FileKind) -> Option<StoredFile> {
        self.entries.get(place)?.file(kind, self.segment(place)?.before)
    }

    /// Finds a current file of the segment that begins with `first`.
    pub fn find(&self, first: AuditIndex, address: &Digest) -> Option<(usize, StoredFile)> {
        let place = self.position_of(first)?;
        let mut files = FileKind::ALL.into_iter().filter_map(|kind| self.file(place, kind));
        files.find(|file| (file.first, &file.address) == (first, address)).map(|file| (place, file))
    }

    pub fn location(&self, place: usize, file: &StoredFile) -> Location {
        match file.archived {
            true if self.cached.iter().any(|(address, _)| *address == file.address) => Location::Cached,
            true => Location::Archived,
            false if self.lacking.contains(&(place, file.kind)) => Location::Lacking,
            false => Location::Local,
        }
    }

    /// Adds the next segment, whose files are on this node.
    pub fn push(&mut self, entry: SegmentEntry) {
        self.event_rows_deleted = false;
        self.cost_rows_deleted = false;
        self.entries.push(entry);
    }

    /// Replaces an entry. A new file that is not in `files` counts as lacking; a newly archived one as cached.
    pub fn replace(&mut self, place: usize, entry: SegmentEntry, files: &dyn Segments) {
        let before = FileKind::ALL.map(|kind| (kind, self.file(place, kind)));
        let Some(slot) = self.entries.get_mut(place) else { return };
        self.cost_rows_deleted &= slot.costs.is_some() == entry.costs.is_some();
        *slot = entry;
        for (kind, old) in before {
            let new = self.file(place, kind);
            if new == old {
                continue;
            }
            self.lacking.remove(&(place, kind));
            self.cached.retain(|(address, _)| old.is_none_or(|old| old.address != *address));
            match new {
                Some(file) if file.archived => self.cached.push_back((file.address, file.bytes)),
                Some(file) if !file.exists(files) => drop(self.lacking.insert((place, kind))),
                Some(_) | None => {}
            }
        }
    }
}
