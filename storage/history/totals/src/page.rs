//! Lists the records behind a report, a page at a time. The totals show which days have none, and those are not read.
//! Within a day, a [`Locator`] can rule out more.

use std::ops::Range;

use only1mcp_domain::cost::{CostBasis, CostKind, CostPosition, CostRecord};
use only1mcp_domain::ledger::LimitId;
use only1mcp_domain::money::PicoUsd;
use only1mcp_domain::time::{DAY_MS, TimestampMs};

use crate::breakdown::{Breakdown, Condition};
use crate::history::{CostHistory, Scan, Source};
use crate::span::{first_position, round_down};
use crate::sums::{Sums, amount};

/// The records that a [`Breakdown`] with the same period, filter and limit adds up.
pub struct Selection<'a> {
    pub from: CostPosition,
    pub to: TimestampMs,
    pub filter: &'a [Condition<'a>],
    pub limit: Option<LimitId>,
    /// Only calls with usage that had no price.
    pub unpriced_only: bool,
}

#[derive(Default)]
pub struct RecordPage {
    /// Each with the amount that it counts with.
    pub records: Vec<(CostRecord, PicoUsd)>,
    /// Where the next page begins; `None` if this is the last.
    pub next: Option<CostPosition>,
}

/// Finds records without reading them.
pub trait Locator<S: Source>: Send {
    /// Returns the first range from `from` on that may have selected records. It may be empty, but ends after `from`.
    /// `None` if that is unknown for the rest of the day.
    fn locate(
        &mut self,
        history: &CostHistory<'_, S>,
        from: CostPosition,
    ) -> impl Future<Output = Option<Range<CostPosition>>> + Send;
}

impl<S: Source> Locator<S> for () {
    async fn locate(&mut self, _: &CostHistory<'_, S>, _: CostPosition) -> Option<Range<CostPosition>> {
        None
    }
}

/// Reads all records that a locator does not rule out.
pub struct LocatedScan<'a, S, L> {
    history: &'a CostHistory<'a, S>,
    locator: L,
    scan: Scan<'a, S>,
    /// Where `scan` ends.
    next: CostPosition,
}

impl<S: Source, L: Locator<S>> LocatedScan<'_, S, L> {
    /// Works as [`Scan::page`].
    pub async fn page(&mut self) -> Result<Option<Vec<CostRecord>>, S::Error> {
        let history = self.history;
        loop {
            let records = self.scan.page().await?;
            if records.is_some() || self.next.at > history.now {
                return Ok(records);
            }
            let day_end = round_down(self.next.at, DAY_MS).plus_ms(DAY_MS);
            let range = match self.locator.locate(history, self.next).await {
                Some(range) => range,
                None => self.next..first_position(history.next_day_with_records(day_end, history.now).await?),
            };
            (self.scan, self.next) = (history.scan_between(range.start, range.end), range.end);
        }
    }
}

impl<S: Source> CostHistory<'_, S> {
    pub fn scan_located<L>(&self, from: TimestampMs, locator: L) -> LocatedScan<'_, S, L> {
        let next = first_position(from.max(self.expired_before));
        LocatedScan { history: self, locator, scan: self.scan_between(next, next), next }
    }

    /// Returns the first `size` records of a selection, or fewer if it takes too many reads to find them.
    pub async fn page(&self, selection: &Selection<'_>, size: usize) -> Result<RecordPage, S::Error> {
        self.page_with(selection, size, &mut ()).await
    }

    /// Like [`Self::page`], but reads only what the locator finds.
    pub async fn page_with(
        &self,
        selection: &Selection<'_>,
        size: usize,
        locator: &mut impl Locator<S>,
    ) -> Result<RecordPage, S::Error> {
        let (mut page, mut read) = (RecordPage::default(), 0);
        let mut from = selection.from.max(first_position(self.expired_before.max(self.since)));
        let to = selection.to.min(self.now.plus_ms(1));
        while from.at < to {
            let day_end = round_down(from.at, DAY_MS).plus_ms(DAY_MS).min(to);
            let located = locator.locate(self, from).await;
            if located.is_none()
                && from == first_position(round_down(from.at, DAY_MS))
                && !self.has_any(selection, from.at, day_end).await?
            {
                from = first_position(self.next_day_with_records(day_end, to).await?);
                continue;
            }
            let range = located.unwrap_or(from..first_position(day_end));
            let mut scan = self.scan_between(range.start, range.end.min(first_position(to)));
            while let Some(records) = scan.page().await? {
                for record in records {
                    let counted = self.counted(selection, &record).await?;
                    if read >= self.bounds.page_records_read_max
                        || (counted.is_some() && page.records.len() >= size)
                    {
                        page.next = Some(CostPosition::of(&record));
                        return Ok(page);
                    }
                    read += 1;
                    page.records.extend(counted.map(|amount| (record, amount)));
                }
            }
            from = range.end;
        }
        Ok(page)
    }

    async fn has_any(
        &self,
        selection: &Selection<'_>,
        from: TimestampMs,
        to: TimestampMs,
    ) -> Result<bool, S::Error> {
        let query = Breakdown { from, to, by: &[], filter: selection.filter, limit: selection.limit.clone() };
        let groups = self.breakdown(&query).await?.groups;
        let count = |sums: &Sums| {
            if selection.unpriced_only { sums.shares.get(CostBasis::Unpriced).added } else { sums.records }
        };
        Ok(groups.iter().any(|(_, sums)| count(sums) > 0))
    }

    /// Returns the amount that the record counts with, or `None` if it is not selected.
    async fn counted(
        &self,
        selection: &Selection<'_>,
        record: &CostRecord,
    ) -> Result<Option<PicoUsd>, S::Error> {
        let is_unpriced = record.kind == CostKind::Call && record.basis() == CostBasis::Unpriced;
        if (selection.unpriced_only && !is_unpriced) || !self.matches(record, selection.filter).await? {
            return Ok(None);
        }
        Ok(amount(record, selection.limit.as_ref())?)
    }
}
