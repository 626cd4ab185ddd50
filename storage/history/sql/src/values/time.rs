//! Dates and timestamps as microseconds since 1970, and the units of time.

use datafusion::common::exec_err;
use datafusion::error::Result;
use jiff::SignedDuration;
use jiff::civil::{Date, DateTime, date};

use super::{Kind, number, zone};
use crate::errors::{fit, invalid, unsupported};

pub(crate) const MILLISECOND_US: i64 = 1_000;
pub(crate) const SECOND_US: i64 = 1_000_000;
pub(crate) const MINUTE_US: i64 = 60 * SECOND_US;
pub(crate) const HOUR_US: i64 = 60 * MINUTE_US;
pub(crate) const DAY_US: i64 = 24 * HOUR_US;
pub(crate) const WEEK_US: i64 = 7 * DAY_US;
/// The start of the year 1, a Monday.
pub(crate) const FIRST_US: i64 = -719_162 * DAY_US;
/// The end of the year 9999.
pub(crate) const LAST_US: i64 = 2_932_897 * DAY_US - 1;
const EPOCH: DateTime = date(1970, 1, 1).at(0, 0, 0, 0);

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Unit {
    Micros(i64),
    Months(i64),
}

impl Unit {
    pub(crate) fn parse(name: &str) -> Result<Self> {
        Ok(match name.to_ascii_lowercase().as_str() {
            "microsecond" | "microseconds" | "us" | "usec" | "usecs" => Self::Micros(1),
            "millisecond" | "milliseconds" | "ms" | "msec" | "msecs" => Self::Micros(MILLISECOND_US),
            "second" | "seconds" | "s" | "sec" | "secs" => Self::Micros(SECOND_US),
            "minute" | "minutes" | "m" | "min" | "mins" => Self::Micros(MINUTE_US),
            "hour" | "hours" | "h" | "hr" | "hrs" => Self::Micros(HOUR_US),
            "day" | "days" | "d" => Self::Micros(DAY_US),
            "week" | "weeks" | "w" => Self::Micros(WEEK_US),
            "month" | "months" | "mon" | "mons" => Self::Months(1),
            "quarter" | "qtr" => Self::Months(3),
            "year" | "years" | "y" | "yr" | "yrs" => Self::Months(12),
            "decade" | "decades" => Self::Months(120),
            "century" | "centuries" => Self::Months(1_200),
            "millennium" | "millennia" => Self::Months(12_000),
            _ => return unsupported(format!("the unit '{name}'"), "use a unit such as hour, day or month"),
        })
    }
}

pub(crate) fn checked(at: i64) -> Result<i64> {
    match at {
        FIRST_US..=LAST_US => Ok(at),
        _ => unsupported("a date outside the years 1 to 9999", "use a date within them"),
    }
}

pub(crate) fn civil(at: i64) -> Result<DateTime> {
    EPOCH.checked_add(SignedDuration::from_micros(checked(at)?)).map_err(invalid)
}

pub(crate) fn midnight(year: i64, month: i64, day: i64) -> Result<i64> {
    let date = Date::new(fit(year)?, fit(month)?, fit(day)?)
        .map_err(|_| invalid(format!("{year}-{month:02}-{day:02} is not a valid date")))?;
    checked(date.at(0, 0, 0, 0).duration_since(EPOCH).as_secs() * SECOND_US)
}

/// Counts months from January of the year 0.
pub(crate) fn month_number(time: DateTime) -> i64 {
    i64::from(time.year()) * 12 + i64::from(time.month()) - 1
}

pub(crate) fn month_start(number: i64) -> Result<i64> {
    midnight(number.div_euclid(12), number.rem_euclid(12) + 1, 1)
}

