//! The output of `apply` that is only in memory: the events of the open segment, and the rows that changed with them.
//!
//! The log keeps the source entries, and startup reapplies them. So events can wait until their segment is full and
//! are written once, and a row that every entry changes is encoded once per segment. Rows are grouped into *spans*
//! that end at segment boundaries. A span is stored in one batch, with its log position and its segment's name.

use std::collections::btree_map::Entry;
use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;

use only1mcp_domain::audit::ChainedEvent;
use only1mcp_domain::ids::AuditIndex;
use only1mcp_domain::limits;
use only1mcp_domain::row::{RowChange, RowKey, RowValue, Table};

use super::recent_hashes::RecentHashes;
use crate::types::{LogId, SnapshotMeta};

/// The approximate memory overhead of a row, beyond its entry's size.
/// Units: bytes.
const ROW_BYTES: usize = 1 << 10;

/// The events of one entry or a few.
pub type Events = Arc<[ChainedEvent]>;

/// The result of applying some entries.
#[derive(Default)]
pub struct Produced {
    pub rows: Vec<RowChange>,
    pub events: Vec<ChainedEvent>,
    /// The size of those entries whose rows may be large. Units: bytes.
    pub bytes: usize,
}

/// The rows that some entries changed, and where the last of them left log and chain.
#[derive(Default)]
pub(super) struct Span {
    pub rows: BTreeMap<RowKey, Changed>,
    pub meta: SnapshotMeta,
    pub head: AuditIndex,
    bytes: usize,
}

pub(super) struct Changed {
    /// `None` deletes.
    pub value: Option<Box<RowValue>>,
    /// Whether there was certainly no such row before the span.
    is_new: bool,
}

impl Span {
    fn put(&mut self, RowChange { key, value }: RowChange) {
        let is_new = value.is_some() && key.table().is_some_and(Table::is_written_once);
        match (self.rows.entry(key), value) {
            (Entry::Occupied(row), None) if row.get().is_new => drop(row.remove()),
            (Entry::Occupied(mut row), value) => match (&mut row.get_mut().value, value) {
                (Some(old), Some(new)) => **old = new,
                (old, new) => *old = new.map(Box::new),
            },
            (Entry::Vacant(row), value) => drop(row.insert(Changed { value: value.map(Box::new), is_new })),
        }
    }
}

#[derive(Default)]
pub(super) struct Unstored {
    events: VecDeque<Events>,
    /// Spans that have ended, oldest first.
    ended: VecDeque<Arc<Span>>,
    open: Span,
    /// The last event of the open segment.
    segment_end: u64,
    segment_events: u64,
    /// Whether a row changed that is read before the log is applied: at a start, or by a command for stopped nodes.
    is_urgent: bool,
    /// The log and chain positions of the rows on disk.
    pub stored: (Option<LogId>, AuditIndex),
    /// They outlast their events, but not the installation of a snapshot, whose chain must be read and compared.
    pub hashes: RecentHashes,
}

impl Unstored {
    /// `closed`: the last event of the last segment.
    pub fn after(stored: (Option<LogId>, AuditIndex), closed: AuditIndex, segment_events: usize) -> Self {
        let segment_events = u64::try_from(segment_events).unwrap_or(u64::MAX).max(1);
        Self {
            stored,
            segment_events,
            segment_end: closed.0.saturating_add(1).next_multiple_of(segment_events),
            ..Self::default()
        }
    }

    /// Takes what the entries up to `meta` produced. Returns whether there is something to close or store now.
    pub fn push(&mut self, produced: Produced, meta: SnapshotMeta, head: AuditIndex) -> bool {
        let Produced { rows, events, bytes } = produced;
        for row in rows {
            self.is_urgent |= matches!(row.value, Some(RowValue::Meta(_)))
                || matches!(row.key.table(), Some(Table::Nodes | Table::Tenants | Table::Erasure));
            self.open.put(row);
        }
        self.open.bytes += bytes + events.iter().map(|event| event.bytes.len()).sum::<usize>();
        (self.open.meta, self.open.head) = (meta, head);
        events.iter().for_each(|event| self.hashes.push(event));
        if !events.is_empty() {
            self.events.push_back(events.into());
        }
        let is_full = head.0 >= self.segment_end;
        while head.0 >= self.segment_end {
            self.end_span();
            self.segment_end = self.segment_end.saturating_add(self.segment_events);
        }
        is_full || self.is_due()
    }

    fn end_span(&mut self) {
        if self.open.meta.last_log_id.is_some() {
            self.ended.push_back(Arc::new(std::mem::take(&mut self.open)));
        }
    }

    fn spans(&self) -> impl Iterator<Item = &Span> {
        self.ended.iter().map(|span| &**span).chain([&self.open])
    }

    pub fn bytes(&self) -> usize {
        self.spans().map(|span| span.bytes + span.rows.len() * ROW_BYTES).sum()
    }

    /// Whether everything should be stored although the segment is not full.
    pub fn is_due(&self) -> bool {
        self.is_urgent || self.bytes() > limits::UNSTORED_BYTES_MAX / 2
    }

    /// Returns the fewest spans with which the rows reach the event `upto`; with `None` all.
    pub fn spans_upto(&mut self, upto: Option<AuditIndex>) -> Vec<Arc<Span>> {
        let reaches = |head: AuditIndex| upto.is_some_and(|upto| head >= upto);
        if reaches(self.stored.1) {
            return Vec::new();
        }
        if let Some(last) = self.ended.iter().position(|span| reaches(span.head)) {
            return self.ended.range(..=last).cloned().collect();
        }
        self.end_span();
        self.is_urgent = false;
        self.ended.iter().cloned().collect()
    }

    /// Forgets the oldest `spans`, which are on disk with their events. Returns those, to be freed without a lock.
    pub fn forget(&mut self, spans: usize) -> Vec<Events> {
        for span in self.ended.drain(..spans.min(self.ended.len())) {
            self.stored = (span.meta.last_log_id, span.head);
        }
        let stored = self.place_of(AuditIndex(self.stored.1.0.saturating_add(1)));
        self.events.drain(..stored).collect()
    }

    pub fn first_event(&self) -> Option<AuditIndex> {
        Some(self.events.front()?.first()?.index)
    }

    fn place_of(&self, index: AuditIndex) -> usize {
        self.events.partition_point(|events| events.last().is_some_and(|last| last.index < index))
    }

    /// Returns the events from `from` to `last` as far as there are any, and some on either side. `None` if `from` is not
    /// in memory and may be on disk.
    pub fn events(&self, from: AuditIndex, last: AuditIndex) -> Option<Vec<Events>> {
        self.first_event().filter(|first| *first <= from)?;
        let begins_in_time = |events: &&Events| events.first().is_some_and(|first| first.index <= last);
        Some(self.events.range(self.place_of(from)..).take_while(begins_in_time).cloned().collect())
    }

    /// Returns the first `limit` rows in `from..to` of each span. For tables to which `apply` only adds.
    pub fn rows(&self, from: &RowKey, to: &RowKey, limit: usize) -> Vec<(RowKey, Box<RowValue>)> {
        let rows = self.spans().flat_map(|span| span.rows.range(from..to.max(from)).take(limit));
        rows.filter_map(|(key, row)| Some((key.clone(), row.value.clone()?))).collect()
    }
}
