//! Finds the next events in a range of the trail that may match a probe.

use std::sync::Arc;

use crate::format::{BLOCKS, SegmentIndex, bit, block_span};
use crate::probe::Probe;
use crate::span::Span;

/// Segments that one step skips. It bounds the time for which a reader does not yield.
pub const SKIPPED_SEGMENTS_MAX: usize = 32;

/// A closed segment.
pub struct Segment {
    pub span: Span,
    /// `None`: all its events may match.
    pub index: Option<Arc<SegmentIndex>>,
}

/// The closed segments of a trail.
pub trait Indexes {
    /// Returns the last event that is in a closed segment; 0 if there is none.
    fn closed(&self) -> u64;

    /// Returns the segment that holds the event `index`.
    fn segment(&self, index: u64) -> Option<Segment>;
}

/// How far a reader can skip, and what it reads then.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Step {
    /// The range without the events at its start that cannot match.
    pub left: Span,
    /// The events at the start of `left` that may match. If it is empty and `left` is not, the reader seeks again.
    pub read: Span,
    /// The number of segments that were skipped. A jump by time counts as one.
    pub skipped: usize,
}

/// Skips the events at the start of `left` that cannot match `probe`. The start is the newest event if `reverse`.
pub fn seek(indexes: &dyn Indexes, probe: &Probe, mut left: Span, reverse: bool) -> Step {
    let mut skipped = 0;
    while !left.is_empty() && skipped < SKIPPED_SEGMENTS_MAX {
        let start = left.start(reverse);
        let Segment { span, index } = indexes.segment(start).unwrap_or_else(|| {
            let open = Span { from: start.min(indexes.closed().saturating_add(1)), to: u64::MAX };
            Segment { span: open, index: None }
        });
        let times = index.as_ref().and_then(|index| index.times_ms());
        // Whether nothing can match before and after this segment, by the times of its own events.
        let none_before = |(oldest_ms, _): (u64, u64)| oldest_ms < probe.from_ms;
        let none_after =
            |(_, newest_ms): (u64, u64)| probe.end_ms().is_some_and(|end_ms| newest_ms >= end_ms);
        let has_reached_period = if reverse {
            probe.end_ms().is_none_or(|end_ms| times.is_some_and(|(oldest_ms, _)| oldest_ms < end_ms))
        } else {
            probe.from_ms == 0 || times.is_some_and(|(_, newest_ms)| newest_ms >= probe.from_ms)
        };
        let nearer = if has_reached_period { left } else { jump_to_period(indexes, probe, left, reverse) };
        if nearer != left {
            left = nearer;
        } else if let Some(index) = index {
            let previous = || indexes.segment(span.from.checked_sub(1)?)?.index;
            if let Some(read) = first_run(span, index.blocks(probe, previous), left, reverse) {
                let left =
                    if reverse { Span { to: read.to, ..left } } else { Span { from: read.from, ..left } };
                return Step { left, read, skipped };
            }
            let is_last =
                if reverse { times.is_some_and(none_before) } else { times.is_some_and(none_after) };
            left = if is_last { Span::EMPTY } else { left.after(span.start(!reverse), reverse) };
        } else {
            return Step { left, read: left.intersect(span), skipped };
        }
        skipped += 1;
    }
    Step { left, read: Span::EMPTY, skipped }
}

/// Returns the first consecutive `blocks` of `segment` within `left`.
fn first_run(segment: Span, blocks: u32, left: Span, reverse: bool) -> Option<Span> {
    let in_order = (0..BLOCKS).map(|block| if reverse { BLOCKS - 1 - block } else { block });
    in_order
        .map(|block| (blocks & bit(block) != 0, block_span(segment, block).intersect(left)))
        .filter(|(_, span)| !span.is_empty())
        .skip_while(|(may_match, _)| !may_match)
        .map_while(|(may_match, span)| may_match.then_some(span))
        .reduce(|run, span| Span { from: run.from.min(span.from), to: run.to.max(span.to) })
}

/// Moves the start of `left` towards the probe's period by binary search, since log time never decreases.
///
/// It skips only what a known time rules out. At a segment without times the search continues with the newer half:
/// indexes are built newest first, and retention drops the oldest payloads first.
fn jump_to_period(indexes: &dyn Indexes, probe: &Probe, mut left: Span, reverse: bool) -> Span {
    let mut unknown = left.intersect(Span { from: 1, to: indexes.closed() });
    while !unknown.is_empty() {
        let Some(Segment { span, index }) = indexes.segment(unknown.from.midpoint(unknown.to)) else { break };
        let go_back = match index.and_then(|index| index.times_ms()) {
            Some((_, newest_ms)) if reverse && newest_ms >= probe.to_ms => {
                left.to = left.to.min(span.to);
                true
            }
            Some((oldest_ms, _)) if !reverse && oldest_ms < probe.from_ms => {
                left.from = left.from.max(span.from);
                false
            }
            Some(_) => !reverse,
            None => false,
        };
        unknown = unknown.after(span.start(!go_back), go_back);
    }
    left
}
