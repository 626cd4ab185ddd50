//! The period of a report. Its text in a URL is one that `ctl cost report --period` takes.

use only1mcp_domain::time::{DAY_MS, MINUTE_MS};
use only1mcp_text::period::{CalendarUnit, ReportingCalendar, TimeRange};

use crate::context::Context;

pub(super) const THIS_MONTH: &str = "this-month";
/// Stands for the days from the parameter `from` up to and including `to`.
pub(super) const CUSTOM: &str = "custom";
pub(super) const PRESETS: [(&str, &str); 13] = [
    (THIS_MONTH, "This month"),
    ("last-month", "Last month"),
    ("today", "Today"),
    ("yesterday", "Yesterday"),
    ("last-7-days", "Last 7 days"),
    ("last-30-days", "Last 30 days"),
    ("last-90-days", "Last 90 days"),
    ("this-week", "This week"),
    ("last-week", "Last week"),
    ("this-quarter", "This quarter"),
    ("last-quarter", "Last quarter"),
    ("this-year", "This year"),
    ("last-year", "Last year"),
];

#[derive(Clone, Debug)]
pub(crate) struct Period {
    pub(super) text: String,
    pub(super) range: TimeRange,
    calendar: ReportingCalendar,
}

/// Returns the month that contains a time.
pub(super) fn month_of(ctx: &Context, ms: u64) -> Option<TimeRange> {
    ctx.calendar.containing(CalendarUnit::Month, ms)
}

impl Period {
    /// Errors: what to enter instead.
    pub(super) fn of_request(ctx: &Context) -> Result<Self, String> {
        let (query, calendar) = (&ctx.query, &ctx.calendar);
        match (query.get("period"), query.get("from"), query.get("to")) {
            ("", ..) | (CUSTOM, "", "") => Self::parse(calendar, THIS_MONTH, ctx.now_ms),
            (CUSTOM, from, to) => {
                let day = |text: &str| calendar.parse(text, ctx.now_ms).ok();
                match day(from).zip(day(to)) {
                    Some((first, last)) if first.from_ms < last.to_ms => {
                        Ok(Self::between(calendar, first.from_ms, last.to_ms))
                    }
                    Some(_) => Err("The last day is before the first.".to_owned()),
                    None => Err("Enter the first and the last day.".to_owned()),
                }
            }
            (text, ..) => Self::parse(calendar, text, ctx.now_ms),
        }
    }

    fn parse(calendar: &ReportingCalendar, text: &str, now_ms: u64) -> Result<Self, String> {
        let range = calendar
            .parse(text, now_ms)
            .map_err(|_| "The link names no valid period. Choose one.".to_owned())?;
        Ok(Self { text: text.to_owned(), range, calendar: calendar.clone() })
    }

    /// Returns the period from `from_ms` to `to_ms`, which is exclusive.
    pub(crate) fn between(calendar: &ReportingCalendar, from_ms: u64, to_ms: u64) -> Self {
        let range = TimeRange { from_ms, to_ms };
        Self { text: calendar.name(range), range, calendar: calendar.clone() }
    }

    /// Like [`Period::between`]. Without an end, it includes today.
    pub(crate) fn since(ctx: &Context, from_ms: u64, to_ms: Option<u64>) -> Self {
        let today = ctx.calendar.containing(CalendarUnit::Day, ctx.now_ms.max(from_ms));
        Self::between(&ctx.calendar, from_ms, to_ms.or(today.map(|day| day.to_ms)).unwrap_or(u64::MAX))
    }

    /// Returns the part of this period that lies in another one.
    pub(super) fn within(&self, other: TimeRange) -> Self {
        Self::between(
            &self.calendar,
            self.range.from_ms.max(other.from_ms),
            self.range.to_ms.min(other.to_ms),
        )
    }

    /// Returns the period to compare with. While this one is running, it is only as far along.
    pub(super) fn previous(&self, now_ms: u64) -> Option<Self> {
        let now_ms = (now_ms / MINUTE_MS + 1) * MINUTE_MS;
        let previous = self.calendar.previous(self.range, now_ms).ok()?;
        Some(Self::between(&self.calendar, previous.from_ms, previous.to_ms))
    }

    /// Returns `Nov 3` or `Nov 3 – 9`, for a period whose year is evident.
    pub(super) fn short_label(&self) -> String {
        let (TimeRange { from_ms, to_ms }, calendar) = (self.range, &self.calendar);
        let (first, last_ms) = (calendar.format(from_ms, "%b %-d"), to_ms.saturating_sub(1));
        let month_at = |ms: u64| calendar.containing(CalendarUnit::Month, ms);
        match month_at(from_ms) {
            month if month == Some(self.range) => calendar.format(from_ms, "%B"),
            _ if to_ms - from_ms > 366 * DAY_MS => self.label(),
            _ if calendar.date(from_ms) == calendar.date(last_ms) => first,
            month if month == month_at(last_ms) => format!("{first} – {}", calendar.format(last_ms, "%-d")),
            _ => format!("{first} – {}", calendar.format(last_ms, "%b %-d, %Y")),
        }
    }

    /// Returns `November 2026`, `Nov 3, 2026` or `Nov 3 – Nov 9, 2026`, with the time of a bound that is not midnight.
    pub(crate) fn label(&self) -> String {
        let (TimeRange { from_ms, to_ms }, calendar) = (self.range, &self.calendar);
        let last_day = calendar.containing(CalendarUnit::Day, to_ms.saturating_sub(1));
        let last_ms = last_day.filter(|day| day.to_ms == to_ms).map_or(to_ms, |day| day.from_ms);
        let bound = |ms: u64, date: &str| {
            calendar.format(ms, &format!("{date}{}", if calendar.is_day_start(ms) { "" } else { " %H:%M" }))
        };
        let last = bound(last_ms, "%b %-d, %Y");
        let is_one_year = calendar.date(from_ms).year() == calendar.date(last_ms).year();
        match from_ms {
            _ if calendar.containing(CalendarUnit::Month, from_ms) == Some(self.range) => {
                calendar.format(from_ms, "%B %Y")
            }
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
        let calendar = &ReportingCalendar::new("Europe/Berlin", 4).unwrap();
        for (text, label) in [
            ("FY2027", "Apr 1, 2026 – Mar 31, 2027"),
            ("2026-10-25", "Oct 25, 2026"),
            ("this-month", "December 2026"),
            ("yesterday", "Dec 25, 2026"),
            ("last-7-days", "Dec 20 – Dec 26, 2026"),
            ("2025-12-31..2026-01-02", "Dec 31, 2025 – Jan 1, 2026"),
            ("1970-01-01..2026-01-02", "Until Jan 1, 2026"),
            ("2h", "Dec 26 15:29 – Dec 26, 2026 17:29"),
        ] {
            let period = Period::parse(calendar, text, NOW_MS).unwrap();
            assert_eq!(period.label(), label);
            let linked = Period::between(calendar, period.range.from_ms, period.range.to_ms);
            assert_eq!(Period::parse(calendar, &linked.text, 0).unwrap().range, period.range);
        }
        let previous =
            |text| Period::parse(calendar, text, NOW_MS).unwrap().previous(NOW_MS).unwrap().short_label();
        assert_eq!(["this-month", "last-month", "today"].map(previous), ["Nov 1 – 26", "October", "Dec 25"]);
        assert!(Period::parse(calendar, "last-0-days", NOW_MS).is_err());
    }
}
