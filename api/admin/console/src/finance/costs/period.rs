//! The period of a report. Its text in a URL is one that `ctl cost report --period` takes, or `last-N-days`.

use jiff::tz::TimeZone;
use only1mcp_client::comparison;
use only1mcp_client::period::{TimeRange, range};
use only1mcp_design::format;
use only1mcp_files::values::time_text;

use crate::time::{DAY_MS, MINUTE_MS};
use crate::visit::Visit;

pub(super) const THIS_MONTH: &str = "this-month";
/// Stands for the days from the parameter `from` up to and including `to`.
pub(super) const CUSTOM: &str = "custom";
pub(super) const PRESETS: [(&str, &str); 8] = [
    (THIS_MONTH, "This month"),
    ("last-month", "Last month"),
    ("today", "Today"),
    ("yesterday", "Yesterday"),
    ("last-7-days", "Last 7 days"),
    ("last-30-days", "Last 30 days"),
    ("last-90-days", "Last 90 days"),
    ("this-year", "This year"),
];

#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct Period {
    pub(super) text: String,
    pub(super) range: TimeRange,
}

fn end_of_day(ms: u64) -> u64 {
    (ms / DAY_MS).saturating_add(1).saturating_mul(DAY_MS)
}

pub(super) fn date_text(ms: u64) -> String {
    format::text(ms, "%F")
}

/// Returns the UTC month that contains a time.
pub(super) fn month_of(ms: u64) -> Option<TimeRange> {
    range(THIS_MONTH, &TimeZone::UTC, ms).ok()
}

impl Period {
    /// Errors: what to enter instead.
    pub(super) fn of_request(visit: &Visit) -> Result<Self, String> {
        let query = &visit.query;
        match (query.get("period"), query.get("from"), query.get("to")) {
            ("", ..) | (CUSTOM, "", "") => Self::parse(THIS_MONTH, visit.now_ms),
            (CUSTOM, from, to) => {
                let day = |text: &str| range(text, &TimeZone::UTC, visit.now_ms).ok();
                match day(from).zip(day(to)) {
                    Some((first, last)) if first.from_ms < last.to_ms => {
                        Ok(Self::between(first.from_ms, last.to_ms))
                    }
                    Some(_) => Err("The last day is before the first.".to_owned()),
                    None => Err("Enter the first and the last day.".to_owned()),
                }
            }
            (text, ..) => Self::parse(text, visit.now_ms),
        }
    }

    fn parse(text: &str, now_ms: u64) -> Result<Self, String> {
        let days =
            text.strip_prefix("last-").and_then(|rest| rest.strip_suffix("-days")?.parse::<u16>().ok());
        let range = match days.filter(|days| *days > 0) {
            Some(days) => {
                let to_ms = end_of_day(now_ms);
                TimeRange { from_ms: to_ms.saturating_sub(u64::from(days) * DAY_MS), to_ms }
            }
            None => range(text, &TimeZone::UTC, now_ms)
                .map_err(|_| "The link names no valid period. Choose one.".to_owned())?,
        };
        Ok(Self { text: text.to_owned(), range })
    }

    /// Returns the period from `from_ms` to `to_ms`, which is exclusive.
    pub(crate) fn between(from_ms: u64, to_ms: u64) -> Self {
        let range = TimeRange { from_ms, to_ms };
        let bound = |ms: u64| if ms.is_multiple_of(DAY_MS) { date_text(ms) } else { time_text(ms) };
        let text = match month_of(from_ms) == Some(range) {
            true => format::text(from_ms, "%Y-%m"),
            false => format!("{}..{}", bound(from_ms), bound(to_ms)),
        };
        Self { text, range }
    }

    /// Like [`Period::between`]. Without an end, it includes today.
    pub(crate) fn since(from_ms: u64, to_ms: Option<u64>, now_ms: u64) -> Self {
        Self::between(from_ms, to_ms.unwrap_or(end_of_day(now_ms.max(from_ms))))
    }

    /// Returns the part of this period that lies in another one.
    pub(super) fn within(&self, other: TimeRange) -> Self {
        Self::between(self.range.from_ms.max(other.from_ms), self.range.to_ms.min(other.to_ms))
    }

    /// Returns the period to compare with. While this one is running, it is only as far along.
    pub(super) fn previous(&self, now_ms: u64) -> Option<Self> {
        let now_ms = (now_ms / MINUTE_MS + 1) * MINUTE_MS;
        let previous = comparison::previous(self.range, &TimeZone::UTC, now_ms).ok()?;
        Some(Self::between(previous.from_ms, previous.to_ms))
    }

    /// Returns `Nov 3` or `Nov 3 – 9`, for a period whose year is evident.
    pub(super) fn short_label(&self) -> String {
        let TimeRange { from_ms, to_ms } = self.range;
        let (first, last_ms) = (format::text(from_ms, "%b %-d"), to_ms.saturating_sub(1));
        match month_of(from_ms) {
            month if month == Some(self.range) => format::text(from_ms, "%B"),
            _ if to_ms - from_ms > 366 * DAY_MS => self.label(),
            _ if from_ms / DAY_MS == last_ms / DAY_MS => first,
            month if month == month_of(last_ms) => format!("{first} – {}", format::text(last_ms, "%-d")),
            _ => format!("{first} – {}", format::text(last_ms, "%b %-d, %Y")),
        }
    }

    /// Returns `November 2026`, `Nov 3, 2026` or `Nov 3 – Nov 9, 2026`, with the time of a bound that is not midnight.
    pub(crate) fn label(&self) -> String {
        let TimeRange { from_ms, to_ms } = self.range;
        let last_ms = if to_ms.is_multiple_of(DAY_MS) { to_ms.saturating_sub(DAY_MS) } else { to_ms };
        let bound = |ms: u64, date: &str| {
            format::text(ms, &format!("{date}{}", if ms.is_multiple_of(DAY_MS) { "" } else { " %H:%M" }))
        };
        let last = bound(last_ms, "%b %-d, %Y");
        let is_one_year = format::text(from_ms, "%Y") == format::text(last_ms, "%Y");
        match from_ms {
            _ if month_of(from_ms) == Some(self.range) => format::text(from_ms, "%B %Y"),
            0 => format!("Until {last}"),
            _ if from_ms == last_ms => last,
            _ => format!("{} – {last}", bound(from_ms, if is_one_year { "%b %-d" } else { "%b %-d, %Y" })),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// 2026-12-26T16:29:21.964Z.
    const NOW_MS: u64 = 1_798_302_561_964;

    #[test]
    fn period_has_a_label_and_survives_a_link() {
        for (text, label) in [
            ("this-month", "December 2026"),
            ("yesterday", "Dec 25, 2026"),
            ("last-7-days", "Dec 20 – Dec 26, 2026"),
            ("2025-12-31..2026-01-02", "Dec 31, 2025 – Jan 1, 2026"),
            ("1970-01-01..2026-01-02", "Until Jan 1, 2026"),
            ("2h", "Dec 26 14:29 – Dec 26, 2026 16:29"),
        ] {
            let period = Period::parse(text, NOW_MS).unwrap();
            assert_eq!(period.label(), label);
            let linked = Period::between(period.range.from_ms, period.range.to_ms);
            assert_eq!(Period::parse(&linked.text, 0).unwrap().range, period.range);
        }
        let previous = |text| Period::parse(text, NOW_MS).unwrap().previous(NOW_MS).unwrap().short_label();
        assert_eq!(["this-month", "last-month", "today"].map(previous), ["Nov 1 – 26", "October", "Dec 25"]);
        assert!(Period::parse("last-0-days", NOW_MS).is_err());
    }
}
