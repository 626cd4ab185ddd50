//! Time zones, as PostgreSQL reads their names.

use datafusion::error::Result;
use jiff::Timestamp;
use jiff::tz::{AmbiguousOffset, Offset, TimeZone};

use super::time::{self, HOUR_US, SECOND_US};
use crate::errors::{fit, invalid, unsupported};

/// An abbreviation has a fixed offset in hours, even where a zone with summer time has the same name.
const ABBREVIATIONS: [(&str, i64); 20] = [
    ("UTC", 0),
    ("GMT", 0),
    ("Z", 0),
    ("WET", 0),
    ("BST", 1),
    ("CET", 1),
    ("MET", 1),
    ("CEST", 2),
    ("EET", 2),
    ("EEST", 3),
    ("JST", 9),
    ("EDT", -4),
    ("EST", -5),
    ("CDT", -5),
    ("CST", -6),
    ("MDT", -6),
    ("MST", -7),
    ("PDT", -7),
    ("PST", -8),
    ("HST", -10),
];

/// Parses the operand of `AT TIME ZONE`. As in POSIX, a positive offset lies west of Greenwich.
pub(crate) fn parse(name: &str) -> Result<TimeZone> {
    let posix = || fixed(-offset(name.trim_start_matches(|next: char| next.is_ascii_alphabetic()))?).ok();
    match named(name).or_else(posix) {
        Some(zone) => Ok(zone),
        None => unsupported(format!("the time zone '{name}'"), "use a name such as 'Europe/Berlin'"),
    }
}

/// Parses the end of a timestamp. As in ISO 8601, a positive offset lies east of Greenwich.
pub(super) fn of_literal(text: &str) -> Option<TimeZone> {
    match text.split_at_checked(3) {
        _ if text.is_empty() => Some(TimeZone::UTC),
        _ if !text.starts_with(['+', '-']) => named(text),
        Some((hours, minutes)) if minutes.len() == 2 && !text.contains(':') => {
            fixed(offset(&format!("{hours}:{minutes}"))?).ok()
        }
        _ => fixed(offset(text)?).ok(),
    }
}

fn named(name: &str) -> Option<TimeZone> {
    match ABBREVIATIONS.iter().find(|(known, _)| known.eq_ignore_ascii_case(name)) {
        Some((_, hours)) => fixed(hours * HOUR_US).ok(),
        None => TimeZone::get(name).ok().filter(|zone| !zone.is_unknown()),
    }
}

fn offset(text: &str) -> Option<i64> {
    let (sign, text) = text.strip_prefix('-').map_or((1, text), |rest| (-1, rest));
    Some(sign * time::parse_clock(&format!("{text}:00"))?)
}

pub(crate) fn fixed(east_us: i64) -> Result<TimeZone> {
    Offset::from_seconds(fit(east_us / SECOND_US)?).map(TimeZone::fixed).map_err(invalid)
}

pub(crate) fn to_local(zone: &TimeZone, at: i64) -> Result<i64> {
    let offset = zone.to_offset(Timestamp::from_microsecond(at).map_err(invalid)?);
    Ok(at + i64::from(offset.seconds()) * SECOND_US)
}

/// A local time that is skipped or repeated is the later of its two readings.
pub(crate) fn to_utc(zone: &TimeZone, local: i64) -> Result<i64> {
    let (AmbiguousOffset::Unambiguous { offset, .. }
    | AmbiguousOffset::Gap { before: offset, .. }
    | AmbiguousOffset::Fold { after: offset, .. }) =
        zone.to_ambiguous_timestamp(time::civil(local)?).offset();
    Ok(local - i64::from(offset.seconds()) * SECOND_US)
}
