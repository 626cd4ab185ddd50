//! Parses periods: `this-month`, `2026-11`, `2026-11-03` or `2026-11-01..2026-11-15` by the calendar of a time zone, or
//! `30d`.

use jiff::civil::Date;
use jiff::tz::TimeZone;
use jiff::{Span, Timestamp, ToSpan as _, ZonedDateTime};
use only1mcp_files::values::{duration, time_in_zone};

/// A period. The end is exclusive.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct TimeRange {
    pub from_ms: u64,
    pub to_ms: u64,
}

pub fn zone(name: &str) -> Result<TimeZone, String> {
    let name = if name.is_empty() { "UTC" } else { name };
    TimeZone::get(name).map_err(|_| format!("{name:?} is not a known time zone on this host"))
}

/// Parses a period. Errors: the text is not a period, or the period is empty.
pub fn range(text: &str, zone: &TimeZone, now_ms: u64) -> Result<TimeRange, String> {
    let today = i64::try_from(now_ms).ok().and_then(|ms| Timestamp::from_millisecond(ms).ok());
    let today = today.ok_or("this host's clock is out of range")?.to_zoned_datetime(zone.clone()).date();
    let month = today.first_of_month();
    let (from, to) = match text {
        "today" => days(today, 1.day(), zone)?,
        "yesterday" => days(moved(today, -1.days())?, 1.day(), zone)?,
        "this-month" => days(month, 1.month(), zone)?,
        "last-month" => days(moved(month, -1.months())?, 1.month(), zone)?,
        "this-year" => days(today.first_of_year(), 1.year(), zone)?,
        _ => return checked(text, typed(text, zone, now_ms)?),
    };
    checked(text, TimeRange { from_ms: ms(&from)?, to_ms: ms(&to)? })
}

fn checked(text: &str, range: TimeRange) -> Result<TimeRange, String> {
    if range.from_ms < range.to_ms { Ok(range) } else { Err(format!("{text:?} ends before it begins")) }
}

/// Parses `FROM..TO`, a duration up to now, or a date.
fn typed(text: &str, zone: &TimeZone, now_ms: u64) -> Result<TimeRange, String> {
    if let Some((from, to)) = text.split_once("..") {
        return Ok(TimeRange { from_ms: time_in_zone(from, zone)?, to_ms: time_in_zone(to, zone)? });
    }
    if let Ok(length) = duration(text) {
        return Ok(TimeRange { from_ms: now_ms.saturating_sub(length), to_ms: now_ms });
    }
    let (from, to) = named(text, zone)?;
    Ok(TimeRange { from_ms: ms(&from)?, to_ms: ms(&to)? })
}

/// Parses a year, a month or a day.
fn named(text: &str, zone: &TimeZone) -> Result<(ZonedDateTime, ZonedDateTime), String> {
    let unknown = || {
        format!(
            "{text:?} is not a valid period; write this-month, last-month, today, yesterday, this-year, 2026, \
             2026-11, 2026-11-03, FROM..TO, or 30d for the last thirty days"
        )
    };
    let (full, length) = match text.len() {
        4 => (format!("{text}-01-01"), 1.year()),
        7 => (format!("{text}-01"), 1.month()),
        10 => (text.to_owned(), 1.day()),
        _ => return Err(unknown()),
    };
    days(full.parse().map_err(|_| unknown())?, length, zone)
}

fn days(first: Date, length: Span, zone: &TimeZone) -> Result<(ZonedDateTime, ZonedDateTime), String> {
    Ok((start(first, zone)?, start(moved(first, length)?, zone)?))
}

fn moved(date: Date, by: Span) -> Result<Date, String> {
    date.checked_add(by).map_err(|error| error.to_string())
}

fn start(date: Date, zone: &TimeZone) -> Result<ZonedDateTime, String> {
    date.to_zoned_datetime(zone.clone()).map_err(|error| error.to_string())
}

fn ms(at: &ZonedDateTime) -> Result<u64, String> {
    u64::try_from(at.timestamp().as_millisecond()).map_err(|_| format!("{at} is before 1970"))
}

#[cfg(test)]
mod tests {
    use super::*;

    /// 2026-03-29, the day on which clocks in Berlin went forward.
    const NOW_MS: u64 = 1_774_785_600_000;

    fn hours(text: &str, name: &str) -> Result<(String, u64), String> {
        let range = range(text, &zone(name)?, NOW_MS)?;
        let from = Timestamp::from_millisecond(range.from_ms as i64).unwrap();
        Ok((from.to_string(), (range.to_ms - range.from_ms) / 3_600_000))
    }

    #[test]
    fn periods_follow_the_calendar_of_their_zone() {
        for (text, zone, from, length) in [
            ("today", "UTC", "2026-03-29T00:00:00Z", 24),
            ("today", "Europe/Berlin", "2026-03-28T23:00:00Z", 23),
            ("yesterday", "Europe/Berlin", "2026-03-27T23:00:00Z", 24),
            ("this-month", "UTC", "2026-03-01T00:00:00Z", 31 * 24),
            ("this-month", "Europe/Berlin", "2026-02-28T23:00:00Z", 31 * 24 - 1),
            ("last-month", "UTC", "2026-02-01T00:00:00Z", 28 * 24),
            ("this-year", "UTC", "2026-01-01T00:00:00Z", 365 * 24),
            ("2024", "UTC", "2024-01-01T00:00:00Z", 366 * 24),
            ("2026-11", "UTC", "2026-11-01T00:00:00Z", 30 * 24),
            ("2026-11-03", "UTC", "2026-11-03T00:00:00Z", 24),
            ("2026-11-01..2026-11-15", "UTC", "2026-11-01T00:00:00Z", 14 * 24),
            ("2026-11-01T06:00:00Z..2026-11-01T09:00:00+01:00", "UTC", "2026-11-01T06:00:00Z", 2),
            ("2026-11-01T06:00..2026-11-02", "Europe/Berlin", "2026-11-01T05:00:00Z", 18),
            ("36h", "Europe/Berlin", "2026-03-28T00:00:00Z", 36),
            ("1w", "UTC", "2026-03-22T12:00:00Z", 7 * 24),
        ] {
            assert_eq!(hours(text, zone), Ok((from.to_owned(), length)), "{text} in {zone}");
        }
    }

    #[test]
    fn invalid_periods_are_refused() {
        for bad in [
            "",
            "month",
            "2026-13",
            "2026-02-30",
            "2026-11-15..2026-11-01",
            "2026-11-01..2026-11-01",
            "..",
            "2026-11-01..",
            "0d",
            "1969",
            "20261",
            "abcd",
            "99999999999999-1",
        ] {
            assert!(hours(bad, "UTC").is_err(), "{bad}");
        }
        assert!(hours("today", "Europe/Atlantis").is_err());
        assert!(range("today", &zone("UTC").unwrap(), u64::MAX).is_err());
    }
}
