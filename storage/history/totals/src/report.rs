//! Adds up the costs of a period: from totals where there are any, and the rest from the records.

use only1mcp_domain::cost::{AdjustmentKind, CostRecord};
use only1mcp_domain::ledger::LimitId;
use only1mcp_domain::time::{DAY_MS, TimestampMs};

use crate::accounts;
use crate::breakdown::{Condition, holds, key_values, write_key};
use crate::correction_days::rest_of_days;
use crate::dimension::{Calendar, Dimension};
use crate::groups::Groups;
use crate::history::{CostHistory, Source};
use crate::joint::{self, Columns};
use crate::part::{Layer, Part, Selected};
use crate::posting::Posting;
use crate::span::{QUARTER_HOUR_MS, first_position, has_hourly_totals, round_down};
use crate::sums::{Sums, TotalsError, amount};
use crate::walk::{Visited, Visitor};

#[derive(Clone)]
pub struct Query<'a> {
    /// The period is `from..to`.
    pub from: TimestampMs,
    pub to: TimestampMs,
    pub by: Dimension<'a>,
    /// If set, only amounts that were posted in USD on this limit count.
    pub limit: Option<LimitId>,
}

/// How a report forms its groups.
#[derive(Clone, Copy)]
pub(crate) enum Grouping<'a> {
    Single(Dimension<'a>),
    Joint { by: &'a [Dimension<'a>], filter: &'a [Condition<'a>] },
    Accounts,
}

#[derive(Clone)]
pub struct Report {
    pub groups: Groups,
    /// The records of the period, including those that the query's limit or filter leaves out.
    pub records: u64,
}

/// A report that is being computed.
struct Tally<'a> {
    grouping: Grouping<'a>,
    limit: Option<&'a LimitId>,
    /// The start of the period.
    start: TimestampMs,
    /// The end of the period, if corrections count at the time of their calls.
    end_by_call: Option<TimestampMs>,
    /// These two are as in [`CostHistory`].
    only_by_call: Option<AdjustmentKind>,
    left_out: &'static [AdjustmentKind],
    /// Whether the records that are visited now were posted after the period.
    is_past_end: bool,
    expired_before: TimestampMs,
    report: Report,
    /// One for each dimension.
    calendars: Vec<Calendar>,
}

impl<S: Source> CostHistory<'_, S> {
    /// Computes a report. Totals that are missing are computed and saved, so a report that failed continues when it is
    /// repeated.
    pub async fn report(&self, query: &Query<'_>) -> Result<Report, S::Error> {
        self.add_up_period(query.from, query.to, Grouping::by(&query.by), query.limit.as_ref()).await
    }

    pub(crate) async fn add_up_period(
        &self,
        from: TimestampMs,
        to: TimestampMs,
        grouping: Grouping<'_>,
        limit: Option<&LimitId>,
    ) -> Result<Report, S::Error> {
        let (start, ended) = (from.max(self.expired_before).max(self.since), to.min(self.now));
        let cache = self.cache.map(|cache| {
            let limit = limit.map(ToString::to_string);
            (
                cache,
                self.report_key(&format!(
                    "{} {limit:?} {} {:?}",
                    start.0,
                    grouping.describe(),
                    (self.correction_days.is_some(), self.only_by_call, self.left_out)
                )),
            )
        });
        // To continue within a day without hourly totals, the rest of its records would have to be read.
        let earlier = cache.and_then(|(cache, key)| cache.find(key, ended)).filter(|earlier| {
            earlier.until >= round_down(ended, DAY_MS) || has_hourly_totals(earlier.until, self.now)
        });
        let earlier =
            earlier.filter(|earlier| self.is_worth_continuing(earlier.until, earlier.newest, ended));
        let resumed_at = earlier.as_ref().map_or(start, |earlier| earlier.until);
        let dimensions = if let Grouping::Joint { by, .. } = grouping { by.len() } else { 1 };
        let mut tally = Tally {
            grouping,
            limit,
            start,
            end_by_call: self.correction_days.as_ref().map(|_| to),
            only_by_call: self.only_by_call,
            left_out: self.left_out,
            is_past_end: false,
            expired_before: self.expired_before,
            report: match earlier {
                Some(earlier) => Report::clone(&earlier.report),
                None => Report { groups: Groups::new(self.bounds), records: 0 },
            },
            calendars: vec![Calendar::default(); dimensions],
        };
        let at = self.visit_ended(&mut tally, resumed_at, ended, resumed_at > start).await?;
        if let Some((cache, key)) = cache.filter(|_| resumed_at < ended) {
            cache.keep(key, ended, self.newest(), &tally.report);
        }
        // More records may still be posted at the current log time, so these are not cached.
        self.visit_records(&mut tally, first_position(at), first_position(to)).await?;
        let records = tally.report.records;
        tally.is_past_end = true;
        for (from, to) in rest_of_days(self.correction_days.as_deref().unwrap_or_default(), to) {
            let at = self.visit_ended(&mut tally, from, to.min(self.now), false).await?;
            self.visit_records(&mut tally, first_position(at), first_position(to)).await?;
        }
        Ok(Report { records, ..tally.report })
    }
}

