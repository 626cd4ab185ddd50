//! Parses and prints the values of arguments: durations, times, amounts, and names with values.

use std::collections::BTreeMap;

pub(super) use only1::run::duration_text;
use only1::run::lifetime;
pub(super) use only1mcp_files::values::{
    DURATIONS, TIMES, duration, duration_or_seconds, time_in_zone, time_ms, time_text, usd, usd_text,
};
use only1mcp_text::period::ReportingCalendar;
use only1mcp_tls::host::HostClock;

/// Parses a duration; a plain number is milliseconds. Units: milliseconds.
pub(super) fn duration_or_ms(text: &str) -> Result<u64, String> {
    text.parse().or_else(|_| duration(text))
}

/// Parses a lifetime, given as a duration or as an expiry time.
/// Units: milliseconds from now.
pub(super) fn lifetime_ms(text: &str) -> Result<u64, String> {
    lifetime(text, HostClock.now_ms())
}

/// Parses a time, or a duration from now until then.
pub(super) fn future_time(text: &str) -> Result<u64, String> {
    time_or_duration(text, |ms| HostClock.now_ms().checked_add(ms))
}

/// Parses a time, a duration since then, `today` or `yesterday`.
pub(super) fn past_time(text: &str) -> Result<u64, String> {
    let now_ms = HostClock.now_ms();
    match text {
        "today" | "yesterday" => {
            ReportingCalendar::UTC.moment(text, now_ms).map_err(|error| error.to_string())
        }
        _ => time_or_duration(text, |ms| now_ms.checked_sub(ms)),
    }
}

fn time_or_duration(text: &str, from_now: impl Fn(u64) -> Option<u64>) -> Result<u64, String> {
    time_ms(text).or_else(|wrong| match duration(text) {
        Ok(ms) => from_now(ms).ok_or_else(|| format!("{text:?} is too long")),
        // The text looks like a time, so the error about the time helps more.
        Err(_) if text.contains('-') => Err(wrong),
        Err(_) => Err(format!("{text:?} is neither a time nor a duration; {TIMES}, or {DURATIONS}")),
    })
}

/// Parses `NAME=VALUE`.
pub(super) fn pair(text: &str) -> Result<(String, String), String> {
    let (name, value) = text.split_once('=').ok_or_else(|| format!("{text:?} is not NAME=VALUE"))?;
    if name.is_empty() {
        Err(format!("{text:?} has no name"))
    } else {
        Ok((name.to_owned(), value.to_owned()))
    }
}

/// Sets each `NAME=VALUE`; an empty value removes the name.
pub(super) fn set_pairs(all: &mut BTreeMap<String, String>, pairs: Vec<(String, String)>) {
    for (name, value) in pairs {
        if value.is_empty() {
            all.remove(&name);
        } else {
            all.insert(name, value);
        }
    }
}

