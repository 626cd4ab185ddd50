//! Reads the indexes of closed segments on demand, through a bounded cache.
//!
//! An index is derived data of this node: a blob named after its segment's address. One that is missing or unusable
//! rules nothing out, and is queued for `index_builder.rs`.

use std::collections::{BTreeSet, VecDeque};
use std::sync::Arc;

use only1mcp_domain::State;
use only1mcp_domain::ids::{AuditIndex, Digest};
use only1mcp_index::{FormatError, Indexes, Probe, Segment, SegmentIndex, Span, Step};
use only1mcp_storage::blob::{BlobKind, read_blob};
use only1mcp_storage::{SegmentCopy, SegmentName, Segments, StorageError};
use parking_lot::{Mutex, MutexGuard};

use super::manifest::Trail;
use crate::handle::Handle;

/// The stored size of the indexes in the cache. A query needs only those of its binary search more than once.
const CACHED_BYTES_MAX: usize = 8 << 20;
const CACHED_INDEXES_MAX: usize = 256;

#[derive(Debug, thiserror::Error)]
pub(super) enum IndexError {
    #[error("the index does not exist")]
    Missing,
    #[error(transparent)]
    Storage(#[from] StorageError),
    #[error(transparent)]
    Format(#[from] FormatError),
}

/// What readers and the builder share.
#[derive(Default)]
pub(crate) struct IndexState {
    cache: Mutex<Cache>,
    backlog: Mutex<Backlog>,
}

#[derive(Default)]
pub(super) struct Backlog {
    /// The number of segments, from the first on, that the builder has looked at.
    pub seen: usize,
    /// The first events of segments whose index may have to be built.
    pub queued: BTreeSet<AuditIndex>,
    /// Counts the additions to `queued`.
    pub reports: u64,
    /// The segments for which the archive had no usable index. It is asked again only for a reader.
    pub not_archived: BTreeSet<Digest>,
}

/// The least recently used come first.
#[derive(Default)]
pub(super) struct Cache(VecDeque<Cached>);

struct Cached {
    segment: Digest,
    bytes: usize,
    index: Arc<SegmentIndex>,
}

impl Cache {
    fn get(&mut self, segment: &Digest) -> Option<Arc<SegmentIndex>> {
        let position = self.0.iter().rposition(|cached| cached.segment == *segment)?;
        let cached = self.0.remove(position)?;
        let index = Arc::clone(&cached.index);
        self.0.push_back(cached);
        Some(index)
    }

    fn insert(&mut self, cached: Cached) {
        self.0.push_back(cached);
        let mut bytes: usize = self.0.iter().map(|cached| cached.bytes).sum();
        while bytes > CACHED_BYTES_MAX || self.0.len() > CACHED_INDEXES_MAX {
            let Some(oldest) = self.0.pop_front() else { return };
            bytes -= oldest.bytes;
        }
    }

    pub(super) fn clear(&mut self) {
        self.0.clear();
    }
}

pub(super) fn index_address(name: &SegmentName) -> Digest {
    BlobKind::Index.address_for(&name.address)
}

pub(super) fn span_of(name: &SegmentName) -> Span {
    Span { from: name.first.0, to: name.last.0 }
}

/// Reads an index from the disk. Returns it with its stored size.
pub(super) fn read_index(
    files: &dyn Segments,
    address: &Digest,
) -> Result<(SegmentIndex, usize), IndexError> {
    let payload = read_blob(files, address, SegmentCopy::Whole)?.ok_or(IndexError::Missing)?;
    let bytes = payload.len();
    Ok((SegmentIndex::decode(payload)?, bytes))
}

/// Reads the index of a segment from the disk. Returns it with its stored size.
pub(super) fn read_index_of(
    files: &dyn Segments,
    name: &SegmentName,
) -> Result<(SegmentIndex, usize), IndexError> {
    let (index, bytes) = read_index(files, &index_address(name))?;
    if index.span() == span_of(name) { Ok((index, bytes)) } else { Err(FormatError::Malformed.into()) }
}

impl IndexState {
    pub(super) fn cache(&self) -> MutexGuard<'_, Cache> {
        self.cache.lock()
    }

    pub(super) fn backlog(&self) -> MutexGuard<'_, Backlog> {
        self.backlog.lock()
    }

