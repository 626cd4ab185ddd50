//! Divides the events of the in-memory cluster into segments, each with a real index.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex};

use only1mcp_domain::State;
use only1mcp_domain::audit::ChainedEvent;
use only1mcp_index::{IndexBuilder, Indexes, Segment, SegmentIndex, Span};

pub const SEGMENT_EVENTS: u64 = 40;

pub struct MemoryIndexes {
    /// It must not change once events were read.
    pub segment_events: AtomicU64,
    /// Tells whether the segment at a position has an index.
    pub exists: Mutex<fn(u64) -> bool>,
    /// The positions of the segments whose events were read.
    pub segments_read: Mutex<BTreeSet<u64>>,
    /// By position and number of drops: retention rewrites segments.
    built: Mutex<BTreeMap<(u64, usize), Arc<SegmentIndex>>>,
}

impl Default for MemoryIndexes {
    fn default() -> Self {
        Self {
            segment_events: SEGMENT_EVENTS.into(),
            exists: Mutex::new(|_| true),
            segments_read: Mutex::default(),
            built: Mutex::default(),
        }
    }
}

impl MemoryIndexes {
    pub fn note_read(&self, events: &[ChainedEvent]) {
        let size = self.segment_events.load(Ordering::SeqCst);
        self.segments_read.lock().unwrap().extend(events.iter().map(|event| (event.index.0 - 1) / size));
    }
}

pub struct IndexedTrail<'a> {
    pub indexes: &'a MemoryIndexes,
    pub state: &'a State,
    pub events: &'a [ChainedEvent],
}

impl IndexedTrail<'_> {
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
        let index = self.indexes.exists.lock().unwrap()(position).then(|| {
            let mut built = self.indexes.built.lock().unwrap();
            built.entry((position, self.state.dropped.len())).or_insert_with(|| self.build(span)).clone()
        });
        Some(Segment { span, index })
    }
}
