//! Calendar arithmetic in a time zone and with a fiscal year.

use jiff::civil::Date;
use jiff::tz::TimeZone;
use jiff::{Span, ToSpan as _};

use super::PeriodError;
use crate::time;

/// A period. The end is exclusive.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct TimeRange {
    pub from_ms: u64,
    pub to_ms: u64,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum CalendarUnit {
    Day,
    /// Monday to Sunday.
    Week,
    Month,
    Quarter,
    Year,
    FiscalQuarter,
    FiscalYear,
}

impl CalendarUnit {
    pub fn length(self) -> Span {
        match self {
            Self::Day => 1.day(),
            Self::Week => 7.days(),
            Self::Month => 1.month(),
            Self::Quarter | Self::FiscalQuarter => 3.months(),
            Self::Year | Self::FiscalYear => 12.months(),
        }
    }
}

/// Returns the time zone with an IANA name. An empty name is UTC.
pub fn zone(name: &str) -> Result<TimeZone, String> {
    ReportingCalendar::new(name, 0).map(|calendar| calendar.zone).map_err(|error| error.to_string())
}

/// The time zone in which days begin, and the month in which the fiscal year does.
#[derive(Clone, Debug)]
pub struct ReportingCalendar {
    zone: TimeZone,
    /// 1 to 12.
    pub(super) fiscal_year_start: i8,
}

impl ReportingCalendar {
    pub const UTC: Self = Self { zone: TimeZone::UTC, fiscal_year_start: 1 };

    /// An empty zone is UTC, and the month 0 is January.
    pub fn new(zone: &str, fiscal_year_start: u32) -> Result<Self, PeriodError> {
        let month = i8::try_from(fiscal_year_start.max(1)).ok().filter(|month| *month <= 12);
        let found = TimeZone::get(if zone.is_empty() { "UTC" } else { zone });
        Ok(Self {
            zone: found.map_err(|_| PeriodError::UnknownZone(zone.to_owned()))?,
            fiscal_year_start: month.ok_or(PeriodError::NotAMonth(fiscal_year_start))?,
        })
    }

    pub fn zone(&self) -> &TimeZone {
        &self.zone
    }

    pub fn zone_name(&self) -> &str {
        self.zone.iana_name().unwrap_or("UTC")
    }

    /// Whether the fiscal year differs from the calendar year.
    pub fn has_fiscal_year(&self) -> bool {
        self.fiscal_year_start != 1
    }

    /// Returns the day of a time, or the calendar's last day for a time beyond it.
    pub fn date(&self, ms: u64) -> Date {
        time::clamped(ms).to_zoned_datetime(self.zone.clone()).date()
    }

    /// Returns the first moment of a day from 1970 on, even if the clocks changed at midnight.
    pub fn start_ms(&self, day: Date) -> Option<u64> {
        let ms = day.to_zoned_datetime(self.zone.clone()).ok()?.timestamp().as_millisecond();
        // East of Greenwich, 1970 began before the epoch.
        (day.year() >= 1970).then(|| u64::try_from(ms).unwrap_or(0))
    }

    pub fn is_day_start(&self, ms: u64) -> bool {
        self.start_ms(self.date(ms)) == Some(ms)
    }

    /// Returns the first day of the unit that contains `day`.
    pub fn first_day(&self, unit: CalendarUnit, day: Date) -> Option<Date> {
        let (months, start): (i8, i8) = match unit {
            CalendarUnit::Day => return Some(day),
            CalendarUnit::Week => return day.checked_sub(day.weekday().to_monday_zero_offset().days()).ok(),
            CalendarUnit::Month => (1, 1),
            CalendarUnit::Quarter => (3, 1),
            CalendarUnit::Year => (12, 1),
            CalendarUnit::FiscalQuarter => (3, self.fiscal_year_start),
            CalendarUnit::FiscalYear => (12, self.fiscal_year_start),
        };
        day.first_of_month().checked_sub((day.month() - start).rem_euclid(months).months()).ok()
    }

    /// Returns the day, month or other unit that contains a time.
    pub fn containing(&self, unit: CalendarUnit, ms: u64) -> Option<TimeRange> {
        self.starting(self.first_day(unit, self.date(ms))?, unit)
    }

    pub(super) fn starting(&self, first: Date, unit: CalendarUnit) -> Option<TimeRange> {
        let end = first.checked_add(unit.length()).ok()?;
        Some(TimeRange { from_ms: self.start_ms(first)?, to_ms: self.start_ms(end)? })
    }

    /// Returns the period of as many months, days or milliseconds that ends where `period` begins. If `period` is still
    /// running, only as much of the earlier one counts, so that half a month is not compared with a whole one.
    pub fn previous(&self, period: TimeRange, now_ms: u64) -> Result<TimeRange, PeriodError> {
        let TimeRange { from_ms, to_ms } = period;
        let earlier = self.previous_start(period).or_else(|| from_ms.checked_sub(to_ms - from_ms));
        let earlier = earlier.ok_or(PeriodError::NoPrevious)?;
        let is_running = from_ms < now_ms && now_ms < to_ms;
        let end = if is_running { from_ms.min(earlier + (now_ms - from_ms)) } else { from_ms };
        Ok(TimeRange { from_ms: earlier, to_ms: end })
    }

    fn previous_start(&self, period: TimeRange) -> Option<u64> {
        let (from, to) = self.whole_days(period)?;
        let length = if from.day() == 1 && to.day() == 1 {
            let months = |date: Date| i64::from(date.year()) * 12 + i64::from(date.month());
            Span::new().try_months(months(to) - months(from)).ok()?
        } else {
            to.since(from).ok()?
        };
        self.start_ms(from.checked_sub(length).ok()?)
    }

    /// Returns the first day and the day after the last, if the period consists of whole days.
    pub fn whole_days(&self, TimeRange { from_ms, to_ms }: TimeRange) -> Option<(Date, Date)> {
        (self.is_day_start(from_ms) && self.is_day_start(to_ms))
            .then(|| (self.date(from_ms), self.date(to_ms)))
    }
}
