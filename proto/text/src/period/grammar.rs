//! Parses periods.

use jiff::ToSpan as _;
use jiff::civil::Date;

use super::CalendarUnit::{self, Day, FiscalQuarter, FiscalYear, Month, Quarter, Week, Year};
use super::{PeriodError, ReportingCalendar, TimeRange};
use crate::time_input::{duration, time_in_zone};

/// What may follow `this-` and `last-`.
const RELATIVE_UNITS: [(&str, CalendarUnit); 6] = [
    ("week", Week),
    ("month", Month),
    ("quarter", Quarter),
    ("year", Year),
    ("fiscal-quarter", FiscalQuarter),
    ("fiscal-year", FiscalYear),
];

impl ReportingCalendar {
    /// Parses a named period, a duration up to now, or a range. `FIRST..=LAST` includes its end. `FROM..TO` excludes
    /// a day or a time, and includes anything longer.
    pub fn parse(&self, text: &str, now_ms: u64) -> Result<TimeRange, PeriodError> {
        let range = match (text.split_once(".."), duration(text)) {
            (Some((from, to)), _) => {
                TimeRange { from_ms: self.moment(from, now_ms)?, to_ms: self.end(to, now_ms)? }
            }
            (None, Ok(length)) => TimeRange { from_ms: now_ms.saturating_sub(length), to_ms: now_ms },
            (None, Err(_)) => {
                self.named(text, now_ms).ok_or_else(|| PeriodError::NotAPeriod(text.to_owned()))?
            }
        };
        if range.from_ms < range.to_ms { Ok(range) } else { Err(PeriodError::Empty(text.to_owned())) }
    }

    /// Parses a time, a duration before now, or a named period, which stands for its start.
    pub fn moment(&self, text: &str, now_ms: u64) -> Result<u64, PeriodError> {
        self.named(text, now_ms)
            .map(|range| range.from_ms)
            .or_else(|| Some(now_ms.saturating_sub(duration(text).ok()?)))
            .or_else(|| time_in_zone(text.trim(), self.zone()).ok())
            .ok_or_else(|| PeriodError::NotATime(text.to_owned()))
    }

    /// Returns a notice if `text` is a `FROM..TO` that leaves out the day that it names.
    pub fn exclusion_notice(&self, text: &str, now_ms: u64) -> Option<String> {
        let (from, to) = text.split_once("..")?;
        let (day, _) = self.unit(to, now_ms).filter(|(_, unit)| *unit == Day)?;
        Some(format!("{day} is excluded; to include it, write {from}..={to}"))
    }

    /// Parses a period that is neither a range nor a duration.
    pub fn named(&self, text: &str, now_ms: u64) -> Option<TimeRange> {
        match self.unit(text, now_ms) {
            Some((first, unit)) => self.starting(first, unit),
            None => self.last_days(text, now_ms),
        }
    }

    fn end(&self, text: &str, now_ms: u64) -> Result<u64, PeriodError> {
        let (text, is_inclusive) = text.strip_prefix('=').map_or((text, false), |last| (last, true));
        let start_ms = self.moment(text, now_ms)?;
        let is_day = matches!(self.unit(text, now_ms), Some((_, Day)));
        match self.named(text, now_ms) {
            Some(last) if is_inclusive || !is_day => Ok(last.to_ms),
            None if is_inclusive => Err(PeriodError::InclusiveTime(text.to_owned())),
            _ => Ok(start_ms),
        }
    }

    /// Parses `last-7-days`, which includes today.
    fn last_days(&self, text: &str, now_ms: u64) -> Option<TimeRange> {
        let text = text.trim().to_ascii_lowercase();
        let days: u16 = text.strip_prefix("last-")?.strip_suffix("-days")?.parse().ok()?;
        let first = self.date(now_ms).checked_sub(i32::from(days.checked_sub(1)?).days()).ok()?;
        Some(TimeRange { from_ms: self.start_ms(first).unwrap_or(0), ..self.containing(Day, now_ms)? })
    }

    /// Parses the name of one unit, and returns its first day.
    fn unit(&self, text: &str, now_ms: u64) -> Option<(Date, CalendarUnit)> {
        let (text, today) = (text.trim().to_ascii_lowercase(), self.date(now_ms));
        let (head, part) =
            text.split_once('-').map_or((text.as_str(), None), |(head, part)| (head, Some(part)));
        match (head, part) {
            ("today", None) => Some((today, Day)),
            ("yesterday", None) => Some((today.yesterday().ok()?, Day)),
            ("this" | "last", Some(part)) => {
                let (_, unit) = RELATIVE_UNITS.into_iter().find(|(name, _)| *name == part)?;
                let current = self.first_day(unit, today)?;
                Some((if head == "this" { current } else { current.checked_sub(unit.length()).ok()? }, unit))
            }
            _ => day(&text).map(|day| (day, Day)).or_else(|| self.numbered(head, part)),
        }
    }

    /// Parses a year or a fiscal year, or a part of it.
    fn numbered(&self, year: &str, part: Option<&str>) -> Option<(Date, CalendarUnit)> {
        let (digits, whole, quarter) = match year.strip_prefix("fy") {
            Some(digits) => (digits, FiscalYear, FiscalQuarter),
            None => (year, Year, Quarter),
        };
        // A fiscal year is named after the year in which it ends, so it contains that year's January.
        let first = self.first_day(whole, Date::new(digits.parse().ok()?, 1, 1).ok()?)?;
        let Some(part) = part else { return Some((first, whole)) };
        if let Some(number) = part.strip_prefix('q') {
            return Some((first.checked_add((index(number, 4)? * 3).months()).ok()?, quarter));
        }
        match part.strip_prefix('w') {
            _ if whole == FiscalYear => None,
            Some(number) => {
                // Source: ISO 8601. Week 1 contains January 4, and a week belongs to the year of its Thursday.
                let monday =
                    self.first_day(Week, first.checked_add((3 + index(number, 53)? * 7).days()).ok()?)?;
                (monday.checked_add(3.days()).ok()?.year() == first.year()).then_some((monday, Week))
            }
            None => Some((first.checked_add(index(part, 12)?.months()).ok()?, Month)),
        }
    }
}

/// The parser of dates also accepts a time, and drops it.
fn day(text: &str) -> Option<Date> {
    text.parse().ok().filter(|_| text.bytes().all(|byte| byte.is_ascii_digit() || byte == b'-'))
}

/// Parses a number from 1 to `max`, and counts it from 0.
fn index(digits: &str, max: i32) -> Option<i32> {
    digits.parse::<i32>().ok().filter(|number| (1..=max).contains(number)).map(|number| number - 1)
}
