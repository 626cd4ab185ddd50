//! Builds totals before a report needs them. A stored cursor lets the work continue after a restart.

use only1mcp_domain::time::TimestampMs;

use crate::history::{CostHistory, Source};
use crate::part::{Layer, Part};
use crate::span::{DAY_MS, HOUR_MS, Span, first_position, has_hourly_totals, round_down};

/// The days before today that count as recent. They include all of last month.
const RECENT_DAYS: u64 = 63;

/// A range of days with a cursor of its own, so that a node with years to catch up on starts with the days that most
/// reports need.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Lane {
    Recent,
    Older,
}

impl<S: Source> CostHistory<'_, S> {
    /// Builds the missing totals of the lane's next day, as far as it has ended. Returns whether there is more to do.
    /// Days up to `archived_until` are left to the reports that need them, so that a new node downloads nothing.
    pub async fn build_ahead(&self, lane: Lane, archived_until: TimestampMs) -> Result<bool, S::Error> {
        let recent = TimestampMs(round_down(self.now, DAY_MS).0.saturating_sub(RECENT_DAYS * DAY_MS));
        let (first, until) = match lane {
            Lane::Recent => (recent, round_down(self.now, HOUR_MS)),
            Lane::Older => (TimestampMs(0), recent),
        };
        // A cursor is stored as a part, so that it starts over when the version of the totals changes.
        let key = self.cursor_key(lane);
        let cursor = self.source.load(key).await?.and_then(Part::from_payload).map(|part| part.next().at);
        let local = round_down(archived_until, DAY_MS).plus_ms(if archived_until.0 > 0 { DAY_MS } else { 0 });
        let start = cursor.unwrap_or_default().max(first).max(self.expired_before).max(local);
        if start >= until {
            return Ok(false);
        }
        let day = Span::Day(round_down(start, DAY_MS));
        let (mut hour, mut next, mut has_records) = (start, until, true);
        if day.end() <= until {
            (next, has_records) = self.complete_layers(lane, day, until).await?;
        }
        while has_records && hour < day.end().min(until) && has_hourly_totals(hour, self.now) {
            (hour, _) = self.complete_layers(lane, Span::Hour(hour), until).await?;
        }
        self.source.save(key, Part::until(first_position(next)).to_payload()).await?;
        Ok(next < until)
    }

    /// Completes a span. Joint totals of older days are left to the reports that need them.
    async fn complete_layers(
        &self,
        lane: Lane,
        span: Span,
        until: TimestampMs,
    ) -> Result<(TimestampMs, bool), S::Error> {
        let (next, has_records) = self.complete(Layer::Single, span, until).await?;
        if has_records && lane == Lane::Recent {
            self.complete(Layer::Joint, span, until).await?;
        }
        Ok((next, has_records))
    }

    /// Builds the missing parts of a span. Returns the time up to which they reach, and whether they cover any record.
    async fn complete(
        &self,
        layer: Layer,
        span: Span,
        until: TimestampMs,
    ) -> Result<(TimestampMs, bool), S::Error> {
        let (mut from, mut has_records) = (first_position(span.start()), false);
        while from.at < span.end() {
            let part = match self.load_part(layer, span, from).await? {
                Some(part) => part,
                // Saving days without records would leave a file a day for every idle tenant.
                None => self.build_part(layer, span, from, until, false).await?,
            };
            has_records |= part.records > 0;
            from = part.next();
        }
        Ok((from.at, has_records))
    }
}
