//! Computes parts of totals in bounded memory. All layers share one pass over the records, and a day takes the stored
//! totals of its hours instead of their records.

use only1mcp_domain::cost::CostPosition;
use only1mcp_domain::time::{DAY_MS, HOUR_MS, TimestampMs};

use crate::billing::is_plain_call;
use crate::contribution::Contribution;
use crate::history::{Bounds, CostHistory, Source};
use crate::part::{Layer, Part};
use crate::posting::Posting;
use crate::rows::Rows;
use crate::span::{Span, first_position, has_hourly_totals, round_down};
use crate::sums::TotalsError;

/// An open part is written again with each extension, so it takes no further records beyond these bounds.
const OPEN_ROWS_MAX: usize = 40_000;
const OPEN_RECORDS_MAX: u64 = 100_000;
/// How far one search for the next record reaches. It may read the files of other tenants, and saves nothing meanwhile.
const SEARCH_DAYS: u64 = 32;

impl<S: Source> CostHistory<'_, S> {
    /// Returns the stored part of the span's totals that begins at `from`, if it is usable.
    pub(crate) async fn load_part(
        &self,
        layer: Layer,
        span: Span,
        from: CostPosition,
    ) -> Result<Option<Part>, S::Error> {
        let payload = self.source.load(self.part_key(layer, span, from)).await?;
        Ok(payload.and_then(Part::from_payload).filter(|part| part.next() > from))
    }

    /// Computes the part of the span's totals that begins at `from`, and saves it. The part of a day without records
    /// also covers the following days without records, at most up to `until`.
    pub(crate) async fn build_part(
        &self,
        layer: Layer,
        span: Span,
        from: CostPosition,
        until: TimestampMs,
    ) -> Result<Part, S::Error> {
        let mut builder = Builder::new(layer, from, self.bounds);
        self.fill(span, std::slice::from_mut(&mut builder)).await?;
        let mut part = self.finish(span, builder).await?;
        let is_saved = match span {
            Span::Hour(_) => part.next().at < span.end() || part.records >= self.bounds.hour_records_min,
            Span::Day(start) => {
                if from == first_position(start) && part.records == 0 {
                    part = Part::until(first_position(self.next_day_with_records(span.end(), until).await?));
                }
                true
            }
        };
        if is_saved {
            self.source.save(self.part_key(layer, span, from), part.to_payload()).await?;
        }
        Ok(part)
    }

    /// Continues all builders until one is full, or the span or the past ends.
    pub(crate) async fn fill(&self, span: Span, builders: &mut [Builder]) -> Result<(), S::Error> {
        let end = span.end().min(self.now);
        let has_hours = matches!(span, Span::Day(start) if has_hourly_totals(start, self.now));
        while let Some(from) = builders.iter().map(|builder| builder.next).min()
            && from.at < end
            && builders.iter().all(|builder| !builder.is_full)
        {
            let hour = Span::Hour(round_down(from.at, HOUR_MS));
            let mut has_merged = false;
            for builder in builders.iter_mut() {
                if has_hours
                    && builder.next == from
                    && !builder.reads_records_only
                    && let Some(part) = self.load_part(builder.layer, hour, from).await?
                {
                    builder.merge(&part, self.source).await;
                    has_merged = true;
                }
            }
            if !has_merged {
                self.fill_from_records(builders, from, if has_hours { hour.end().min(end) } else { end })
                    .await?;
            }
        }
        Ok(())
    }

    async fn fill_from_records(
        &self,
        builders: &mut [Builder],
        from: CostPosition,
        to: TimestampMs,
    ) -> Result<(), S::Error> {
        let mut scan = self.scan_from(from, to);
        while let Some(records) = scan.page().await? {
            for record in &records {
                let original = self.original(record).await?;
                if !add_to_all(builders, Posting { record, original: original.as_ref() })? {
                    return Ok(());
                }
            }
        }
        builders.iter_mut().for_each(|builder| builder.next = builder.next.max(first_position(to)));
        Ok(())
    }

    pub(crate) async fn finish(&self, span: Span, builder: Builder) -> Result<Part, TotalsError> {
        let Builder { next, rows, records, times, has_others, is_full, .. } = builder;
        let is_small = rows.count < OPEN_ROWS_MAX && records < OPEN_RECORDS_MAX;
        let mut part = Part::until(next);
        (part.records, part.has_others) = (records, has_others);
        (part.first_ms, part.last_ms) = times.unzip();
        part.is_open = !is_full && next.at < span.end() && is_small;
        rows.store_in(&mut part, self.source).await?;
        Ok(part)
    }

    /// Returns the start of the first day from `from` on that has records, or at which the search ends.
    pub async fn next_day_with_records(
        &self,
        from: TimestampMs,
        until: TimestampMs,
    ) -> Result<TimestampMs, S::Error> {
        let until = round_down(until.min(from.max(self.formed_at).plus_ms(SEARCH_DAYS * DAY_MS)), DAY_MS);
        if from >= until {
            return Ok(from);
        }
        let first = self.source.records(self.tenant, first_position(from), until, 1).await?.pop();
        Ok(first.map_or(until, |record| round_down(record.log_time, DAY_MS)))
    }
}

