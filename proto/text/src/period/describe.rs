//! Names periods, and says which days they cover.

use super::CalendarUnit::{Day, FiscalQuarter, FiscalYear, Month, Quarter, Year};
use super::{ReportingCalendar, TimeRange};
use crate::time;

impl TimeRange {
    /// Returns the values of `$period_start` and `$period_end` in SQL queries.
    pub fn query_parameters(self) -> [(String, String); 2] {
        [("period_start", self.from_ms), ("period_end", self.to_ms)]
            .map(|(name, ms)| (name.to_owned(), time::time_text(ms)))
    }
}

impl ReportingCalendar {
    /// Formats a time in the calendar's zone; the plain number if it is out of range.
    pub fn format(&self, ms: u64, pattern: &str) -> String {
        time::in_zone(ms, self.zone(), pattern).unwrap_or_else(|| ms.to_string())
    }

    /// Returns the first and the last day of which the period covers any part.
    pub fn days(&self, TimeRange { from_ms, to_ms }: TimeRange) -> [String; 2] {
        [from_ms, to_ms.saturating_sub(1).max(from_ms)].map(|ms| self.date(ms).to_string())
    }

    /// Returns `2026-07-01 through 2026-09-30 (UTC)`, with the time of a bound that lies within a day.
    pub fn describe(&self, range: TimeRange) -> String {
        let [first, last] = self.days(range);
        let time = |ms: u64| self.format(ms, if ms.is_multiple_of(60_000) { "%F %H:%M" } else { "%F %T" });
        let start = match range.from_ms {
            0 => "the beginning".to_owned(),
            ms if self.is_day_start(ms) => first,
            ms => time(ms),
        };
        let (word, end) =
            if self.is_day_start(range.to_ms) { ("through", last) } else { ("until", time(range.to_ms)) };
        format!("{start} {word} {end} ({})", self.zone_name())
    }

    /// Returns a text that [`Self::parse`] reads as this period at any time.
    pub fn name(&self, range: TimeRange) -> String {
        let TimeRange { from_ms, to_ms } = range;
        self.unit_name(range).unwrap_or_else(|| match self.whole_days(range) {
            Some((first, end)) if first.day() == 1 && end.day() == 1 => {
                [from_ms, to_ms.saturating_sub(1)].map(|ms| self.format(ms, "%Y-%m")).join("..")
            }
            Some(_) => self.days(range).join("..="),
            None => [from_ms, to_ms].map(time::time_text).join(".."),
        })
    }

    /// Names a period that is exactly one day, month, quarter or year. A calendar quarter keeps its name if it is a
    /// fiscal one too.
    pub fn unit_name(&self, range: TimeRange) -> Option<String> {
        let units = [Day, Month, Quarter, Year, FiscalQuarter, FiscalYear];
        let unit = units.into_iter().find(|unit| self.containing(*unit, range.from_ms) == Some(range))?;
        let first = self.date(range.from_ms);
        let (year, month) = (first.year(), first.month());
        let fiscal_year = year + i16::from(month >= self.fiscal_year_start);
        Some(match unit {
            Month => format!("{year}-{month:02}"),
            Quarter => format!("{year}-Q{}", (month + 2) / 3),
            Year => year.to_string(),
            FiscalQuarter => {
                format!("FY{fiscal_year}-Q{}", (month - self.fiscal_year_start).rem_euclid(12) / 3 + 1)
            }
            FiscalYear => format!("FY{fiscal_year}"),
            _ => first.to_string(),
        })
    }
}
