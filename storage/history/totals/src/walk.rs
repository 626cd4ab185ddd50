//! Covers a period, in order, with as few parts and records as possible.

use only1mcp_domain::cost::CostPosition;
use only1mcp_domain::time::{DAY_MS, HOUR_MS, TimestampMs};

use crate::history::{CostHistory, Source};
use crate::part::{Layer, Part};
use crate::posting::Posting;
use crate::span::{Span, first_position, has_hourly_totals, round_down};
use crate::sums::TotalsError;

/// Unless a part is added, the visitor is unchanged.
#[derive(PartialEq, Eq)]
pub(crate) enum Visited {
    Added,
    NeedsRecords,
    Malformed,
}

pub(crate) trait Visitor<E> {
    fn layer(&self) -> Layer;

    /// Returns the time, at most `until`, up to which one part that begins at `at` may reach.
    fn unbroken_until(&self, _at: TimestampMs, until: TimestampMs) -> Result<TimestampMs, TotalsError> {
        Ok(until)
    }

    /// The part's records lie within the unbroken time from `at` on.
    fn part(&mut self, part: &Part, at: TimestampMs) -> Result<Visited, E>;

    /// Whether it needs the record that this correction corrects. Finding one is slow.
    fn needs_original(&self, _correction: Posting<'_>) -> bool {
        true
    }

    fn record(&mut self, posting: Posting<'_>) -> Result<(), E>;
}

impl<S: Source> CostHistory<'_, S> {
    /// Visits `at..ended`, to which no more can be posted. Returns the time at which the period continues.
    /// `is_continued`: `at` is the end of a recent sum, so the rest of its hour has few records.
    pub(crate) async fn visit_ended(
        &self,
        visitor: &mut impl Visitor<S::Error>,
        mut at: TimestampMs,
        ended: TimestampMs,
        is_continued: bool,
    ) -> Result<TimestampMs, S::Error> {
        while at < ended {
            let (unbroken, hour) = (visitor.unbroken_until(at, ended)?, Span::Hour(round_down(at, HOUR_MS)));
            let mut span = Span::longest(at, unbroken, self.now);
            if let Some(day @ Span::Day(_)) = Span::longest(at, ended, self.now) {
                if self.awaits_merge(visitor.layer(), day).await? {
                    span = span.and(Some(hour));
                } else if day.end() > unbroken
                    && let Some(next) = self.skip_empty_days(day, ended).await?
                {
                    at = next;
                    continue;
                }
            }
            if let Some(span) = span {
                at = self.visit_span(visitor, span, ended).await?;
                continue;
            }
            let until = hour.end().min(ended);
            let mut next = first_position(at);
            if until <= unbroken && has_hourly_totals(at, self.now) && !(is_continued && at > hour.start()) {
                next = self.visit_parts_within(visitor, hour, at, until).await?;
            }
            self.visit_records(visitor, next, first_position(until)).await?;
            at = until;
        }
        Ok(at)
    }

    pub(crate) async fn visit_records(
        &self,
        visitor: &mut impl Visitor<S::Error>,
        from: CostPosition,
        end: CostPosition,
    ) -> Result<(), S::Error> {
        let mut scan = self.scan_between(from, end);
        while let Some(records) = scan.page().await? {
            for record in &records {
                let is_needed =
                    record.corrects.is_some() && visitor.needs_original(Posting { record, original: None });
                let original = if is_needed { self.original(record).await? } else { None };
                visitor.record(Posting { record, original: original.as_ref() })?;
            }
        }
        Ok(())
    }

    /// Whether a day has just ended, and only its hours have totals. Merging them is left to the background.
    async fn awaits_merge(&self, layer: Layer, day: Span) -> Result<bool, S::Error> {
        if self.now.since_ms(day.end()) >= HOUR_MS
            || self.load_part(layer, day, first_position(day.start())).await?.is_some()
        {
            return Ok(false);
        }
        for number in 0..DAY_MS / HOUR_MS {
            let start = day.start().plus_ms(number * HOUR_MS);
            if self.load_part(layer, Span::Hour(start), first_position(start)).await?.is_some() {
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// If a day has no records, returns the time up to which there are none. Otherwise a long period would be searched
    /// hour by hour.
    async fn skip_empty_days(&self, day: Span, ended: TimestampMs) -> Result<Option<TimestampMs>, S::Error> {
        let from = first_position(day.start());
        let part = match self.load_part(Layer::Single, day, from).await? {
            Some(part) => part,
            None => Box::pin(self.build_part(Layer::Single, day, from, ended)).await?,
        };
        Ok((part.records == 0 && part.next().at >= day.end()).then(|| part.next().at))
    }

    /// Visits a span that has ended, and builds the parts that it lacks. Returns the time that they reach.
    async fn visit_span(
        &self,
        visitor: &mut impl Visitor<S::Error>,
        span: Span,
        ended: TimestampMs,
    ) -> Result<TimestampMs, S::Error> {
        let (layer, mut from) = (visitor.layer(), first_position(span.start()));
        while from.at < span.end() {
            let (mut visited, mut next) = match self.load_part(layer, span, from).await? {
                Some(part) => (visitor.part(&part, span.start())?, part.next()),
                None => (Visited::Malformed, from),
            };
            if visited == Visited::Malformed {
                let part = Box::pin(self.build_part(layer, span, from, ended)).await?;
                (visited, next) = (visitor.part(&part, span.start())?, part.next());
            }
            match visited {
                Visited::Added => {}
                Visited::NeedsRecords => self.visit_records(visitor, from, next).await?,
                Visited::Malformed => return Err(TotalsError::Malformed.into()),
            }
            from = next;
        }
        Ok(from.at)
    }

    /// Visits `at..until` up to the last of the hour's stored parts that lies within it. Returns where the rest begins.
    async fn visit_parts_within(
        &self,
        visitor: &mut impl Visitor<S::Error>,
        hour: Span,
        at: TimestampMs,
        until: TimestampMs,
    ) -> Result<CostPosition, S::Error> {
        let (layer, mut from, mut rest) = (visitor.layer(), first_position(hour.start()), first_position(at));
        while from.at < until
            && let Some(part) = self.load_part(layer, hour, from).await?
        {
            if part.first_ms.zip(part.last_ms).is_some_and(|(first, last)| at.0 <= first && last < until.0) {
                self.visit_records(visitor, rest, from).await?;
                rest = if visitor.part(&part, at)? == Visited::Added { part.next() } else { rest.max(from) };
            }
            from = part.next();
        }
        Ok(rest)
    }
}