impl<E: From<TotalsError>> Visitor<E> for Tally<'_> {
    fn layer(&self) -> Layer {
        match self.grouping {
            Grouping::Joint { by, filter } => joint::layer(by, filter),
            Grouping::Single(_) | Grouping::Accounts => Layer::Single,
        }
    }

    fn unbroken_until(&self, at: TimestampMs, until: TimestampMs) -> Result<TimestampMs, TotalsError> {
        self.grouping.unbroken_until(at, until)
    }

    fn part(&mut self, part: &Part, at: TimestampMs) -> Result<Visited, E> {
        let limit = self.limit.map(ToString::to_string).unwrap_or_default();
        let rows = match self.grouping {
            Grouping::Single(by) => part.select(by, &limit, self.expired_before),
            Grouping::Joint { by, filter } => {
                let columns = Columns::of(by, filter, at)?;
                match joint::only_condition(by, filter) {
                    Some(condition) => columns.select_single(condition, part, &limit, self.expired_before),
                    None => columns.select(part, &limit, self.expired_before),
                }
            }
            Grouping::Accounts => part.accounts(),
        };
        let Some(mut rows) = rows else { return Ok(Visited::Malformed) };
        if self.needs_records(&rows) {
            return Ok(Visited::NeedsRecords);
        }
        rows.retain(|row| self.counts(row.corrected_ms.map(TimestampMs), &row.correction));
        self.add_rows(rows, part.records, at)?;
        Ok(Visited::Added)
    }

    fn needs_original(&self, correction: Posting<'_>) -> bool {
        self.counts(Some(correction.call_time()), correction.record.correction())
    }

    fn record(&mut self, posting: Posting<'_>) -> Result<(), E> {
        let corrected = posting.record.corrects.map(|_| posting.call_time());
        if !self.counts(corrected, posting.record.correction()) {
            return Ok(());
        }
        let redated = corrected.filter(|_| self.is_by_call(posting.record.correction()));
        let redated = redated.map(|log_time| CostRecord { log_time, ..posting.record.clone() });
        Ok(self.add_record(Posting { record: redated.as_ref().unwrap_or(posting.record), ..posting })?)
    }
}

impl<'a> Grouping<'a> {
    pub(crate) fn by(dimension: &'a Dimension<'a>) -> Self {
        match dimension.is_unbounded() {
            true => Self::Joint { by: std::slice::from_ref(dimension), filter: &[] },
            false => Self::Single(*dimension),
        }
    }

    /// Returns its dimensions and conditions.
    fn parts(&self) -> (&[Dimension<'a>], &[Condition<'a>]) {
        match self {
            Self::Single(by) => (std::slice::from_ref(by), &[]),
            Self::Joint { by, filter } => (by, filter),
            Self::Accounts => (&[], &[]),
        }
    }

    /// Returns a text that no other grouping has.
    fn describe(self) -> String {
        match self {
            Self::Single(by) => format!("single {}", by.describe()),
            Self::Joint { by, filter } => {
                let by: Vec<_> = by.iter().map(|by| by.describe()).collect();
                let filter: Vec<_> = filter.iter().map(|one| (one.dimension.describe(), one.value)).collect();
                format!("joint {by:?} {filter:?}")
            }
            Self::Accounts => "accounts".to_owned(),
        }
    }

    /// Returns the time, at most `until`, up to which one span that begins at `at` may reach. Joint totals have no
    /// times, so their span must lie within one day or month of the report.
    fn unbroken_until(self, at: TimestampMs, mut until: TimestampMs) -> Result<TimestampMs, TotalsError> {
        let Self::Joint { by, filter } = self else { return Ok(until) };
        for dimension in by.iter().chain(filter.iter().map(|condition| &condition.dimension)) {
            if let Dimension::Period { zones, zone, kind } = *dimension {
                until = until.min(zones.period(zone, kind, at).ok_or(TotalsError::OutsideCalendar)?.end);
            }
        }
        Ok(until)
    }
}

