//! The spans of time that have totals: UTC days, and the hours of some days.

use jiff::Timestamp;
use jiff::tz::TimeZone;
use only1mcp_domain::cost::CostPosition;
use only1mcp_domain::ids::AuditIndex;
use only1mcp_domain::time::{DAY_MS, HOUR_MS, TimestampMs};

/// Every time zone's days begin at a multiple of this.
pub(crate) const QUARTER_HOUR_MS: u64 = HOUR_MS / 4;
/// How many days before today have hourly totals. A running month is compared with the last one up to the same time, which
/// lies as many as 31 days back.
const HOURLY_DAYS: u64 = 32;

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Span {
    Day(TimestampMs),
    Hour(TimestampMs),
}

impl Span {
    /// Returns the longest span with totals that begins at `start` and has ended at `until`.
    pub(crate) fn longest(start: TimestampMs, until: TimestampMs, now: TimestampMs) -> Option<Self> {
        let fits = |length| start.0.is_multiple_of(length) && until.since_ms(start) >= length;
        if fits(DAY_MS) {
            return Some(Self::Day(start));
        }
        (fits(HOUR_MS) && has_hourly_totals(start, now)).then_some(Self::Hour(start))
    }

    pub(crate) fn start(self) -> TimestampMs {
        let (Self::Day(start) | Self::Hour(start)) = self;
        start
    }

    pub(crate) fn end(self) -> TimestampMs {
        match self {
            Self::Day(start) => start.plus_ms(DAY_MS),
            Self::Hour(start) => start.plus_ms(HOUR_MS),
        }
    }
}

/// Whether the UTC day of `at` has hourly totals. Those are the days on which usual periods begin or end: recent days,
/// and the first and last day of each month, on which the month begins in some time zone.
pub(crate) fn has_hourly_totals(at: TimestampMs, now: TimestampMs) -> bool {
    let is_recent = (now.0 / DAY_MS).saturating_sub(at.0 / DAY_MS) <= HOURLY_DAYS;
    is_recent || is_first_of_month(at) || is_first_of_month(at.plus_ms(DAY_MS))
}

fn is_first_of_month(at: TimestampMs) -> bool {
    let at = i64::try_from(at.0).ok().and_then(|ms| Timestamp::from_millisecond(ms).ok());
    let date = at.map(|at| at.to_zoned_datetime(TimeZone::UTC).date());
    date.is_some_and(|date| date == date.first_of_month())
}

/// Rounds a time down to a multiple of `length_ms`.
pub fn round_down(at: TimestampMs, length_ms: u64) -> TimestampMs {
    TimestampMs(at.0 - at.0 % length_ms)
}

/// Returns the position before all records that were posted at `at`.
pub fn first_position(at: TimestampMs) -> CostPosition {
    CostPosition { at, index: AuditIndex(0), part: 0 }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns the start of a day, counted from 2027-01-01.
    fn day(number: u64) -> TimestampMs {
        TimestampMs((20_819 + number) * DAY_MS)
    }

    #[test]
    fn recent_days_and_the_edges_of_months_have_hourly_totals() {
        let hourly: Vec<u64> = (0..=80).filter(|number| has_hourly_totals(day(*number), day(80))).collect();
        assert_eq!(hourly, Vec::from_iter([0, 30, 31].into_iter().chain(48..=80)));
    }

    #[test]
    fn span_has_totals_once_it_has_ended() {
        let longest = |length_ms| Span::longest(day(0), day(0).plus_ms(length_ms), day(1));
        assert_eq!(longest(HOUR_MS - 1), None);
        assert_eq!([HOUR_MS, DAY_MS - 1].map(longest), [Some(Span::Hour(day(0))); 2]);
        assert_eq!(longest(DAY_MS), Some(Span::Day(day(0))));
        assert_eq!(Span::longest(day(0).plus_ms(1), day(9), day(9)), None);
    }
}
