//! Adds up the costs of a period: whole days and hours from their totals, and the rest from the records.

use std::borrow::Cow;

use only1mcp_domain::cost::{Cost, CostRecord};
use only1mcp_domain::ledger::LimitId;
use only1mcp_domain::time::TimestampMs;

use crate::dimension::{Calendar, Dimension};
use crate::groups::Groups;
use crate::history::{CostHistory, Source};
use crate::part::Part;
use crate::span::{HOUR_MS, Span, first_position, round_down};
use crate::sums::{Sums, TotalsError, amount};

#[derive(Clone)]
pub struct Query<'a> {
    /// The period is `from..to`.
    pub from: TimestampMs,
    pub to: TimestampMs,
    pub by: Dimension<'a>,
    /// If set, only amounts that were posted in USD on this limit count.
    pub limit: Option<LimitId>,
}

pub struct Report {
    pub groups: Groups,
    /// The records of the period, including those that the query's limit leaves out.
    pub records: u64,
    calendar: Calendar,
}

impl<S: Source> CostHistory<'_, S> {
    /// Computes a report. Totals that are missing are computed and saved, so a report that failed continues when it is
    /// repeated.
    pub async fn report(&self, query: &Query<'_>) -> Result<Report, S::Error> {
        let mut report =
            Report { groups: Groups::new(self.bounds), records: 0, calendar: Calendar::default() };
        let ended = query.to.min(self.now);
        let mut at = query.from.max(self.expired_before);
        while at < query.to {
            if let Some(span) = Span::longest(at, ended, self.now) {
                at = self.add_totals(&mut report, query, span, ended).await?;
                continue;
            }
            let next_hour = round_down(at, HOUR_MS).plus_ms(HOUR_MS);
            let to = if next_hour < ended { next_hour } else { query.to };
            let mut scan = self.scan(at, to);
            while let Some(records) = scan.page().await? {
                for record in &records {
                    let original = self.original(record).await?;
                    report.add_record(query, record, original.as_ref().unwrap_or(record).cost.as_deref())?;
                }
            }
            at = to;
        }
        Ok(report)
    }

    /// Adds the totals of a span. Returns the time at which the report continues.
    async fn add_totals(
        &self,
        report: &mut Report,
        query: &Query<'_>,
        span: Span,
        ended: TimestampMs,
    ) -> Result<TimestampMs, S::Error> {
        let limit = query.limit.as_ref().map(ToString::to_string).unwrap_or_default();
        let select = |part: Part| {
            Some((part.select(query.by, &limit, self.expired_before)?, part.records, part.next()))
        };
        let mut from = first_position(span.start());
        while from.at < span.end() {
            let stored = self.load_part(span, from).await?.and_then(select);
            let (rows, records, next) = match stored {
                Some(selected) => selected,
                None => {
                    select(self.build_part(span, from, ended, true).await?).ok_or(TotalsError::Malformed)?
                }
            };
            report.add_rows(query, rows, records)?;
            from = next;
        }
        Ok(from.at)
    }
}

impl Report {
    fn add_rows(
        &mut self,
        query: &Query<'_>,
        rows: Vec<(String, Sums)>,
        records: u64,
    ) -> Result<(), TotalsError> {
        self.records += records;
        for (mut key, sums) in rows {
            if let Dimension::Period { zones, zone, kind } = query.by {
                let quarter_hour = TimestampMs(key.parse().map_err(|_| TotalsError::OutsideCalendar)?);
                key = self.calendar.key(zones, zone, kind, quarter_hour)?;
            }
            self.groups.add(&key, &sums)?;
        }
        Ok(())
    }

    /// Adds a record. `cost` is the cost of the call that the record is about.
    fn add_record(
        &mut self,
        query: &Query<'_>,
        record: &CostRecord,
        cost: Option<&Cost>,
    ) -> Result<(), TotalsError> {
        self.records += 1;
        let Some(amount) = amount(record, query.limit.as_ref())? else { return Ok(()) };
        let key: Cow<'_, str> = match query.by {
            Dimension::None => "".into(),
            Dimension::Kind => record.kind.text().into(),
            Dimension::Period { zones, zone, kind } => {
                self.calendar.key(zones, zone, kind, record.log_time)?.into()
            }
            Dimension::Attribute(attribute) => attribute.key(&record.tenant, cost),
            Dimension::Tag(tag) => cost.and_then(|cost| cost.tags.get(tag)).map_or("", String::as_str).into(),
        };
        self.groups.add(&key, &Sums::of(record, amount)?)
    }
}
