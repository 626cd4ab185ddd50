//! Lists the records behind a report, a page at a time. The totals show which days have none, and those are not read.

use only1mcp_domain::cost::{CostBasis, CostKind, CostPosition, CostRecord};
use only1mcp_domain::ledger::LimitId;
use only1mcp_domain::money::PicoUsd;
use only1mcp_domain::time::TimestampMs;

use crate::breakdown::{Breakdown, Condition};
use crate::history::{CostHistory, Source};
use crate::span::{DAY_MS, first_position, round_down};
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

impl<S: Source> CostHistory<'_, S> {
    /// Returns the first `size` records of a selection, or fewer if it takes too many reads to find them.
    pub async fn page(&self, selection: &Selection<'_>, size: usize) -> Result<RecordPage, S::Error> {
        let (mut page, mut read) = (RecordPage::default(), 0);
        let mut from = selection.from.max(first_position(self.expired_before.max(self.since)));
        let to = selection.to.min(self.now.plus_ms(1));
        while from.at < to {
            let day_end = round_down(from.at, DAY_MS).plus_ms(DAY_MS).min(to);
            if from == first_position(round_down(from.at, DAY_MS))
                && !self.has_any(selection, from.at, day_end).await?
            {
                from = first_position(self.next_day_with_records(day_end, to).await?);
                continue;
            }
            let mut scan = self.scan_from(from, day_end);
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
            from = first_position(day_end);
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
