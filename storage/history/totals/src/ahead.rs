//! Builds the totals of a day before a report needs them: its hours as their records arrive, and then the day.

use only1mcp_domain::cost::CostPosition;
use only1mcp_domain::time::{DAY_MS, TimestampMs};

use crate::builder::Builder;
use crate::history::{CostHistory, Source};
use crate::key::TotalsKey;
use crate::part::Layer;
use crate::span::{Span, first_position, has_hourly_totals};

/// Older days get only the first layer. These include all of last month.
const RECENT_DAYS: u64 = 64;
const LAYERS: [Layer; 3] = [Layer::Single, Layer::Joint, Layer::Billing];

/// How far the totals of a day are built. It only saves reading them again.
#[derive(Clone, Copy, Debug)]
pub struct TotalsCursor {
    day: TimestampMs,
    span: Span,
    /// For each layer, the first part of the span that may still change.
    from: [CostPosition; LAYERS.len()],
}

impl TotalsCursor {
    /// `day` is the start of a UTC day.
    pub fn new(day: TimestampMs) -> Self {
        Self::at(day, Span::Hour(day))
    }

    fn at(day: TimestampMs, span: Span) -> Self {
        Self { day, span, from: [first_position(span.start()); LAYERS.len()] }
    }
}

impl<S: Source> CostHistory<'_, S> {
    /// Takes one step towards totals for all of the day's records so far. Returns whether there is more to do.
    pub async fn build_ahead(&self, cursor: &mut TotalsCursor) -> Result<bool, S::Error> {
        let day = Span::Day(cursor.day);
        if cursor.span != day
            && (cursor.span.start() >= day.end() || !has_hourly_totals(cursor.day, self.now))
        {
            *cursor = TotalsCursor::at(cursor.day, day);
        }
        let (span, end) = (cursor.span, cursor.span.end().min(self.now));
        let mut builders = Vec::new();
        for (layer, from) in LAYERS.into_iter().zip(&mut cursor.from).take(self.layers_ahead(day)) {
            builders.extend(self.resume(layer, span, from).await?);
        }
        self.fill(span, &mut builders).await?;
        let is_interrupted = builders.iter().any(|builder| builder.next.at < end);
        for builder in builders {
            let (layer, from) = (builder.layer, builder.from);
            let part = self.finish(span, builder).await?;
            let is_quiet_hour =
                span != day && part.next().at >= end && part.records < self.bounds.hour_records_min;
            if part.next() > from && !is_quiet_hour {
                self.source.save(self.part_key(layer, span, from), part.to_payload()).await?;
            }
        }
        if is_interrupted || span == day || end < span.end() {
            return Ok(is_interrupted);
        }
        *cursor = TotalsCursor::at(cursor.day, Span::Hour(end));
        Ok(true)
    }

    /// Returns the keys of files that exist once a day has ended and its totals are built.
    pub fn day_keys(&self, day: TimestampMs) -> Vec<TotalsKey> {
        let layers = LAYERS.into_iter().take(self.layers_ahead(Span::Day(day)));
        layers.map(|layer| self.part_key(layer, Span::Day(day), first_position(day))).collect()
    }

    fn layers_ahead(&self, day: Span) -> usize {
        if self.now.since_ms(day.start()) < RECENT_DAYS * DAY_MS { LAYERS.len() } else { 1 }
    }

    /// Moves `from` past the finished parts. Returns the builder of the next one, unless the span is complete.
    async fn resume(
        &self,
        layer: Layer,
        span: Span,
        from: &mut CostPosition,
    ) -> Result<Option<Builder>, S::Error> {
        while from.at < span.end() {
            let mut builder = Builder::new(layer, *from, self.bounds);
            let Some(part) = self.load_part(layer, span, *from).await? else { return Ok(Some(builder)) };
            if part.is_open {
                builder.merge(&part, self.source).await;
                return Ok(Some(builder));
            }
            *from = part.next();
        }
        Ok(None)
    }
}
