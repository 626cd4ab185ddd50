//! Parses and prints values as people write them: durations, times, amounts, rates, and windows of time.

use jiff::tz::TimeZone;
use only1mcp_proto::model as m;
pub use only1mcp_text::time::time_text;
use only1mcp_text::whole_number;
pub use only1mcp_text::{DURATIONS, TIMES, duration, time_in_zone};
use rust_decimal::Decimal;

const DAYS: [&str; 7] = ["Mon", "Tue", "Wed", "Thu", "Fri", "Sat", "Sun"];

const PICO_DIGITS: u32 = 12;
/// In 1973 as milliseconds, and in 5138 as seconds.
const PLAIN_TIME_MS_MIN: u64 = 100_000_000_000;

/// Parses a duration; a plain number is seconds. Units: milliseconds.
pub fn duration_or_seconds(text: &str) -> Result<u64, String> {
    match whole_number(text) {
        Some(seconds) => seconds.checked_mul(1_000).ok_or_else(|| format!("{text:?} is too long")),
        None => duration(text),
    }
}

/// Parses a time, in UTC unless it names another offset; a plain number is milliseconds since the Unix epoch.
pub fn time_ms(text: &str) -> Result<u64, String> {
    whole_number(text).map_or_else(|| time_in_zone(text, &TimeZone::UTC), Ok)
}

/// Like [`time_ms`], but refuses a year, a date without dashes and a number of seconds. As milliseconds they have long
/// passed, which would end a deny and begin a grant.
pub(crate) fn unambiguous_time_ms(text: &str) -> Result<u64, String> {
    match whole_number(text) {
        Some(1..PLAIN_TIME_MS_MIN) => Err(format!("{text:?} is ambiguous as a time; write it as 2027-06-30")),
        _ => time_ms(text),
    }
}

/// JSON serializers write small amounts as 3e-06.
pub(crate) fn decimal(text: &str) -> Result<Decimal, rust_decimal::Error> {
    match text.split_once(['e', 'E']) {
        Some((mantissa, _)) => Decimal::from_str_exact(mantissa).and_then(|_| Decimal::from_scientific(text)),
        None => Decimal::from_str_exact(text),
    }
}

/// Rewrites `5000.0` and `3e-06` as the API takes them. Other text is left for the API to judge.
pub(crate) fn plain_decimal(text: String) -> String {
    match decimal(&text) {
        Ok(number) if number.is_integer() || text.contains(['e', 'E']) => number.normalize().to_string(),
        _ => text,
    }
}

/// Parses an exact decimal amount in USD. Units: pico-USD. Errors: not a number, negative, or finer than a pico-USD.
pub fn usd(text: &str) -> Result<i128, String> {
    // `usd_text` writes this form for amounts that are too large for `Decimal`.
    if let Some(Ok(pico @ 0..)) = text.strip_suffix("e-12").map(str::parse::<i128>) {
        return Ok(pico);
    }
    let amount = decimal(text).map_err(|error| format!("{text:?} is not a valid amount: {error}"))?;
    let amount = amount.normalize();
    if amount.is_sign_negative() {
        return Err(format!("{text:?} is negative"));
    }
    let missing =
        PICO_DIGITS.checked_sub(amount.scale()).ok_or_else(|| format!("{text:?} is finer than 1e-12 USD"))?;
    let pico = 10_i128.checked_pow(missing).and_then(|factor| amount.mantissa().checked_mul(factor));
    pico.ok_or_else(|| format!("{text:?} is too large"))
}

/// Prints an amount in pico-USD as exact decimal USD.
pub fn usd_text(pico: i128) -> String {
    match Decimal::try_from_i128_with_scale(pico, PICO_DIGITS) {
        Ok(amount) => amount.normalize().to_string(),
        // Too large for `Decimal`: the exact number of pico-USD.
        Err(_) => format!("{pico}e-12"),
    }
}

/// Prints a duration exactly, as [`duration`] reads it.
pub fn exact_duration_text(mut ms: u64) -> String {
    if ms == 0 {
        return "0s".to_owned();
    }
    let mut text = String::new();
    for (name, size) in [("d", 86_400_000), ("h", 3_600_000), ("m", 60_000), ("s", 1_000), ("ms", 1)] {
        if ms >= size {
            text += &format!("{}{name}", ms / size);
            ms %= size;
        }
    }
    text
}