pub(crate) fn time_of_day(hour: i64, minute: i64, second: f64) -> Result<i64> {
    if !(0..24).contains(&hour) || !(0..60).contains(&minute) || !(0.0..60.0).contains(&second) {
        return exec_err!("{hour}:{minute:02}:{second:02} is not a time from 00:00:00 to 23:59:59");
    }
    Ok(hour * HOUR_US + minute * MINUTE_US + number::nearest(second * 1e6)?)
}

/// Splits a text after the leading characters that meet a condition.
pub(crate) fn split_while(text: &str, condition: impl Fn(char) -> bool) -> (&str, &str) {
    text.split_at(text.find(|next| !condition(next)).unwrap_or(text.len()))
}

/// Parses `H:MM[:SS[.F]]`, with any number of hours.
pub(super) fn parse_clock(text: &str) -> Option<i64> {
    let mut parts = text.splitn(3, ':');
    let hours: i64 = parts.next()?.parse::<u32>().ok()?.into();
    let rest = time_of_day(0, parts.next()?.parse().ok()?, parts.next().unwrap_or("0").parse().ok()?);
    hours.checked_mul(HOUR_US)?.checked_add(rest.ok()?)
}

/// Parses ISO 8601. Only `timestamptz` applies a zone in the text.
pub(crate) fn parse(text: &str, kind: Kind) -> Result<i64> {
    let parsed = match kind {
        Kind::Time => parse_time(&text.trim().to_ascii_uppercase()).filter(|time| *time < DAY_US).map(Ok),
        _ => parse_iso(text.trim(), kind),
    };
    parsed.unwrap_or_else(|| {
        unsupported(
            format!("'{text}' as a {kind}"),
            "write dates as 2027-01-31 and times as 13:30:00, or use to_date, now() or current_date",
        )
    })
}

fn parse_time(text: &str) -> Option<i64> {
    const NOON_US: i64 = 12 * HOUR_US;
    let half = |suffix| {
        Some(
            parse_clock(text.strip_suffix(suffix)?.trim()).filter(|time| *time < NOON_US + HOUR_US)?
                % NOON_US,
        )
    };
    parse_clock(text).or_else(|| half("AM")).or_else(|| Some(half("PM")? + NOON_US))
}

fn parse_iso(text: &str, kind: Kind) -> Option<Result<i64>> {
    let (day, rest) = split_while(text, |next| next.is_ascii_digit() || "-/".contains(next));
    let [year, month, day] = match *day.split(['-', '/']).collect::<Vec<_>>() {
        [year, month, day] if year.len() == 4 && month.len() <= 2 => [year, month, day],
        [all] if all.len() == 8 => [all.get(..4)?, all.get(4..6)?, all.get(6..)?],
        _ => return None,
    };
    let (clock, zone) = split_while(rest.trim_start_matches([' ', 'T', 't']), |next| {
        next.is_ascii_digit() || ":.".contains(next)
    });
    let clock = if clock.is_empty() { 0 } else { parse_clock(clock).filter(|time| *time <= DAY_US)? };
    let zone = zone::of_literal(zone.trim())?;
    Some(midnight(year.parse().ok()?, month.parse().ok()?, day.parse().ok()?).and_then(|day| match kind {
        Kind::Date => Ok(day),
        Kind::Timestamptz => zone::to_utc(&zone, day + clock),
        _ => Ok(day + clock),
    }))
}

pub(super) fn clock_text(time: i64) -> String {
    let fraction = format!(".{:06}", time % SECOND_US);
    let fraction = fraction.trim_end_matches('0').trim_end_matches('.');
    format!("{:02}:{:02}:{:02}{fraction}", time / HOUR_US, time / MINUTE_US % 60, time / SECOND_US % 60)
}

pub(crate) fn text(at: i64, kind: Kind) -> Result<String> {
    let (day, clock) = (civil(at)?.date(), clock_text(at.rem_euclid(DAY_US)));
    Ok(match kind {
        Kind::Date => day.to_string(),
        Kind::Time => clock,
        Kind::Timestamptz => format!("{day} {clock}+00"),
        _ => format!("{day} {clock}"),
    })
}
