//! Requests and durations in words.

use maud::Markup;
use only1mcp_design::{Tone, badge, format};
use only1mcp_text::visible;

/// Returns a duration without rounding it, as `1 hour 30 minutes`: it says how long access lasts.
pub fn lasting(mut ms: u64) -> String {
    let mut parts = Vec::new();
    for (unit_ms, unit) in [(86_400_000, "day"), (3_600_000, "hour"), (60_000, "minute"), (1_000, "second")] {
        if ms >= unit_ms {
            parts.push(format::quantity(ms / unit_ms, unit, &format!("{unit}s")));
            ms %= unit_ms;
        }
    }
    if parts.is_empty() { format::duration(ms) } else { parts.join(" ") }
}

/// Returns what is requested, as `Call db__drop`.
pub fn title(kind: &str, wanted: &str) -> String {
    let lead = match kind {
        "call" => "Call",
        "tool" => "Access to",
        "break_glass" => "Break-glass role",
        "budget" => "Budget increase of",
        _ => "Role",
    };
    format!("{lead} {}", visible(wanted))
}

pub fn status(status: &str, kind: &str) -> Markup {
    match (status, kind) {
        ("waiting", _) => badge(Tone::Warning, "Waiting"),
        ("refused", _) => badge(Tone::Danger, "Rejected"),
        (_, "break_glass") => badge(Tone::Danger, "In use"),
        _ => badge(Tone::Success, "Approved"),
    }
}

/// Forms have reasons of several lines, and the audit trail has one.
pub fn one_line(text: &str) -> String {
    text.split_whitespace().collect::<Vec<_>>().join(" ")
}
