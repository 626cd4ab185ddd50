//! Writes the output of `apply` to the row store: with each full segment, or earlier when required. Only an early
//! write stores events as rows, until their segment is closed.

use std::collections::BTreeMap;

use only1mcp_domain::ids::AuditIndex;
use only1mcp_domain::limits;
use only1mcp_domain::row::{RowKey, RowValue};
use only1mcp_proto::codec;
use only1mcp_storage::{SegmentEntry, StorageError};
use parking_lot::MutexGuard;

use super::error::TrailError;
use super::manifest::Trail;
use super::names::segment_row;
use super::unstored::{Events, Produced, Unstored};
use crate::store::rows;
use crate::types::{LogId, SnapshotMeta};

impl Trail {
    pub(super) fn unstored(&self) -> MutexGuard<'_, Unstored> {
        self.unstored.lock()
    }

    pub(super) fn storing(&self) -> MutexGuard<'_, ()> {
        self.storing.lock()
    }

    /// Continues from rows that are at `meta` and `head`.
    pub fn begin_at(&self, meta: &SnapshotMeta, head: AuditIndex) {
        let empty = Unstored::after((meta.last_log_id, head), self.closed().index, self.segment_events());
        *self.unstored() = empty;
        self.head.send_replace(head);
        self.due.notify_one();
    }

    /// Takes what the entries up to `meta` produced, without waiting for a disk. Returns true if memory holds too much,
    /// so that [`Trail::store`] has to come before further entries.
    /// Errors: the row store has failed.
    pub fn push(
        &self,
        produced: Produced,
        meta: SnapshotMeta,
        head: AuditIndex,
    ) -> Result<bool, StorageError> {
        self.failed.get().cloned().map_or(Ok(()), Err)?;
        // Any reader may have found damage.
        if self.engine().is_closed() {
            return Err(StorageError::Closed);
        }
        let mut unstored = self.unstored();
        let is_due = unstored.push(produced, meta, head);
        let is_full = unstored.bytes() > limits::UNSTORED_BYTES_MAX;
        drop(unstored);
        self.head.send_if_modified(|known| std::mem::replace(known, head) != head);
        if is_due {
            self.due.notify_one();
        }
        Ok(is_full)
    }

    /// Returns the last entry that the rows on disk cover.
    pub fn stored(&self) -> Option<LogId> {
        self.unstored().stored.0
    }

    /// Makes everything durable that was applied so far.
    pub fn store(&self) -> Result<(), StorageError> {
        self.store_with(&self.storing(), None, None, || ())
    }

    /// Stores the rows up to the event `upto` (`None`: all) and the entry of `segment`, in one durable batch. `then` runs
    /// before memory forgets them. INVARIANT: P6
    pub(super) fn store_with(
        &self,
        _storing: &MutexGuard<'_, ()>,
        upto: Option<AuditIndex>,
        segment: Option<&SegmentEntry>,
        then: impl FnOnce(),
    ) -> Result<(), StorageError> {
        let spans = self.unstored().spans_upto(upto);
        let mut batch = BTreeMap::new();
        let mut own = Vec::from_iter(segment.map(segment_row));
        // Cost records that a cost file holds never reach the row store.
        let moved = segment.filter(|entry| entry.costs.is_some()).map(|entry| entry.name.last);
        let is_moved =
            |row: &RowValue| matches!(row, RowValue::Cost(record) if Some(record.audit_index) <= moved);
        for (key, row) in spans.iter().flat_map(|span| &span.rows) {
            if row.value.as_deref().is_some_and(is_moved) {
                continue;
            }
            batch.insert(key.0.clone(), row.value.as_deref().map(codec::encode_row));
        }
        if let Some(last) = spans.last() {
            own.push(rows::applied_row(&last.meta));
            let on_disk =
                self.unstored().stored.1.max(segment.map(|entry| entry.name.last).unwrap_or_default());
            let first = AuditIndex(on_disk.0.saturating_add(1));
            let events = self.unstored().events(first, last.head).unwrap_or_default();
            for event in events.iter().flat_map(|events| events.iter()).filter(|event| event.index >= first) {
                own.push((RowKey::audit(event.index).0, codec::encode_row(&RowValue::Audit(event.clone()))));
            }
        }
        batch.extend(own.into_iter().map(|(key, value)| (key, Some(value))));
        let engine = self.engine();
        let written =
            if batch.is_empty() { engine.sync() } else { engine.write(batch.into_iter().collect(), true) };
        written.inspect_err(|error| drop(self.failed.set(error.clone())))?;
        then();
        let events = self.unstored().forget(spans.len());
        drop(events);
        Ok(())
    }

    /// Returns `count` events from `from` on, as far as there are any, and whether they have never left memory. Those are
    /// not copied, and come with some others on either side.
    pub(super) fn shared_events(
        &self,
        from: AuditIndex,
        count: usize,
    ) -> Result<(Vec<Events>, bool), TrailError> {
        let last = AuditIndex(from.0.saturating_add(u64::try_from(count).unwrap_or(u64::MAX)));
        let unstored = self.unstored().events(from, last);
        match unstored {
            Some(events) => Ok((events, true)),
            None => Ok((vec![self.events(from, count)?.into()], false)),
        }
    }
}
