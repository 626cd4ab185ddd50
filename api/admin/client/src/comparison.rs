//! The period that a report is compared with, and the change between the two.

use jiff::tz::TimeZone;
use jiff::{Span, Timestamp};
use only1mcp_domain::money::PicoUsd;

use crate::period::TimeRange;

/// Returns the period of as many months, days or milliseconds that ends where `period` begins. If `period` is still
/// running, only as much of the earlier one counts, so that half a month is not compared with a whole one.
pub fn previous(period: TimeRange, zone: &TimeZone, now_ms: u64) -> Result<TimeRange, String> {
    let TimeRange { from_ms, to_ms } = period;
    let earlier = by_calendar(period, zone).or_else(|| from_ms.checked_sub(to_ms - from_ms));
    let earlier = earlier.ok_or("the previous period would begin before 1970")?;
    let is_running = from_ms < now_ms && now_ms < to_ms;
    let end = if is_running { from_ms.min(earlier + (now_ms - from_ms)) } else { from_ms };
    Ok(TimeRange { from_ms: earlier, to_ms: end })
}

/// Returns the start of the previous period, if `period` consists of whole days.
fn by_calendar(period: TimeRange, zone: &TimeZone) -> Option<u64> {
    let start_ms = |date: jiff::civil::Date| {
        u64::try_from(date.to_zoned_datetime(zone.clone()).ok()?.timestamp().as_millisecond()).ok()
    };
    let date = |ms: u64| {
        let at = Timestamp::from_millisecond(i64::try_from(ms).ok()?).ok()?;
        Some(at.to_zoned_datetime(zone.clone()).date()).filter(|date| start_ms(*date) == Some(ms))
    };
    let (from, to) = (date(period.from_ms)?, date(period.to_ms)?);
    let length = if from == from.first_of_month() && to == to.first_of_month() {
        let months = |date: jiff::civil::Date| i64::from(date.year()) * 12 + i64::from(date.month());
        Span::new().try_months(months(to) - months(from)).ok()?
    } else {
        to.since(from).ok()?
    };
    start_ms(from.checked_sub(length).ok()?)
}

/// Formats the change from `previous` to `cost` in percent, to one decimal. `None` if `previous` is not positive.
pub fn percent(previous: PicoUsd, cost: PicoUsd) -> Option<String> {
    let change = cost.0.checked_sub(previous.0).filter(|_| previous.0 > 0)?;
    let tenths = change.checked_abs()?.checked_mul(1_000)?.checked_add(previous.0 / 2)? / previous.0;
    let sign = if change < 0 && tenths > 0 { "-" } else { "" };
    Some(format!("{sign}{}.{}", tenths / 10, tenths % 10))
}

/// Formats the change for a table.
pub fn change_text(previous: PicoUsd, cost: PicoUsd) -> String {
    match percent(previous, cost) {
        Some(percent) if percent.starts_with('-') => format!("{percent} %"),
        Some(percent) => format!("+{percent} %"),
        None if previous == PicoUsd::ZERO && cost > previous => "new".to_owned(),
        None => String::new(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::period::{range, zone};

    /// 2026-03-31T12:00:00Z.
    const NOW_MS: u64 = 1_774_958_400_000;

    #[test]
    fn previous_period_follows_the_calendar_and_is_as_far_along() {
        let berlin = zone("Europe/Berlin").unwrap();
        let period = |text: &str| range(text, &berlin, NOW_MS).unwrap();
        for (current, expected) in [
            ("last-month", "2026-01"),
            ("2025", "2024"),
            ("2025-10-01..2026-01-01", "2025-07-01..2025-10-01"),
            ("yesterday", "2026-03-29"),
            ("2026-03-09..2026-03-16", "2026-03-02..2026-03-09"),
            ("today", "2026-03-30..2026-03-30T14:00"),
            ("this-month", "2026-02"),
            ("2h", "2026-03-31T10:00..2026-03-31T12:00"),
        ] {
            assert_eq!(previous(period(current), &berlin, NOW_MS), Ok(period(expected)), "{current}");
        }
        assert!(previous(period("1971-01-01..2026-01-01"), &berlin, NOW_MS).is_err());
    }

    #[test]
    fn change_is_shown_in_percent_of_the_previous_cost() {
        for (previous, cost, text) in [
            (3, 4, "+33.3 %"),
            (3, 1, "-66.7 %"),
            (5, 0, "-100.0 %"),
            (5, 5, "+0.0 %"),
            (0, 1, "new"),
            (-1, 1, ""),
        ] {
            assert_eq!(change_text(PicoUsd(previous), PicoUsd(cost)), text);
        }
    }
}
