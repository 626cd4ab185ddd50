//! Formats times, which are given in milliseconds since the Unix epoch. Patterns are those of `strftime`.
//!
//! The calendar ends in the year 9999. Each function says what it returns for a time that is out of this range.

use jiff::Timestamp;
pub use jiff::tz::TimeZone;

/// The pattern of `2026-10-31 23:00 UTC`.
pub const UTC_MINUTE: &str = "%F %H:%M UTC";
/// The pattern of `2026-10-31 23:00:09 UTC`.
pub const UTC_SECOND: &str = "%F %T UTC";

/// Returns `None` if the time is out of range.
pub fn timestamp(ms: u64) -> Option<Timestamp> {
    Timestamp::from_millisecond(i64::try_from(ms).ok()?).ok()
}

/// Returns the end of the calendar if the time is out of range.
pub fn clamped(ms: u64) -> Timestamp {
    timestamp(ms).unwrap_or(Timestamp::MAX)
}

/// Formats a timestamp in UTC.
#[expect(clippy::disallowed_methods, reason = "the one place where UTC times are formatted")]
pub fn format(at: Timestamp, pattern: &str) -> String {
    at.strftime(pattern).to_string()
}

/// Formats a time in `zone`; `None` if it is out of range.
#[expect(clippy::disallowed_methods, reason = "the one place where local times are formatted")]
pub fn in_zone(ms: u64, zone: &TimeZone, pattern: &str) -> Option<String> {
    Some(timestamp(ms)?.to_zoned_datetime(zone.clone()).strftime(pattern).to_string())
}

/// Formats a time in UTC; empty if it is out of range.
pub fn utc(ms: u64, pattern: &str) -> String {
    timestamp(ms).map(|at| format(at, pattern)).unwrap_or_default()
}

/// Returns `2026-10-31 23:00 UTC`, [`clamped`]. Issued statements contain it, so it must never change.
pub fn utc_text(ms: u64) -> String {
    format(clamped(ms), UTC_MINUTE)
}

/// Returns `2026-10-31T23:00:09.250Z`, the form in files and command output; the plain number if it is out of range.
pub fn time_text(ms: u64) -> String {
    timestamp(ms).map_or_else(|| ms.to_string(), |at| format!("{at:.3}"))
}

/// Returns `2026-10-31T23:00:09.25Z`, without trailing zeros; `None` if it is out of range.
pub fn rfc3339(ms: u64) -> Option<String> {
    timestamp(ms).map(|at| at.to_string())
}

/// Returns `2026-10-31T23:00:09.250Z`, [`clamped`].
pub fn rfc3339_millis(ms: u64) -> String {
    format!("{:.3}", clamped(ms))
}

/// Returns `2026-10-31T23:00:09Z`, [`clamped`].
pub fn rfc3339_seconds(ms: u64) -> String {
    clamped(ms - ms % 1_000).to_string()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn formats_are_stable() {
        let ms = 1_793_487_609_250;
        assert_eq!(utc(ms, UTC_SECOND), "2026-10-31 23:00:09 UTC");
        assert_eq!(utc_text(ms), "2026-10-31 23:00 UTC");
        assert_eq!([time_text(ms), rfc3339_millis(ms)], ["2026-10-31T23:00:09.250Z"; 2]);
        assert_eq!(time_text(0), "1970-01-01T00:00:00.000Z");
        assert_eq!(rfc3339(ms).unwrap(), "2026-10-31T23:00:09.25Z");
        assert_eq!(rfc3339_seconds(ms), "2026-10-31T23:00:09Z");
        let berlin = TimeZone::get("Europe/Berlin").unwrap();
        assert_eq!(in_zone(ms, &berlin, "%F %H:%M %Z").unwrap(), "2026-11-01 00:00 CET");
    }

    #[test]
    fn times_out_of_range_have_their_documented_fallbacks() {
        for ms in [300_000_000_000_000, u64::MAX] {
            assert_eq!((utc(ms, "%F"), time_text(ms)), (String::new(), ms.to_string()));
            assert_eq!((rfc3339(ms), in_zone(ms, &TimeZone::UTC, "%F")), (None, None));
            for text in [utc_text(ms), rfc3339_millis(ms), rfc3339_seconds(ms)] {
                assert!(text.starts_with("9999-12-"), "{text}");
            }
        }
    }
}
