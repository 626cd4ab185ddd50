//! Calendar months and dates.

use std::fmt;

use jiff::civil::Date;
use jiff::tz::TimeZone;
use only1mcp_domain::time::TimestampMs;
use only1mcp_text::time;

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
    pub fn parse(text: &str) -> Result<Self, ChargebackError> {
        let parts = || {
            let (year, month) = text.split_once('-')?;
            let parsed = Self { year: year.parse().ok()?, month: month.parse().ok()? };
            let is_valid = (1971..9999).contains(&parsed.year) && (1..=12).contains(&parsed.month);
            is_valid.then_some(parsed)
        };
        parts().ok_or_else(|| ChargebackError::NotAMonth { text: text.to_owned() })
    }

    /// Like [`Month::parse`], but also reads `this-month` and `last-month`.
    pub fn named(text: &str, zone: &str, now: TimestampMs) -> Result<Self, ChargebackError> {
        match text {
            "this-month" => Self::containing(now, zone),
            "last-month" => Self::containing(now, zone).map(Self::previous),
            _ => Self::parse(text),
        }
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

    fn previous(self) -> Self {
        match self.month {
            1 => Self { year: self.year - 1, month: 12 },
            month => Self { month: month - 1, ..self },
        }
    }

    /// Returns its first moment, even if the clocks changed at midnight.
    pub(crate) fn start(self, zone: &str) -> Result<TimestampMs, ChargebackError> {
        let zone = time_zone(zone)?;
        let start = Date::new(self.year, self.month, 1).and_then(|date| date.to_zoned_datetime(zone));
        let ms = start.ok().and_then(|start| u64::try_from(start.timestamp().as_millisecond()).ok());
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

fn time_zone(zone: &str) -> Result<TimeZone, ChargebackError> {
    TimeZone::get(zone).map_err(|_| ChargebackError::UnknownZone { zone: zone.to_owned() })
}

pub(crate) fn date(at: TimestampMs, zone: &str) -> Result<Date, ChargebackError> {
    Ok(time::clamped(at.0).to_zoned_datetime(time_zone(zone)?).date())
}
