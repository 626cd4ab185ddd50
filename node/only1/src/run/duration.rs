//! Reads and prints how long a credential lasts.

use only1mcp_text::time::TimeZone;
use only1mcp_text::{DURATIONS, TIMES, duration, time_in_zone};

/// Parses a duration, a number of seconds, or an expiry time. Units: milliseconds from `now_ms`.
pub fn lifetime(text: &str, now_ms: u64) -> Result<u64, String> {
    let is_number = text.parse::<u64>().is_ok();
    let length = if is_number { duration(&format!("{text}s")) } else { duration(text) };
    length.or_else(|wrong| match time_in_zone(text, &TimeZone::UTC) {
        Ok(end) if end > now_ms => Ok(end - now_ms),
        Ok(_) => Err(format!("{text:?} is in the past")),
        Err(_) if wrong.ends_with("too long") => Err(wrong),
        Err(_) => Err(format!("{text:?} is neither a duration nor a time; {DURATIONS}, or {TIMES}")),
    })
}

/// Prints a duration in its two largest units, such as `2h30m`.
pub fn duration_text(ms: u64) -> String {
    let units = [("d", 86_400_000), ("h", 3_600_000), ("m", 60_000), ("s", 1_000)];
    let mut fitting = units.into_iter().skip_while(|(_, size)| ms < *size);
    let Some((name, size)) = fitting.next() else { return format!("{ms}ms") };
    match fitting.next().map(|(smaller, part)| (smaller, ms % size / part)) {
        Some((smaller, count)) if count > 0 => format!("{}{name}{count}{smaller}", ms / size),
        _ => format!("{}{name}", ms / size),
    }
}
