//! Numbers, sizes, durations and times as people read them. Times are in the viewer's [`zone`].

use maud::{Markup, html};
use only1mcp_text::time::{UTC_SECOND, in_zone, utc};

use crate::zone;

const SECOND: u64 = 1_000;
const MINUTE: u64 = 60 * SECOND;
const HOUR: u64 = 60 * MINUTE;
const DAY: u64 = 24 * HOUR;

/// Returns `1,234,567`.
pub fn count(value: impl std::fmt::Display) -> String {
    only1mcp_text::grouped(&value.to_string())
}

/// Returns `1 call` or `1,200 calls`.
pub fn quantity(value: u64, singular: &str, plural: &str) -> String {
    format!("{} {}", count(value), if value == 1 { singular } else { plural })
}

/// Returns `part` of `whole` as `12.5%`, or a dash if `whole` is zero.
pub fn percent(part: u64, whole: u64) -> String {
    match (u128::from(part) * 1_000 + u128::from(whole) / 2).checked_div(whole.into()) {
        Some(0) if part > 0 => "<0.1%".to_owned(),
        Some(tenths) => format!("{}.{}%", tenths / 10, tenths % 10),
        None => "–".to_owned(),
    }
}

/// Returns `1.5 GiB`.
pub fn bytes(value: u64) -> String {
    let units = [(40, "TiB"), (30, "GiB"), (20, "MiB"), (10, "KiB")];
    match units.into_iter().find(|(shift, _)| value >> shift > 0) {
        Some((shift, unit)) => {
            let tenths = (u128::from(value) * 10) >> shift;
            format!("{}.{} {unit}", tenths / 10, tenths % 10)
        }
        None => format!("{value} B"),
    }
}

/// Returns a duration in its largest useful unit, as `250 ms`, `1.2 s`, `5 min` or `3 days`.
pub fn duration(ms: u64) -> String {
    match ms {
        0..SECOND => format!("{ms} ms"),
        _ if ms < 10 * SECOND => format!("{}.{} s", ms / SECOND, ms % SECOND / 100),
        _ if ms < MINUTE => format!("{} s", ms / SECOND),
        _ if ms < HOUR => format!("{} min", ms / MINUTE),
        _ if ms < 2 * DAY => format!("{} h", ms / HOUR),
        _ => format!("{} days", count((ms.saturating_add(DAY / 2)) / DAY)),
    }
}

/// Formats a time with a `strftime` pattern, in which `%Z` names the zone. Empty if the time is out of range.
pub fn text(ms: u64, pattern: &str) -> String {
    in_zone(ms, &zone::current(), pattern).unwrap_or_default()
}

/// Returns `2026-03-01 14:05:09 CET`.
pub fn time(ms: u64) -> Markup {
    element(ms, &text(ms, "%F %T %Z"))
}

/// Returns `Mar 1, 2026`.
pub fn date(ms: u64) -> Markup {
    element(ms, &text(ms, "%b %-d, %Y"))
}

/// Returns `5 min ago` or `in 3 days`, and the date if it is more than 30 days away.
pub fn relative(ms: u64, now_ms: u64) -> Markup {
    match ms.abs_diff(now_ms) {
        distance if distance > 30 * DAY => date(ms),
        distance if distance < 10 * SECOND => element(ms, "just now"),
        distance if ms < now_ms => element(ms, &format!("{} ago", duration(distance))),
        distance => element(ms, &format!("in {}", duration(distance))),
    }
}

fn element(ms: u64, shown: &str) -> Markup {
    let mut exact = vec![text(ms, "%F %T %Z"), utc(ms, UTC_SECOND)];
    exact.dedup();
    html! { time datetime=(utc(ms, "%FT%TZ")) title=(exact.join(" · ")) { (shown) } }
}
