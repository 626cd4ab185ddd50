//! What a node records about one closed segment: its name, its cost file, and which of the two are archived.

use only1mcp_domain::hash::Sha3;
use only1mcp_domain::ids::{AuditIndex, Digest};
use only1mcp_domain::time::TimestampMs;

use crate::blob::{BLOB_OVERHEAD_BYTES, BlobKind, read_blob};
use crate::error::StorageError;
use crate::segment_check::SegmentCheck;
use crate::segment_format::SegmentName;
use crate::segments::{SegmentCopy, Segments, missing_segment};

/// The name of the blob that holds the cost records of one segment's events.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct CostFileName {
    pub address: Digest,
    /// The size of the file; 0 if there is none, because the segment has no cost records or they have expired.
    pub bytes: u64,
    /// The log time of the first record.
    pub oldest: TimestampMs,
    /// The log time of the last record in this or an earlier segment, so it never decreases.
    pub newest: TimestampMs,
    pub archived: bool,
}

impl CostFileName {
    pub fn of(payload: &[u8], oldest: TimestampMs, newest: TimestampMs) -> Self {
        let bytes = u64::try_from(payload.len()).unwrap_or(u64::MAX).saturating_add(BLOB_OVERHEAD_BYTES);
        Self { address: cost_file_address(payload), bytes, oldest, newest, archived: false }
    }

    /// Returns the name that stands for no records. `newest`: that of the segment before.
    pub fn empty(newest: TimestampMs) -> Self {
        Self { oldest: newest, newest, ..Self::default() }
    }
}

fn cost_file_address(payload: &[u8]) -> Digest {
    BlobKind::Costs.address_for(&Sha3::digest(payload))
}

/// An archived file that retention has replaced. Backups may still refer to it, so it is deleted later.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct RetiredFile {
    pub address: Digest,
    /// The log time at which it was replaced.
    pub since: TimestampMs,
}

#[derive(Clone, PartialEq, Eq, Debug)]
pub struct SegmentEntry {
    pub name: SegmentName,
    /// Whether the archive holds a verified copy, so that the node needs none.
    pub archived: bool,
    /// `None` while the segment's cost records are rows. All segments before one with a cost file have one too.
    pub costs: Option<CostFileName>,
    pub retired: Vec<RetiredFile>,
}

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum FileKind {
    Events,
    Costs,
}

impl FileKind {
    pub const ALL: [Self; 2] = [Self::Events, Self::Costs];
}

impl SegmentEntry {
    pub fn new(name: SegmentName) -> Self {
        Self { name, archived: false, costs: None, retired: Vec::new() }
    }

    /// Returns one of the segment's files, if it exists. `before` is the chain's hash before the segment.
    pub fn file(&self, kind: FileKind, before: Digest) -> Option<StoredFile> {
        let (address, bytes, archived) = match kind {
            FileKind::Events => (self.name.address, self.name.bytes, self.archived),
            FileKind::Costs => self.costs.map(|costs| (costs.address, costs.bytes, costs.archived))?,
        };
        let SegmentName { first, last, hash, .. } = self.name;
        (bytes > 0).then_some(StoredFile { kind, first, last, address, bytes, archived, before, hash })
    }

    pub fn set_archived(&mut self, kind: FileKind, archived: bool) {
        match (kind, &mut self.costs) {
            (FileKind::Events, _) => self.archived = archived,
            (FileKind::Costs, Some(costs)) => costs.archived = archived,
            (FileKind::Costs, None) => {}
        }
    }
}

/// Returns the files of `entries`, which begin with the first segment.
pub fn stored_files(entries: &[SegmentEntry]) -> impl Iterator<Item = StoredFile> + '_ {
    let before = std::iter::once(Digest::default()).chain(entries.iter().map(|entry| entry.name.hash));
    entries.iter().zip(before).flat_map(|(entry, before)| {
        FileKind::ALL.into_iter().filter_map(move |kind| entry.file(kind, before))
    })
}

/// A segment's events or its cost records, with everything that is needed to verify a copy.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct StoredFile {
    pub kind: FileKind,
    /// The segment's first and last event.
    pub first: AuditIndex,
    pub last: AuditIndex,
    pub address: Digest,
    pub bytes: u64,
    pub archived: bool,
    before: Digest,
    hash: Digest,
}

impl StoredFile {
    /// Returns the name of the segment, if this file holds its events.
    pub fn segment_name(&self) -> Option<SegmentName> {
        let Self { kind, first, last, address, bytes, hash, .. } = *self;
        (kind == FileKind::Events).then_some(SegmentName { first, last, address, bytes, hash })
    }

    /// Returns a check that runs in steps, if this file holds events. Cost files are checked at once.
    pub fn stepwise_check(&self, copy: SegmentCopy) -> Option<SegmentCheck> {
        self.segment_name().map(|name| SegmentCheck::of(name, self.before, copy))
    }

    /// Whether the whole copy exists with the right size.
    pub fn exists(&self, files: &dyn Segments) -> bool {
        match self.segment_name() {
            Some(name) => crate::segment_exists(files, &name),
            None => files.size(&self.address, SegmentCopy::Whole).is_ok_and(|size| size == Some(self.bytes)),
        }
    }

    /// Checks every byte of a copy.
    /// Errors: `Corrupt`, `Version`, `Io`; `Refused` when the copy does not exist.
    pub fn check(&self, files: &dyn Segments, copy: SegmentCopy) -> Result<(), StorageError> {
        if let Some(check) = self.stepwise_check(copy) {
            return check.run(files).map(|_| ());
        }
        let payload = read_blob(files, &self.address, copy)?.ok_or_else(|| missing_segment(&self.address))?;
        if cost_file_address(&payload) == self.address {
            return Ok(());
        }
        let detail = "its content does not hash to its name".into();
        Err(StorageError::Corrupt { what: format!("cost file {}", self.address), detail })
    }
}
