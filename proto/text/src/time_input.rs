//! Parses durations and times as people write them.

use jiff::Timestamp;
use jiff::civil::DateTime;
use jiff::tz::TimeZone;

/// The names of each unit of time and its length, the longest first. Units: milliseconds.
const UNITS: [(&[&str], u64); 6] = [
    (&["w", "week", "weeks"], 604_800_000),
    (&["d", "day", "days"], 86_400_000),
    (&["h", "hour", "hours"], 3_600_000),
    (&["m", "min", "minute", "minutes"], 60_000),
    (&["s", "sec", "second", "seconds"], 1_000),
    (&["ms"], 1),
];

pub const DURATIONS: &str = "write 30d, 2h30m, 90m, 10s or 500ms";
pub const TIMES: &str = "write 2026-12-31, 2026-12-31T10:00Z or 2026-12-31T10:00+01:00";

/// Parses a duration such as `30d`, `1w` or `2h30m`: each unit once, longer units first. Units: milliseconds.
pub fn duration(text: &str) -> Result<u64, String> {
    let wrong = || format!("{text:?} is not a valid duration; {DURATIONS}");
    let (mut rest, mut total_ms, mut last) = (text.trim(), 0_u64, u64::MAX);
    if rest.is_empty() {
        return Err(wrong());
    }
    while !rest.is_empty() {
        let (digits, after) = rest.split_at(rest.find(|c: char| !c.is_ascii_digit()).unwrap_or(rest.len()));
        let after = after.trim_start();
        let (name, after) =
            after.split_at(after.find(|c: char| !c.is_ascii_alphabetic()).unwrap_or(after.len()));
        let number: u64 = digits.parse().map_err(|_| wrong())?;
        let unit = UNITS.iter().find(|(names, _)| names.contains(&name));
        let (_, size) = unit.filter(|(_, size)| *size < last).ok_or_else(wrong)?;
        let more = number.checked_mul(*size).and_then(|ms| total_ms.checked_add(ms));
        total_ms = more.ok_or_else(|| format!("{text:?} is too long"))?;
        (rest, last) = (after.trim_start(), *size);
    }
    Ok(total_ms)
}

/// Parses a time, or a date, which stands for its start. Both are in `zone` unless they name an offset from UTC.
/// Units: milliseconds since the Unix epoch.
pub fn time_in_zone(text: &str, zone: &TimeZone) -> Result<u64, String> {
    let at = match text.parse::<Timestamp>() {
        Ok(at) => Some(at),
        Err(_) => {
            text.parse::<DateTime>().ok().and_then(|at| Some(zone.to_zoned_datetime(at).ok()?.timestamp()))
        }
    };
    let at = at.ok_or_else(|| format!("{text:?} is not a valid time; {TIMES}"))?;
    u64::try_from(at.as_millisecond()).map_err(|_| format!("{text:?} is before 1970"))
}
