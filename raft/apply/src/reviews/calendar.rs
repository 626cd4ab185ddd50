//! Months in UTC, which need no time zone table.

use only1mcp_domain::time::{DAY_MS, TimestampMs};

/// The end of the year 9999. Later times count as this one, so that nothing overflows.
const LAST_MS: u64 = 253_402_300_799_999;

/// Units of `month`: months since January 1970.
fn month_start_ms(month: u64) -> u64 {
    const DAYS_BEFORE: [u64; 12] = [0, 31, 59, 90, 120, 151, 181, 212, 243, 273, 304, 334];
    let leap_days_through = |year: u64| year / 4 - year / 100 + year / 400;
    let (years, month_of_year) = (month / 12, month % 12);
    // A year's leap day counts from March on.
    let leap_days = leap_days_through(1969 + years + u64::from(month_of_year >= 2)) - leap_days_through(1969);
    let in_year = usize::try_from(month_of_year).ok().and_then(|at| DAYS_BEFORE.get(at)).unwrap_or(&0);
    (years * 365 + leap_days + in_year) * DAY_MS
}

fn month_of(at: TimestampMs) -> u64 {
    let at_ms = at.0.min(LAST_MS);
    let mut month = at_ms / (31 * DAY_MS);
    while month_start_ms(month + 1) <= at_ms {
        month += 1;
    }
    month
}

/// Returns the start of the next month, quarter or year, for a period of 1, 3 or 12 `months`.
pub(crate) fn next_period_ms(now: TimestampMs, months: u64) -> u64 {
    month_start_ms((month_of(now) / months + 1) * months)
}

/// Returns the date, as `2026-10-01`.
pub(super) fn date(at: TimestampMs) -> String {
    let month = month_of(at);
    let day = (at.0.min(LAST_MS) - month_start_ms(month)) / DAY_MS + 1;
    format!("{}-{:02}-{day:02}", 1970 + month / 12, month % 12 + 1)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn periods_and_dates_follow_the_calendar() {
        let leap_day = TimestampMs(1_835_395_200_000);
        assert_eq!(date(leap_day), "2028-02-29");
        let next = |at, months| date(TimestampMs(next_period_ms(at, months)));
        assert_eq!(
            [1, 3, 12].map(|months| next(leap_day, months)),
            ["2028-03-01", "2028-04-01", "2029-01-01"]
        );
        assert_eq!(next_period_ms(leap_day, 1), 1_835_481_600_000);
        assert_eq!(next(TimestampMs(1_835_481_600_000), 1), "2028-04-01");
        assert_eq!(date(TimestampMs(4_107_542_400_000 - 1)), "2100-02-28");
        assert_eq!([0, u64::MAX].map(|ms| date(TimestampMs(ms))), ["1970-01-01", "9999-12-31"]);
    }
}
