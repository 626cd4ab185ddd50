//! Calendar months and dates.

use std::fmt;

use jiff::civil::Date;
use only1mcp_domain::time::TimestampMs;
use only1mcp_text::period::{CalendarUnit, ReportingCalendar};

use crate::error::ChargebackError;

const NAMES: [&str; 12] = [
    "January",
    "February",
    "March",
    "April",
    "May",
    "June",
    "July",
    "August",
    "September",
    "October",
    "November",
    "December",
];

/// A month of the Gregorian calendar, written `2026-11`.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub struct Month {
    year: i16,
    /// From 1.
    month: i8,
}

impl Month {
    /// Parses a month that does not depend on the present.
    pub fn parse(text: &str) -> Result<Self, ChargebackError> {
        Self::named(text, "UTC", TimestampMs(0))
    }

    /// Parses any period that is exactly one month, from 1971 on.
    pub fn named(text: &str, zone: &str, now: TimestampMs) -> Result<Self, ChargebackError> {
        let calendar = calendar(zone)?;
        let range = calendar.parse(text, now.0).ok();
        range
            .filter(|range| calendar.containing(CalendarUnit::Month, range.from_ms) == Some(*range))
            .map(|range| calendar.date(range.from_ms))
            // Statements know nothing of the fiscal year, so a range cannot name it.
            .filter(|first| first.year() > 1970 && !text.contains(['f', 'F']))
            .map(|first| Self { year: first.year(), month: first.month() })
            .ok_or_else(|| ChargebackError::NotAMonth { text: text.to_owned() })
    }

    pub(crate) fn containing(at: TimestampMs, zone: &str) -> Result<Self, ChargebackError> {
        date(at, zone).map(|date| Self { year: date.year(), month: date.month() })
    }

    pub fn next(self) -> Self {
        match self.month {
            12 => Self { year: self.year + 1, month: 1 },
            month => Self { month: month + 1, ..self },
        }
    }

    /// Returns its first moment, even if the clocks changed at midnight.
    pub(crate) fn start(self, zone: &str) -> Result<TimestampMs, ChargebackError> {
        let calendar = calendar(zone)?;
        let ms = Date::new(self.year, self.month, 1).ok().and_then(|first| calendar.start_ms(first));
        ms.map(TimestampMs).ok_or_else(|| ChargebackError::NotAMonth { text: self.to_string() })
    }

    /// As `November 2026`.
    pub fn name(self) -> String {
        let name = NAMES.get(usize::from(self.month.unsigned_abs()) - 1).unwrap_or(&"");
        format!("{name} {}", self.year)
    }
}

impl fmt::Display for Month {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}-{:02}", self.year, self.month)
    }
}

pub(crate) fn calendar(zone: &str) -> Result<ReportingCalendar, ChargebackError> {
    ReportingCalendar::new(zone, 0).map_err(|_| ChargebackError::UnknownZone { zone: zone.to_owned() })
}

pub(crate) fn date(at: TimestampMs, zone: &str) -> Result<Date, ChargebackError> {
    Ok(calendar(zone)?.date(at.0))
}
