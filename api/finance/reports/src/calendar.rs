//! When the runs of a schedule are due, and which period each covers. Periods follow the calendar of the schedule's
//! time zone, so they have no gaps or overlaps when clocks change.

use jiff::civil::{Date, Time};
use jiff::tz::TimeZone;
use jiff::{ToSpan as _, ZonedDateTime};
use only1mcp_cluster::Period;
use only1mcp_domain::model::{Frequency, Schedule};
use only1mcp_text::period::{CalendarUnit, ReportingCalendar, TimeRange};
use only1mcp_text::time;

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Run {
    pub due_ms: u64,
    pub period: Period,
}

#[derive(Clone, Debug)]
pub struct Calendar {
    reporting: ReportingCalendar,
    frequency: Frequency,
    delay_days: u8,
    time: Time,
    is_month_to_date: bool,
}

pub(crate) fn local(ms: u64, zone: &TimeZone) -> Option<ZonedDateTime> {
    Some(time::timestamp(ms)?.to_zoned_datetime(zone.clone()))
}

pub(crate) fn start_ms(date: Date, zone: &TimeZone) -> Option<u64> {
    u64::try_from(date.to_zoned_datetime(zone.clone()).ok()?.timestamp().as_millisecond()).ok()
}

pub(crate) fn range(Period { from_ms, to_ms }: Period) -> TimeRange {
    TimeRange { from_ms, to_ms }
}

impl Calendar {
    /// Errors: the schedule's time zone is unknown.
    pub fn of(schedule: &Schedule) -> Result<Self, String> {
        // `apply` refuses an invalid month.
        let calendar = ReportingCalendar::new(schedule.zone(), schedule.fiscal_year_start.min(12));
        let time = schedule.time_of_day().and_then(|(hour, minute)| Time::new(hour, minute, 0, 0).ok());
        Ok(Self {
            reporting: calendar.map_err(|error| error.to_string())?,
            frequency: schedule.frequency(),
            delay_days: schedule.delay_days().unwrap_or_default(),
            time: time.unwrap_or_default(),
            is_month_to_date: schedule.is_month_to_date(),
        })
    }

    pub fn zone(&self) -> &TimeZone {
        self.reporting.zone()
    }

    /// Returns the first run that is due after `since_ms` and whose period ends after `until_ms`. The second condition
    /// keeps a period from being repeated or lost when the time of the runs is changed.
    pub fn next(&self, since_ms: u64, until_ms: u64) -> Option<Run> {
        if self.frequency == Frequency::OnDemand {
            return None;
        }
        let current = self.first_day(local(since_ms.max(until_ms), self.zone())?.date())?;
        std::iter::successors(Some(current), |day| day.checked_add(self.unit().length()).ok())
            .map_while(|end| self.run_ending(end))
            .find(|run| run.due_ms > since_ms && run.period.to_ms > until_ms)
    }

    /// Returns the latest period that has ended.
    pub fn last_period(&self, now_ms: u64) -> Option<Period> {
        Some(self.run_ending(self.first_day(local(now_ms, self.zone())?.date())?)?.period)
    }

    /// Returns what a manual run for `period` covers. A month-to-date file replaces the earlier ones of its month, so it
    /// includes every day of that month that has ended.
    pub fn requested(&self, period: Period, now_ms: u64) -> Option<Period> {
        let period = self.covered(period)?;
        if !self.is_month_to_date {
            return Some(period);
        }
        let end = self.month(period)?.1.min(local(now_ms, self.zone())?.date());
        Some(Period { to_ms: period.to_ms.max(start_ms(end, self.zone())?), ..period })
    }

    fn covered(&self, period: Period) -> Option<Period> {
        let last_day = local(period.to_ms.checked_sub(1)?, self.zone())?.date();
        let from_ms = if self.is_month_to_date {
            start_ms(last_day.first_of_month(), self.zone())?
        } else {
            period.from_ms
        };
        Some(Period { from_ms, to_ms: period.to_ms })
    }

    /// Names a period in subjects and file names: `2026-11-03`, `2026-11`, `2026-Q4`, `2026`, or its first and last day.
    pub fn label(&self, period: Period) -> String {
        self.calendar_label(period).unwrap_or_else(|| {
            let time = |ms: u64| time::in_zone(ms, self.zone(), "%FT%H%M").unwrap_or_else(|| ms.to_string());
            format!("{}_{}", time(period.from_ms), time(period.to_ms))
        })
    }

    /// Names the files of a period. All month-to-date runs of one month share a name.
    pub fn file_label(&self, period: Period) -> String {
        let month = self.month(period).filter(|_| self.is_month_to_date);
        month.map_or_else(|| self.label(period), |(first, _)| first.strftime("%Y-%m").to_string())
    }

    /// Returns the first day of the month in which the period begins, and that of the following month.
    pub fn month(&self, period: Period) -> Option<(Date, Date)> {
        let first = local(period.from_ms, self.zone())?.date().first_of_month();
        Some((first, first.checked_add(1.month()).ok()?))
    }

    /// Whether the period is exactly one calendar month.
    pub fn is_month(&self, period: Period) -> bool {
        self.reporting.containing(CalendarUnit::Month, period.from_ms) == Some(range(period))
    }

    /// Returns the first and the last day of a period, and the zone.
    pub fn describe(&self, period: Period) -> String {
        self.reporting.describe(range(period))
    }

    fn calendar_label(&self, period: Period) -> Option<String> {
        let range = range(period);
        self.reporting.whole_days(range)?;
        Some(self.reporting.unit_name(range).unwrap_or_else(|| self.reporting.days(range).join("_")))
    }

    fn unit(&self) -> CalendarUnit {
        match self.frequency {
            Frequency::Daily => CalendarUnit::Day,
            Frequency::Weekly => CalendarUnit::Week,
            Frequency::Monthly | Frequency::OnDemand => CalendarUnit::Month,
            Frequency::Quarterly => CalendarUnit::FiscalQuarter,
            Frequency::Yearly => CalendarUnit::FiscalYear,
        }
    }

    /// Returns the first day of the period that contains `day`.
    fn first_day(&self, day: Date) -> Option<Date> {
        self.reporting.first_day(self.unit(), day)
    }

    /// Returns the run of the period that ends when the day `end` begins. A time that the clocks skip moves forward by
    /// the length of the gap, and one that they repeat means its first occurrence.
    fn run_ending(&self, end: Date) -> Option<Run> {
        let first = end.checked_sub(self.unit().length()).ok()?;
        let period = Period { from_ms: start_ms(first, self.zone())?, to_ms: start_ms(end, self.zone())? };
        let due = end.checked_add(i32::from(self.delay_days).days()).ok()?.to_datetime(self.time);
        let due = due.to_zoned_datetime(self.zone().clone()).ok()?;
        Some(Run {
            due_ms: u64::try_from(due.timestamp().as_millisecond()).ok()?,
            period: self.covered(period)?,
        })
    }
}
