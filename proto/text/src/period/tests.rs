use super::*;
use crate::time::rfc3339_seconds;

/// 2026-03-29T12:00Z, the Sunday on which clocks in Berlin went forward.
const NOW_MS: u64 = 1_774_785_600_000;

fn berlin(fiscal_year_start: u32) -> ReportingCalendar {
    ReportingCalendar::new("Europe/Berlin", fiscal_year_start).unwrap()
}

#[test]
fn every_form_has_its_days_and_a_name_that_reads_back() {
    let calendar = berlin(2);
    for (text, first, last, name) in [
        ("yesterday", "2026-03-28", "2026-03-28", "2026-03-28"),
        ("this-week", "2026-03-23", "2026-03-29", "2026-03-23..=2026-03-29"),
        ("last-7-days", "2026-03-23", "2026-03-29", "2026-03-23..=2026-03-29"),
        ("2026-W01", "2025-12-29", "2026-01-04", "2025-12-29..=2026-01-04"),
        ("2026-W53", "2026-12-28", "2027-01-03", "2026-12-28..=2027-01-03"),
        ("2024-2", "2024-02-01", "2024-02-29", "2024-02"),
        ("last-month", "2026-02-01", "2026-02-28", "2026-02"),
        ("2026-q3", "2026-07-01", "2026-09-30", "2026-Q3"),
        ("last-quarter", "2025-10-01", "2025-12-31", "2025-Q4"),
        ("last-year", "2025-01-01", "2025-12-31", "2025"),
        ("FY2026", "2025-02-01", "2026-01-31", "FY2026"),
        ("this-fiscal-year", "2026-02-01", "2027-01-31", "FY2027"),
        ("last-fiscal-quarter", "2025-11-01", "2026-01-31", "FY2026-Q4"),
        ("fy2027-q1..FY2027-Q2", "2026-02-01", "2026-07-31", "2026-02..2026-07"),
        ("2025-04..2026-03", "2025-04-01", "2026-03-31", "2025-04..2026-03"),
        ("2025..=2026", "2025-01-01", "2026-12-31", "2025-01..2026-12"),
        ("last-year..this-month", "2025-01-01", "2026-03-31", "2025-01..2026-03"),
        ("2026-11-01..2026-11-15", "2026-11-01", "2026-11-14", "2026-11-01..=2026-11-14"),
        ("20261101..20261201", "2026-11-01", "2026-11-30", "2026-11"),
        ("this-year..=today", "2026-01-01", "2026-03-29", "2026-01-01..=2026-03-29"),
    ] {
        let range = calendar.parse(text, NOW_MS).unwrap();
        assert_eq!(calendar.describe(range), format!("{first} through {last} (Europe/Berlin)"), "{text}");
        assert_eq!((calendar.name(range).as_str(), calendar.parse(name, 0)), (name, Ok(range)));
    }
}

#[test]
fn periods_follow_the_clocks_of_their_zone() {
    for (text, zone, from, hours) in [
        ("today", "", "2026-03-29T00:00:00Z", 24),
        ("today", "Europe/Berlin", "2026-03-28T23:00:00Z", 23),
        ("today", "Pacific/Auckland", "2026-03-29T11:00:00Z", 24),
        ("2025-10-26", "Europe/Berlin", "2025-10-25T22:00:00Z", 25),
        ("2018-11-04", "America/Sao_Paulo", "2018-11-04T03:00:00Z", 23),
        ("this-month", "Europe/Berlin", "2026-02-28T23:00:00Z", 31 * 24 - 1),
        ("FY2024", "UTC", "2024-01-01T00:00:00Z", 366 * 24),
        ("1970-01-01", "Europe/Berlin", "1970-01-01T00:00:00Z", 23),
        ("2026-11-01T06:00:00Z..2026-11-01T09:00:00+01:00", "UTC", "2026-11-01T06:00:00Z", 2),
        ("2026-11-01T06:00..2026-11-02", "Europe/Berlin", "2026-11-01T05:00:00Z", 18),
        ("36h", "Europe/Berlin", "2026-03-28T00:00:00Z", 36),
        ("1w..1d", "UTC", "2026-03-22T12:00:00Z", 6 * 24),
    ] {
        let TimeRange { from_ms, to_ms } =
            ReportingCalendar::new(zone, 0).unwrap().parse(text, NOW_MS).unwrap();
        assert_eq!((rfc3339_seconds(from_ms).as_str(), to_ms - from_ms), (from, hours * 3_600_000), "{text}");
    }
    let partial = berlin(1).describe(berlin(1).parse("36h", NOW_MS).unwrap());
    assert_eq!(partial, "2026-03-28 01:00 until 2026-03-29 14:00 (Europe/Berlin)");
}

#[test]
fn fiscal_quarters_tile_the_year_for_every_start() {
    for calendar in (1..=12).map(berlin) {
        let period = |text: &str| calendar.parse(text, NOW_MS).unwrap();
        assert_eq!(period("FY2024-Q1..FY2024-Q4"), period("FY2024"));
        assert!(calendar.days(period("FY2024"))[1].starts_with("2024"));
        let quarters = ["FY2023-Q4", "FY2024-Q1", "FY2024-Q2", "FY2024-Q3", "FY2024-Q4"].map(period);
        for pair in quarters.windows(2) {
            assert_eq!(calendar.previous(pair[1], NOW_MS), Ok(pair[0]));
            assert_eq!(period(&calendar.name(pair[1])), pair[1]);
        }
    }
}

#[test]
fn previous_period_follows_the_calendar_and_is_as_far_along() {
    let (calendar, now_ms) = (berlin(4), NOW_MS + 2 * 86_400_000);
    let period = |text: &str| calendar.parse(text, now_ms).unwrap();
    for (current, expected) in [
        ("last-month", "2026-01"),
        ("2025", "2024"),
        ("last-quarter", "2025-Q3"),
        ("last-fiscal-year", "FY2024"),
        ("yesterday", "2026-03-29"),
        ("last-week", "2026-W12"),
        ("today", "2026-03-30..2026-03-30T14:00"),
        ("this-month", "2026-02"),
        ("2h", "2026-03-31T10:00..2026-03-31T12:00"),
    ] {
        assert_eq!(calendar.previous(period(current), now_ms), Ok(period(expected)), "{current}");
    }
    assert_eq!(calendar.previous(period("1971..2025"), now_ms), Err(PeriodError::NoPrevious));
}

#[test]
fn only_an_excluded_day_has_a_notice() {
    let notice = |text| berlin(1).exclusion_notice(text, NOW_MS);
    assert_eq!(notice("2026..today").unwrap(), "2026-03-29 is excluded; to include it, write 2026..=today");
    for text in ["today", "2026..=2026-03-01", "2026..2026-03", "2026..2026-03-01T00:00"] {
        assert_eq!(notice(text), None, "{text}");
    }
}

#[test]
fn invalid_periods_and_calendars_are_refused() {
    let texts = "|month|26|1969|9999|20261|2026-|2026-13|2026-02-29|2026-Q0|2026-Q5|2025-W53|FY27|FY2027-03|0d|last-0-days|\
        ..|2026..|..2026|2027..2026|today..today|2025..2026..2027|2026..=2026-11-01T10:00|2026-11-01T10:00|99999999999-1|é";
    for text in texts.split('|') {
        assert!(berlin(4).parse(text, NOW_MS).is_err(), "{text}");
    }
    assert!(berlin(1).parse("today", u64::MAX).is_err());
    assert!(ReportingCalendar::new("Europe/Atlantis", 1).is_err() && ReportingCalendar::new("", 13).is_err());
}