    /// Has the builder check the index of a segment, unless it is already going to.
    pub(super) fn enqueue(&self, name: &SegmentName) {
        let mut backlog = self.backlog();
        if backlog.queued.insert(name.first) {
            backlog.reports += 1;
        }
    }

    fn load(&self, trail: &Trail, name: &SegmentName) -> Option<Arc<SegmentIndex>> {
        if let Some(index) = self.cache().get(&name.address) {
            return Some(index);
        }
        match read_index_of(trail.files(), name) {
            Ok((index, bytes)) => {
                let index = Arc::new(index);
                self.cache().insert(Cached { segment: name.address, bytes, index: Arc::clone(&index) });
                Some(index)
            }
            Err(_) => {
                self.enqueue(name);
                None
            }
        }
    }
}

struct TrailIndexes<'a> {
    trail: &'a Trail,
    state: &'a State,
    indexes: &'a IndexState,
}

impl Indexes for TrailIndexes<'_> {
    fn closed(&self) -> u64 {
        self.trail.closed().index.0
    }

    fn segment(&self, index: u64) -> Option<Segment> {
        let name = self.trail.name_at(AuditIndex(index))?;
        // Readers treat payloads as dropped before the segment is rewritten. Until then its index has no record of that.
        let last_drop = self.state.drops_of(name.first).next_back();
        let is_current = last_drop.is_none_or(|dropped| dropped.drop.address == name.address);
        let index = if is_current { self.indexes.load(self.trail, &name) } else { None };
        // An index has the recorded times, so it cannot rule out events whose times a rewind has corrected.
        let index = index.filter(|index| {
            let newest_ms = index.times_ms().map_or(0, |(_, newest_ms)| newest_ms);
            let mut later = self.state.clock.rewinds.0.iter().filter(|rewind| rewind.index > name.first);
            later.all(|rewind| rewind.index > name.last && rewind.to.0 >= newest_ms)
        });
        Some(Segment { span: span_of(&name), index })
    }
}

impl Handle {
    /// Skips the audit events at the start of `left` that cannot match `probe`. It reads a bounded number of indexes
    /// from the local disk, and no segment.
    pub fn audit_seek(&self, probe: &Probe, left: Span, reverse: bool) -> Step {
        let indexes = TrailIndexes { trail: &self.trail(), state: &self.state(), indexes: &self.indexes() };
        only1mcp_index::seek(&indexes, probe, left, reverse)
    }

    /// Returns the number of segments whose index this node still has to check or build.
    pub fn audit_segments_unindexed(&self) -> usize {
        let (segments, indexes) = (self.audit_segments().0, self.indexes());
        let backlog = indexes.backlog();
        backlog.queued.len() + segments.saturating_sub(backlog.seen)
    }
}

#[cfg(test)]
mod tests {
    use only1mcp_index::IndexBuilder;

    use super::*;

    fn address(number: usize) -> Digest {
        let mut address = [0; 32];
        address[..8].copy_from_slice(&(number as u64).to_be_bytes());
        Digest(address)
    }

    fn insert(cache: &mut Cache, number: usize, bytes: usize) {
        let index = Arc::new(IndexBuilder::new(Span { from: 1, to: 1 }).finish());
        cache.insert(Cached { segment: address(number), bytes, index });
    }

    #[test]
    fn cached_bytes_max() {
        let mut cache = Cache::default();
        insert(&mut cache, 0, 1);
        insert(&mut cache, 1, CACHED_BYTES_MAX - 1);
        assert!(cache.get(&address(0)).is_some());
        insert(&mut cache, 2, 1);
        assert_eq!([0, 1, 2].map(|number| cache.get(&address(number)).is_some()), [true, false, true]);
    }

    #[test]
    fn cached_indexes_max() {
        let mut cache = Cache::default();
        (0..CACHED_INDEXES_MAX).for_each(|number| insert(&mut cache, number, 1));
        assert!(cache.get(&address(0)).is_some());
        insert(&mut cache, CACHED_INDEXES_MAX, 1);
        assert_eq!([0, 1, 2].map(|number| cache.get(&address(number)).is_some()), [true, false, true]);
    }
}
