//! Finds the days on which the calls of a period were corrected, so that sums by call date read no others.

use std::collections::BTreeSet;
use std::ops::Range;

use only1mcp_domain::time::{DAY_MS, TimestampMs};

use crate::history::{CostHistory, Source};
use crate::part::{Layer, Part};
use crate::posting::Posting;
use crate::span::{QUARTER_HOUR_MS, first_position, round_down};
use crate::walk::{Visited, Visitor};

struct Finder {
    calls: Range<TimestampMs>,
    days: BTreeSet<TimestampMs>,
}

impl<S: Source> CostHistory<'_, S> {
    /// Returns the starts of the UTC days, from `posted_from` on, that have corrections of `calls`.
    pub async fn correction_days(
        &self,
        calls: Range<TimestampMs>,
        posted_from: TimestampMs,
    ) -> Result<Vec<TimestampMs>, S::Error> {
        let calls = round_down(calls.start, QUARTER_HOUR_MS)..calls.end;
        let mut finder = Finder { calls, days: BTreeSet::new() };
        let at = self.visit_ended(&mut finder, posted_from.max(self.expired_before), self.now, false).await?;
        self.visit_records(&mut finder, first_position(at), first_position(self.now.plus_ms(1))).await?;
        Ok(finder.days.into_iter().collect())
    }
}

/// Returns the parts of `days` from `from` on.
pub fn rest_of_days(
    days: &[TimestampMs],
    from: TimestampMs,
) -> impl Iterator<Item = (TimestampMs, TimestampMs)> {
    days.iter().map(move |day| (from.max(*day), day.plus_ms(DAY_MS))).filter(|(start, end)| start < end)
}

impl<E> Visitor<E> for Finder {
    fn layer(&self) -> Layer {
        Layer::Single
    }

    fn part(&mut self, part: &Part, at: TimestampMs) -> Result<Visited, E> {
        let mut corrected = part.classes.iter().filter_map(|class| class.corrected_ms);
        if corrected.any(|ms| self.calls.contains(&TimestampMs(ms))) {
            self.days.insert(round_down(at, DAY_MS));
        }
        Ok(Visited::Added)
    }

    fn needs_original(&self, _: Posting<'_>) -> bool {
        false
    }

    fn record(&mut self, posting: Posting<'_>) -> Result<(), E> {
        if posting.record.corrects.is_some() && self.calls.contains(&posting.call_time()) {
            self.days.insert(round_down(posting.record.log_time, DAY_MS));
        }
        Ok(())
    }
}