/// Parses a command id: 16 bytes as 32 hexadecimal characters.
pub(super) fn command_id(text: &str) -> Result<[u8; 16], String> {
    let id = only1mcp_domain::ids::CommandId::parse_hex(text);
    id.map(|id| id.0).ok_or_else(|| "a command id is 32 hexadecimal characters".to_owned())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn durations_are_parsed_and_printed() {
        for (text, ms) in [
            ("500ms", 500),
            ("10s", 10_000),
            ("90m", 5_400_000),
            ("2h", 7_200_000),
            ("2h30m", 9_000_000),
            ("2h 30min", 9_000_000),
            ("90d", 7_776_000_000),
            ("1w", 604_800_000),
            ("1w1d1h1m1s1ms", 694_861_001),
            ("2 weeks", 1_209_600_000),
            ("0s", 0),
        ] {
            assert_eq!(
                (duration(text), duration_or_seconds(text), duration_or_ms(text)),
                (Ok(ms), Ok(ms), Ok(ms)),
                "{text}"
            );
        }
        assert_eq!((duration_or_seconds("10"), duration_or_ms("10")), (Ok(10_000), Ok(10)));
        for bad in ["", " ", "s", "-1s", "1.5h", "1y", "30m2h", "1d1d", "5m3", "99999999999999999d"] {
            assert!(duration_or_seconds(bad).is_err() && duration_or_ms(bad).is_err(), "{bad}");
        }
        assert!(duration("10").is_err(), "a plain number has no unit");
        assert!(duration_or_seconds("soon").unwrap_err().contains("30d"), "examples are shown");
        assert_eq!(duration_text(90_000), "1m30s");
        assert_eq!(duration_text(7_200_000), "2h");
        assert_eq!(duration_text(12), "12ms");
    }

    #[test]
    fn amounts_in_usd_are_parsed_and_printed_exactly() {
        for (text, pico) in
            [("0", 0), ("100", 100_000_000_000_000), ("0.000000000001", 1), ("1.50", 1_500_000_000_000)]
        {
            assert_eq!(usd(text), Ok(pico), "{text}");
        }
        assert_eq!(usd("3e-06"), Ok(3_000_000));
        assert_eq!(usd_text(1_500_000_000_000), "1.5");
        for bad in ["", "-1", "NaN", "1e-13", "0.0000000000001", "79228162514264337593543950335"] {
            assert!(usd(bad).is_err(), "{bad}");
        }
        assert_eq!(usd_text(i128::MAX), format!("{}e-12", i128::MAX));
    }

    #[test]
    fn times_are_parsed_and_printed() {
        const DAY_MS: u64 = 1_798_675_200_000;
        const HOUR_MS: u64 = 3_600_000;
        for (text, ms) in [
            ("2026-12-31", DAY_MS),
            ("2026-12-31T10:00Z", DAY_MS + 10 * HOUR_MS),
            ("2026-12-31T10:00:00Z", DAY_MS + 10 * HOUR_MS),
            ("2026-12-31T10:00:00.5Z", DAY_MS + 10 * HOUR_MS + 500),
            ("2026-12-31 10:00", DAY_MS + 10 * HOUR_MS),
            ("2026-12-31T10:00+01:00", DAY_MS + 9 * HOUR_MS),
            ("2026-12-31T10:00:00-05:00", DAY_MS + 15 * HOUR_MS),
            ("5", 5),
        ] {
            assert_eq!(
                (time_ms(text), future_time(text), past_time(text)),
                (Ok(ms), Ok(ms), Ok(ms)),
                "{text}"
            );
        }
        assert_eq!(time_text(1_769_860_800_000), "2026-01-31T12:00:00.000Z");
        for bad in ["", "yesterday", "2026-13-01", "31.12.2026", "1969-12-31", "2026-12-31T25:00Z"] {
            assert!(time_ms(bad).is_err() && future_time(bad).is_err() && lifetime_ms(bad).is_err(), "{bad}");
        }
        let shown = future_time("soon").unwrap_err();
        assert!(shown.contains("2026-12-31") && shown.contains("30d"), "examples of both: {shown}");
    }

    #[test]
    fn durations_stand_for_times_and_times_for_lifetimes() {
        let before = HostClock.now_ms();
        let (later, earlier) = (future_time("30d").unwrap(), past_time("30d").unwrap());
        let after = HostClock.now_ms();
        let days = 30 * 86_400_000;
        assert!((before + days..=after + days).contains(&later));
        assert!((before - days..=after - days).contains(&earlier));
        assert!(past_time("99999w").is_err(), "before 1970");
        assert_eq!(lifetime("1970-01-02", 1_000), Ok(86_399_000));
        assert_eq!((lifetime("90d", 1_000), lifetime("10", 1_000)), (Ok(7_776_000_000), Ok(10_000)));
        assert_eq!(lifetime("20261231", 1_000), Ok(20_261_231_000), "a plain number is no date");
        assert!(lifetime("1970-01-02", 86_400_000).unwrap_err().contains("is in the past"));
    }
}