/// Parses `ZONE DAYS FROM-TO`.
pub fn window(text: &str) -> Result<m::TimeWindow, String> {
    let shape =
        || format!("{text:?} is not a valid time window; write \"Europe/Berlin Mon-Fri 09:00-17:00\"");
    let mut parts = text.split_whitespace();
    let (Some(zone), Some(days), Some(times), None) =
        (parts.next(), parts.next(), parts.next(), parts.next())
    else {
        return Err(shape());
    };
    let (start, end) = times.split_once('-').ok_or_else(shape)?;
    Ok(m::TimeWindow {
        zone: zone.to_owned(),
        days: weekdays(days)?,
        start_minute: minute(start)?,
        // Midnight at the end of a day is the first minute of the next day.
        end_minute: if end == "24:00" { 0 } else { minute(end)? },
    })
}

/// Parses days such as `Mon-Fri`, `Sat,Sun` or `daily`. Bit 0 is Monday.
fn weekdays(text: &str) -> Result<u32, String> {
    if text.eq_ignore_ascii_case("daily") {
        return Ok(0b111_1111);
    }
    let day = |name: &str| {
        let found = DAYS.iter().position(|day| day.eq_ignore_ascii_case(name));
        found.ok_or_else(|| format!("{name:?} is not one of {}", DAYS.join(", ")))
    };
    let mut bits = 0;
    for part in text.split(',') {
        let (first, last) = part.split_once('-').unwrap_or((part, part));
        let (first, last) = (day(first)?, day(last)?);
        let count = (last + 7 - first) % 7;
        bits |= (0..=count).fold(0, |bits, step| bits | 1 << ((first + step) % 7));
    }
    Ok(bits)
}

fn minute(text: &str) -> Result<u32, String> {
    let wrong = || format!("{text:?} is not a valid time of day; write 09:00");
    let (hour, minute) = text.split_once(':').ok_or_else(wrong)?;
    let hour: u32 = hour.parse().map_err(|_| wrong())?;
    let minute: u32 = minute.parse().map_err(|_| wrong())?;
    if hour > 23 || minute > 59 { Err(wrong()) } else { Ok(hour * 60 + minute) }
}

pub fn window_text(window: &m::TimeWindow) -> String {
    let days: Vec<&str> =
        DAYS.iter().enumerate().filter(|(i, _)| window.days & (1 << i) != 0).map(|(_, d)| *d).collect();
    let time = |minute: u32| format!("{:02}:{:02}", minute / 60, minute % 60);
    let days = if days.len() == DAYS.len() { "daily".to_owned() } else { days.join(",") };
    format!("{} {days} {}-{}", window.zone, time(window.start_minute), time(window.end_minute))
}

pub fn rate(text: &str) -> Result<m::RateLimit, String> {
    let wrong = || format!("{text:?} is not a valid rate; write 10/minute, 10/hour or 10/day");
    let (count, per) = text.split_once('/').ok_or_else(wrong)?;
    let per = match per {
        "minute" => m::RatePeriod::Minute,
        "hour" => m::RatePeriod::Hour,
        "day" => m::RatePeriod::Day,
        _ => return Err(wrong()),
    };
    Ok(m::RateLimit { count: count.parse().map_err(|_| wrong())?, per: per.into() })
}

pub fn rate_text(limit: &m::RateLimit) -> String {
    let per = match limit.per() {
        m::RatePeriod::Unspecified => "unspecified",
        m::RatePeriod::Minute => "minute",
        m::RatePeriod::Hour => "hour",
        m::RatePeriod::Day => "day",
    };
    format!("{}/{per}", limit.count)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn exact_durations_read_back() {
        for ms in [0, 1, 999, 1_000, 3_661_001, 86_400_000, u64::MAX / 1_000] {
            assert_eq!(duration(&exact_duration_text(ms)), Ok(ms));
        }
        assert_eq!(exact_duration_text(5_400_000), "1h30m");
    }

    #[test]
    fn time_windows_are_parsed_and_printed() {
        let read = window("Europe/Berlin Mon-Wed,Sun 09:00-17:30").unwrap();
        assert_eq!((read.days, read.start_minute, read.end_minute), (0b100_0111, 540, 1_050));
        assert_eq!(window_text(&read), "Europe/Berlin Mon,Tue,Wed,Sun 09:00-17:30");
        assert_eq!(window("UTC Sat-Mon 22:00-06:00").unwrap().days, 0b110_0001);
        assert_eq!(window("UTC daily 00:00-24:00").unwrap().end_minute, 0);
        for bad in
            ["", "UTC", "UTC Foo 09:00-10:00", "UTC Mon 9-10", "UTC Mon 24:01-01:00", "UTC Mon 09:00-10:00 x"]
        {
            assert!(window(bad).is_err(), "{bad}");
        }
    }
}