/// A part that is being computed. It covers the records in `from..next`.
pub(crate) struct Builder {
    pub(crate) layer: Layer,
    pub(crate) from: CostPosition,
    pub(crate) next: CostPosition,
    bounds: Bounds,
    rows: Rows,
    records: u64,
    times: Option<(u64, u64)>,
    has_others: bool,
    is_full: bool,
    /// Set when a stored part was malformed.
    reads_records_only: bool,
}

/// Returns whether all builders have room for more.
fn add_to_all(builders: &mut [Builder], posting: Posting<'_>) -> Result<bool, TotalsError> {
    let (contribution, position) = (Contribution::of(posting)?, CostPosition::of(posting.record));
    for builder in builders.iter_mut().filter(|builder| builder.next <= position) {
        if builder.admit(1, builder.layer == Layer::Billing && !is_plain_call(posting.record)) {
            contribution.add_to(builder.layer, &mut builder.rows)?;
            builder.advance(1, (position.at.0, position.at.0), position.following());
        }
    }
    Ok(builders.iter().all(|builder| !builder.is_full))
}

impl Builder {
    pub(crate) fn new(layer: Layer, from: CostPosition, bounds: Bounds) -> Self {
        let (rows, records, times, has_others, is_full, reads_records_only) = Default::default();
        Self {
            layer,
            from,
            next: from,
            bounds,
            rows,
            records,
            times,
            has_others,
            is_full,
            reads_records_only,
        }
    }

    /// Adds the part that begins at `next`. If that is malformed, the builder starts over.
    pub(crate) async fn merge(&mut self, part: &Part, source: &impl Source) {
        if !self.admit(part.records, part.has_others) {
            return;
        }
        let times = (part.first_ms.unwrap_or(self.next.at.0), part.last_ms.unwrap_or(part.next().at.0));
        match self.rows.merge(part, source).await {
            Some(()) => self.advance(part.records, times, part.next()),
            None => {
                *self = Self { reads_records_only: true, ..Self::new(self.layer, self.from, self.bounds) }
            }
        }
    }

    /// Returns whether the part takes these records. One that [has others](Part::has_others) is read from its
    /// records, so it is kept apart from long runs of calls.
    fn admit(&mut self, records: u64, has_others: bool) -> bool {
        let is_long = self.records.max(records) >= 4 * self.bounds.hour_records_min;
        self.is_full |= self.records > 0 && has_others != self.has_others && is_long;
        self.has_others |= has_others && !self.is_full;
        !self.is_full
    }

    fn advance(&mut self, records: u64, (first_ms, last_ms): (u64, u64), next: CostPosition) {
        if records > 0 {
            self.times = Some((self.times.map_or(first_ms, |(first_ms, _)| first_ms), last_ms));
        }
        (self.records, self.next) = (self.records + records, next);
        self.is_full =
            self.rows.bytes >= self.bounds.part_bytes_max || self.records >= self.bounds.part_records_max;
    }
}
