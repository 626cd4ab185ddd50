//! Reads the events that a search may want. The indexes rule out blocks, and the columns then rule out single events.
//! What remains is read from the trail and passes the reader's own filter, so neither changes a result.

use only1mcp_domain::audit::ChainedEvent;
use only1mcp_index::{Probe, Span};

use super::row_filter::RowFilter;
use super::{Candidates, SCAN_ROWS, read_candidates, seek};
use crate::core::Core;
use crate::error::AdminError;
use crate::progress::FetchWait;
use crate::trail_columns::stored_columns;

/// Testing the columns of a segment takes about as long as examining one in this many of its events.
const ROWS_PER_EVENT: u64 = 128;

pub(crate) struct Search<'s> {
    probe: &'s Probe,
    rows: &'s RowFilter,
    /// The segment that is being read.
    segment: Span,
    /// Its events that may match, ascending. `None` if it has no usable columns.
    selected: Option<Vec<u64>>,
}

fn count(span: Span) -> u64 {
    span.to.saturating_add(1).saturating_sub(span.from)
}

fn cost(events: u64) -> usize {
    usize::try_from(events).unwrap_or(usize::MAX)
}

impl<'s> Search<'s> {
    pub(crate) fn new(probe: &'s Probe, rows: &'s RowFilter) -> Self {
        Self { probe, rows, segment: Span::EMPTY, selected: None }
    }

    /// Works as [`super::scan_matching`], but the events may have gaps.
    pub(crate) async fn next(
        &mut self,
        core: &Core,
        left: &mut Span,
        reverse: bool,
    ) -> Result<Candidates, AdminError> {
        let (read, mut skip_cost) = seek(core, self.probe, left, reverse);
        if !read.is_empty() && !self.segment.contains(read.start(reverse)) {
            skip_cost += self.select(core, read.start(reverse));
        }
        let Some(selected) = self.selected.as_deref().filter(|_| !read.is_empty()) else {
            return Ok(Candidates { events: read_candidates(core, read, reverse).await?, skip_cost });
        };
        // The range is longer than the segment if that was closed after the seek.
        let read = read.intersect(self.segment);
        let window = first_window(selected, read, reverse);
        let mut events = read_candidates(core, window, reverse).await?;
        events.retain(|event| selected.binary_search(&event.index.0).is_ok());
        if events.is_empty() {
            *left = left.after(read.start(!reverse), reverse);
            skip_cost += 1;
        } else {
            // Events are decompressed with their neighbors, so reading a few costs almost as much as a full read.
            skip_cost += cost(count(read)).min(SCAN_ROWS).saturating_sub(events.len());
        }
        Ok(Candidates { events, skip_cost })
    }

    /// Works as [`super::archive::scan_waiting`], but the events may have gaps.
    pub(crate) async fn next_waiting(
        &mut self,
        core: &Core,
        left: &mut Span,
    ) -> Result<Vec<ChainedEvent>, AdminError> {
        let mut wait = FetchWait::default();
        loop {
            match self.next(core, left, false).await {
                Ok(candidates) => return Ok(candidates.events),
                Err(error) => wait.after(&*core.ports.cluster, error).await?,
            }
        }
    }

    /// Tests the columns of the segment that holds `index`. Returns the work done. Units: events.
    fn select(&mut self, core: &Core, index: u64) -> usize {
        if self.rows.is_unconditional() {
            return 0;
        }
        let state = core.ports.cluster.view().state;
        let (segment, columns) = stored_columns(&core.ports, &state, index).unwrap_or((Span::EMPTY, None));
        self.segment = segment;
        self.selected = columns.and_then(|columns| self.rows.select(&*core.ports.personal, &state, &columns));
        if self.selected.is_some() { cost(count(segment) / ROWS_PER_EVENT) } else { 0 }
    }
}

/// Returns the range of as many of the first `selected` events in `read` as one read covers.
fn first_window(selected: &[u64], read: Span, reverse: bool) -> Span {
    let trimmed = |span: Span| {
        let (start, end) =
            (selected.partition_point(|at| *at < span.from), selected.partition_point(|at| *at <= span.to));
        let within = selected.get(start..end).unwrap_or_default();
        within.first().zip(within.last()).map_or(Span::EMPTY, |(&from, &to)| Span { from, to })
    };
    let all = trimmed(read);
    let (first, reach) = (all.start(reverse), SCAN_ROWS as u64 - 1);
    trimmed(all.intersect(Span { from: first.saturating_sub(reach), to: first.saturating_add(reach) }))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_window_begins_and_ends_with_selected_events_and_fits_one_read() {
        let (selected, span) = ([3, 10, 509, 510, 1_009, 2_000], |from, to| Span { from, to });
        assert_eq!(first_window(&selected, span(4, 1_999), false), span(10, 509));
        assert_eq!(first_window(&selected, span(4, 1_999), true), span(510, 1_009));
        assert_eq!(first_window(&selected, span(1, 2_000), true), span(2_000, 2_000));
        for reverse in [false, true] {
            assert!(first_window(&selected, span(11, 508), reverse).is_empty());
        }
    }
}
