//! Reads audit events from segments, rows and memory as one chain.

use std::sync::atomic::Ordering;

use only1mcp_domain::State;
use only1mcp_domain::audit::{self, ChainedEvent};
use only1mcp_domain::ids::{AuditIndex, Digest};
use only1mcp_domain::row::{RowKey, Table};
use only1mcp_domain::time::TimestampMs;
use only1mcp_storage::{FileKind, Rows, SegmentName, StorageError, StoredFile, read_segment};

use super::catalog::Location;
use super::error::TrailError;
use super::manifest::Trail;
use crate::handle::Handle;
use crate::store::rows::{self, LoadError};

/// Rows deleted at a time once a segment holds them.
const ROWS_PER_DELETE: usize = 256;

fn next_index(read: &[ChainedEvent], from: AuditIndex) -> AuditIndex {
    AuditIndex(read.last().map_or(from.0.max(1), |event| event.index.0.saturating_add(1)))
}

impl Handle {
    /// Returns events as [`Handle::audit_events`] does, but waits for those that have to be downloaded from the archive.
    pub async fn load_audit_events(
        &self,
        from: AuditIndex,
        limit: usize,
    ) -> Result<Vec<ChainedEvent>, TrailError> {
        let (trail, mut out) = (self.trail(), Vec::new());
        while out.len() < limit {
            let (next, left) = (next_index(&out, from), limit.saturating_sub(out.len()));
            let read = self.with_archive(|| trail.read_events(next, left)).await?;
            if read.is_empty() {
                break;
            }
            out.extend(read);
        }
        Ok(out)
    }
}

impl Trail {
    /// Returns contiguous events from `from` on: `limit` of them, or all there are.
    /// Errors: `TrailError`. An error is never hidden by returning fewer events.
    pub fn events(&self, from: AuditIndex, limit: usize) -> Result<Vec<ChainedEvent>, TrailError> {
        let mut out: Vec<ChainedEvent> = Vec::new();
        while out.len() < limit {
            let read = self.read_events(next_index(&out, from), limit.saturating_sub(out.len()))?;
            if read.is_empty() {
                break;
            }
            out.extend(read);
        }
        Ok(out)
    }

    /// Returns the chain's hash after the event `index`.
    pub(super) fn hash_at(&self, index: AuditIndex) -> Result<Digest, TrailError> {
        self.ensure_not_installing(index)?;
        let recent = self.unstored().hashes.get(index);
        match recent {
            Some(hash) => Ok(hash),
            None => Ok(self.events(index, 1)?.first().map(|event| event.hash).unwrap_or_default()),
        }
    }

    /// Returns the log time of a segment's last event. After a drop, the event may have lost it, but the state has it.
    pub(super) fn newest_time(&self, state: &State, name: &SegmentName) -> Result<TimestampMs, TrailError> {
        if let Some(dropped) = state.drops_of(name.first).next_back() {
            return Ok(state.clock.rewinds.corrected(name.last, dropped.drop.newest));
        }
        let last = self.events(name.last, 1)?;
        let event = last.first().and_then(|event| audit::decode(&event.bytes).ok());
        Ok(event.map(|event| state.clock.rewinds.corrected(name.last, event.log_time)).unwrap_or_default())
    }

    /// Lowers `limit` so that a read at `from` ends with its segment. A read that needs more archived segments than the
    /// cache holds would never succeed.
    pub(super) fn within_segment(&self, from: AuditIndex, limit: usize) -> usize {
        let left = self.name_at(from).map(|name| name.last.0.saturating_sub(from.0).saturating_add(1));
        left.and_then(|left| usize::try_from(left).ok()).map_or(limit, |left| left.min(limit))
    }

    /// Returns events from one source: a segment, the rows or memory.
    fn read_events(&self, from: AuditIndex, limit: usize) -> Result<Vec<ChainedEvent>, TrailError> {
        self.ensure_not_installing(from)?;
        // The lock is held during the read, so that no row or file is deleted meanwhile.
        let catalog = self.read();
        let Some(place) = catalog.position_of(from) else { return self.open_events(from, limit) };
        let Some(file) = catalog.file(place, FileKind::Events) else { return Ok(Vec::new()) };
        let Some(name) = file.segment_name() else { return Ok(Vec::new()) };
        self.ensure_readable(&file, catalog.location(place, &file))?;
        // A read to the end of a segment usually continues with the next one.
        let reaches_end = usize::try_from(name.last.0.saturating_sub(from.0)).is_ok_and(|left| left < limit);
        let next =
            catalog.file(place.saturating_add(1), FileKind::Events).filter(|_| reaches_end && limit > 1);
        if let Some(next) = next.filter(|next| next.archived) {
            self.archive.request(&next);
        }
        let read = read_segment(self.files(), &name, from, limit);
        drop(catalog);
        read.map_err(|error| self.read_failed(&file, error))
    }

    /// Returns events after the last segment.
    fn open_events(&self, from: AuditIndex, limit: usize) -> Result<Vec<ChainedEvent>, TrailError> {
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
        let stored = first_unstored.and_then(|first| usize::try_from(first.0.saturating_sub(from.0)).ok());
        let limit = stored.map_or(limit, |stored| stored.min(limit));
        let events = rows::audit_events(self.engine(), from, limit)?;
        let first = events.first().map_or(from, |event| event.index);
        let gapless = events.iter().zip(first.0..).all(|(event, index)| event.index.0 == index);
        if first != from || !gapless {
            let problem = format!("audit events after {} are missing", from.0.saturating_sub(1));
            return Err(LoadError::State { problem }.into());
        }
        Ok(events)
    }

    pub(super) fn ensure_not_installing(&self, at: AuditIndex) -> Result<(), TrailError> {
        match self.installing.load(Ordering::Acquire) {
            true => Err(TrailError::Lacking { first: at, last: at }),
            false => Ok(()),
        }
    }

    /// Fails unless the file is on this node's disk. Requests the download of an archived one.
    pub(crate) fn ensure_readable(&self, file: &StoredFile, location: Location) -> Result<(), TrailError> {
        let StoredFile { first, last, address, .. } = *file;
        match location {
            Location::Local | Location::Cached => Ok(()),
            Location::Lacking => Err(TrailError::Lacking { first, last }),
            Location::Archived => {
                self.archive.request(file);
                Err(TrailError::Archived { first, last, address })
            }
        }
    }

    /// Records that a file could not be read, and returns the error for the reader. The catalog must not be locked.
    pub(crate) fn read_failed(&self, file: &StoredFile, error: StorageError) -> TrailError {
        let StoredFile { first, last, address, .. } = *file;
        if matches!(error, StorageError::Closed) {
            return error.into();
        }
        let detail = error.to_string();
        self.mark_damaged(first, &address, &detail);
        match self.locate(first, &address) {
            Some((_, Location::Archived)) => TrailError::Archived { first, last, address },
            _ => TrailError::Damaged { first, last, detail },
        }
    }

    /// Deletes some of the rows whose events are in segments. Returns true when none is left.
    pub fn delete_closed_rows(&self) -> Result<bool, StorageError> {
        if self.read().event_rows_deleted {
            return Ok(true);
        }
        let _storing = self.storing();
        let end = RowKey::audit(AuditIndex(self.closed().index.0.saturating_add(1))).0;
        let found = self.engine().scan(&[Table::Audit.number()], &end, ROWS_PER_DELETE)?;
        if found.is_empty() {
            self.write().event_rows_deleted = true;
            return Ok(true);
        }
        let rows: Rows = found.into_iter().map(|(key, _)| (key, None)).collect();
        self.engine().write(rows, false)?;
        Ok(false)
    }
}