impl Tally<'_> {
    /// Whether a correction with this code counts at the time of its call.
    fn is_by_call(&self, correction: &str) -> bool {
        self.end_by_call.is_some() && self.only_by_call.is_none_or(|kind| kind.code() == correction)
    }

    /// Whether a record counts, given the time of the call that it corrects and the code of the correction.
    fn counts(&self, corrected: Option<TimestampMs>, correction: &str) -> bool {
        let by_call = self.end_by_call.zip(corrected).filter(|_| self.is_by_call(correction));
        self.left_out.iter().all(|kind| kind.code() != correction)
            && by_call.map_or(!self.is_past_end, |(end, at)| (self.start..end).contains(&at))
    }

    /// Whether a row cannot tell if the calls that it corrects are within the period, or in which group.
    fn needs_records(&self, rows: &[Selected]) -> bool {
        let is_divided = |at: TimestampMs| {
            let quarter_hour = round_down(at, QUARTER_HOUR_MS);
            quarter_hour < at && rows.iter().any(|row| row.corrected_ms == Some(quarter_hour.0))
        };
        let is_by_period = matches!(self.grouping, Grouping::Joint { by, .. } if by.iter().any(|by| matches!(by, Dimension::Period { .. })));
        let is_regrouped = || {
            is_by_period
                && rows.iter().filter(|row| self.is_by_call(&row.correction)).any(|row| {
                    row.corrected_ms.is_some_and(|ms| self.counts(Some(TimestampMs(ms)), &row.correction))
                })
        };
        is_divided(self.start) || self.end_by_call.is_some_and(|end| is_divided(end) || is_regrouped())
    }

    /// `at` is the start of the rows' span.
    fn add_rows(
        &mut self,
        rows: Vec<Selected>,
        records: u64,
        mut at: TimestampMs,
    ) -> Result<(), TotalsError> {
        self.report.records += records;
        for Selected { mut key, sums, corrected_ms, correction } in rows {
            let call_ms = corrected_ms.filter(|_| self.is_by_call(&correction));
            if let Grouping::Single(Dimension::Period { zones, zone, kind }) = self.grouping
                && let Some(calendar) = self.calendars.first_mut()
            {
                let posted_ms = key.parse().map_err(|_| TotalsError::OutsideCalendar)?;
                at = TimestampMs(call_ms.unwrap_or(posted_ms));
                key = calendar.key(zones, zone, kind, at)?;
            }
            self.add(&key, sums, at, corrected_ms.map(TimestampMs))?;
        }
        Ok(())
    }

    fn add_record(&mut self, posting: Posting<'_>) -> Result<(), TotalsError> {
        let record = posting.record;
        self.report.records += 1;
        if matches!(self.grouping, Grouping::Accounts) {
            return accounts::charges(record).try_for_each(|(key, sums)| self.report.groups.add(&key, &sums));
        }
        let (by, filter) = self.grouping.parts();
        let Some(amount) = amount(record, self.limit)? else { return Ok(()) };
        if !holds(filter, posting)? {
            return Ok(());
        }
        let values = by.iter().zip(&mut self.calendars).map(|(by, calendar)| by.key(posting, calendar));
        let mut key = String::new();
        write_key(&mut key, values.collect::<Result<Vec<_>, _>>()?.into_iter());
        self.add(
            &key,
            Sums::of(posting, amount)?,
            record.log_time,
            record.corrects.map(|corrected| corrected.at),
        )
    }

    /// Adds sums that were posted at `at`. If they correct calls of the time `corrected`, their numbers of calls count only
    /// together with those.
    fn add(
        &mut self,
        key: &str,
        mut sums: Sums,
        at: TimestampMs,
        corrected: Option<TimestampMs>,
    ) -> Result<(), TotalsError> {
        let (by, filter) = self.grouping.parts();
        if let Some(corrected) = corrected {
            let separates = |dimension: &Dimension<'_>| match *dimension {
                Dimension::Kind => true,
                Dimension::Period { zones, zone, kind } => {
                    zones.period(zone, kind, at).is_none_or(|period| !period.contains(corrected))
                }
                Dimension::None
                | Dimension::Basis
                | Dimension::Attribute(_)
                | Dimension::Tag(_)
                | Dimension::CallerGroup(_) => false,
            };
            if corrected < self.start || filter.iter().any(|condition| separates(&condition.dimension)) {
                sums.shares.take_calls();
            } else if by.iter().any(separates) {
                self.report.groups.corrected_across.add(&sums.shares.take_calls())?;
            }
        }
        let ids = key_values(key, by.len()).zip(by).find_map(|(value, by)| match by {
            Dimension::CallerGroup(resolver) => Some(resolver.ids(value)),
            _ => None,
        });
        let Some(ids) = ids else { return self.report.groups.add(key, &sums) };
        self.report.groups.counted_once.get_or_insert_default().add(&sums)?;
        let (values, mut key) = (Vec::from_iter(key_values(key, by.len())), String::new());
        for id in ids.iter().copied().chain(ids.is_empty().then_some("")) {
            let values =
                values.iter().zip(by).map(|(value, by)| if by.is_caller_group() { id } else { *value });
            write_key(&mut key, values);
            self.report.groups.add(&key, &sums)?;
        }
        Ok(())
    }
}
