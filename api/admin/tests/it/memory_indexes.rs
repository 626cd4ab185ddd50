//! Divides the events of the in-memory cluster into segments, each with a real index.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};

use only1mcp_admin::ports::AuditSegment;
use only1mcp_cluster::SegmentPayloads;
use only1mcp_domain::State;
use only1mcp_domain::audit::ChainedEvent;
use only1mcp_domain::ids::AuditIndex;
use only1mcp_index::{IndexBuilder, Indexes, Segment, SegmentIndex, Span};
use parking_lot::Mutex;

pub const SEGMENT_EVENTS: u64 = 40;

pub struct MemoryIndexes {
    /// It must not change once events were read.
    pub segment_events: AtomicU64,
    /// Tells whether the segment at a position has an index.
    pub exists: Mutex<fn(u64) -> bool>,
    /// The positions of the segments whose events were read.
    pub segments_read: Mutex<BTreeSet<u64>>,
    /// The number of segments, from the first on, that count as archived.
    pub archived: AtomicU64,
    /// Whether segments keep their address after a drop.
    pub delays_rewrites: AtomicBool,
    /// By position and number of drops: retention rewrites segments.
    built: Mutex<BTreeMap<(u64, usize), Arc<SegmentIndex>>>,
}

impl Default for MemoryIndexes {
    fn default() -> Self {
        Self {
            segment_events: SEGMENT_EVENTS.into(),
            exists: Mutex::new(|_| true),
            segments_read: Mutex::default(),
            archived: 0.into(),
            delays_rewrites: false.into(),
            built: Mutex::default(),
        }
    }
}

impl MemoryIndexes {
    pub fn segment_at(&self, state: &State, index: u64) -> AuditSegment {
        let size = self.segment_events.load(Ordering::SeqCst);
        let position = (index - 1) / size;
        let last_drop = state.drops_covering(AuditIndex(index)).next_back();
        let rewritten = last_drop.filter(|_| !self.delays_rewrites.load(Ordering::SeqCst));
        AuditSegment {
            span: Span { from: position * size + 1, to: (position + 1) * size },
            address: rewritten.map(|dropped| dropped.drop.address).unwrap_or_default(),
            is_readable: position >= self.archived.load(Ordering::SeqCst),
        }
    }

    pub fn note_read(&self, events: &[ChainedEvent]) {
        let size = self.segment_events.load(Ordering::SeqCst);
        self.segments_read.lock().extend(events.iter().map(|event| (event.index.0 - 1) / size));
    }
}

pub struct IndexedTrail<'a> {
    pub indexes: &'a MemoryIndexes,
    pub state: &'a State,
    pub events: &'a [ChainedEvent],
}

struct Payloads {
    events: Vec<(AuditIndex, Vec<u8>)>,
    read: usize,
}

impl SegmentPayloads for Payloads {
    fn next_payload(&mut self) -> Result<Option<(AuditIndex, &[u8])>, String> {
        self.read += 1;
        Ok(self.events.get(self.read - 1).map(|(index, bytes)| (*index, bytes.as_slice())))
    }
}

impl IndexedTrail<'_> {
    pub fn payloads(&self, first: u64) -> Option<Box<dyn SegmentPayloads>> {
        let size = self.indexes.segment_events.load(Ordering::SeqCst) as usize;
        let stored = |event: &ChainedEvent| {
            let mark = self.state.expired(event).map(|(mark, _)| mark.bytes());
            (event.index, mark.unwrap_or_else(|| event.bytes.clone()))
        };
        let events = self.events.get(first as usize - 1..)?.get(..size)?.iter().map(stored).collect();
        Some(Box::new(Payloads { events, read: 0 }))
    }

    fn build(&self, span: Span) -> Arc<SegmentIndex> {
        let mut builder = IndexBuilder::new(span);
        for event in &self.events[span.from as usize - 1..span.to as usize] {
            builder.add(
                &self.state.expired(event).map_or_else(|| event.bytes.clone(), |(mark, _)| mark.bytes()),
            );
        }
        Arc::new(builder.finish())
    }
}

impl Indexes for IndexedTrail<'_> {
    fn closed(&self) -> u64 {
        let size = self.indexes.segment_events.load(Ordering::SeqCst);
        self.events.len() as u64 / size * size
    }

    fn segment(&self, index: u64) -> Option<Segment> {
        let size = self.indexes.segment_events.load(Ordering::SeqCst);
        let position = index.checked_sub(1).filter(|_| index <= self.closed())? / size;
        let span = Span { from: position * size + 1, to: (position + 1) * size };
        let index = self.indexes.exists.lock()(position).then(|| {
            let mut built = self.indexes.built.lock();
            built.entry((position, self.state.dropped.len())).or_insert_with(|| self.build(span)).clone()
        });
        // An index has the recorded times, so a node ignores it if a rewind may have corrected them.
        let index = index.filter(|_| self.state.clock.rewinds.last_index().0 <= span.from);
        Some(Segment { span, index })
    }
}
