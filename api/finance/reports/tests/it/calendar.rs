//! When runs are due, and what they cover.

use jiff::Timestamp;
use only1mcp_domain::ids::{RecordId, TenantId};
use only1mcp_domain::model::{Frequency, ReportKind, Schedule};
use only1mcp_reports::{Calendar, Period, Run};

pub fn ms(time: &str) -> u64 {
    u64::try_from(time.parse::<Timestamp>().unwrap().as_millisecond()).unwrap()
}

pub fn schedule(frequency: Frequency, day: &str, at: &str, zone: &str) -> Schedule {
    let new =
        Schedule::new(TenantId::system(), RecordId::new("s").unwrap(), ReportKind::CostReport, frequency);
    Schedule { day: day.into(), at: at.into(), zone: zone.into(), ..new }
}

fn runs(schedule: &Schedule, since: &str, count: usize) -> Vec<Run> {
    let (calendar, since_ms) = (Calendar::of(schedule).unwrap(), ms(since));
    let next = |run: &Run| calendar.next(since_ms, run.period.to_ms);
    std::iter::successors(calendar.next(since_ms, 0), next).take(count).collect()
}

#[test]
fn first_run_is_the_next_one_in_the_zone() {
    use Frequency::{Daily, Monthly, Quarterly, Weekly, Yearly};
    for (frequency, day, at, zone, since, due, label) in [
        (Daily, "", "", "", "2026-11-03T05:59Z", "2026-11-03T06:00Z", "2026-11-02"),
        (Daily, "", "", "", "2026-11-03T06:00Z", "2026-11-04T06:00Z", "2026-11-03"),
        (Daily, "", "00:00", "Asia/Kolkata", "2026-11-03T12:00Z", "2026-11-03T18:30Z", "2026-11-03"),
        (Weekly, "fri", "17:00", "", "2026-11-03T00:00Z", "2026-11-06T17:00Z", "2026-10-26_2026-11-01"),
        (Monthly, "3", "8:00", "Europe/Berlin", "2026-11-02T00:00Z", "2026-11-03T07:00Z", "2026-10"),
        (Monthly, "28", "23:59", "", "2027-02-01T00:00Z", "2027-02-28T23:59Z", "2027-01"),
        (Quarterly, "", "", "", "2026-11-03T00:00Z", "2027-01-01T06:00Z", "2026-Q4"),
        (Yearly, "15", "", "America/New_York", "2026-11-03T00:00Z", "2027-01-15T11:00Z", "2026"),
        // The clocks skip 02:30 on the first day, and repeat it on the second.
        (Daily, "", "02:30", "Europe/Berlin", "2026-03-28T12:00Z", "2026-03-29T01:30Z", "2026-03-28"),
        (Daily, "", "02:30", "Europe/Berlin", "2026-10-24T12:00Z", "2026-10-25T00:30Z", "2026-10-24"),
    ] {
        let schedule = schedule(frequency, day, at, zone);
        let run = runs(&schedule, since, 1)[0];
        let found = (run.due_ms, Calendar::of(&schedule).unwrap().label(run.period));
        assert_eq!(found, (ms(due), label.to_owned()), "{frequency:?} {day} {at} {zone}");
    }
    assert_eq!(runs(&schedule(Frequency::OnDemand, "", "", ""), "2026-11-03T00:00Z", 1), []);
    assert!(Calendar::of(&schedule(Daily, "", "", "Mars/Base")).is_err());
}

#[test]
fn periods_have_no_gaps_or_overlaps_when_clocks_change() {
    // Santiago and Havana change their clocks at midnight, and Lord Howe by half an hour.
    for zone in ["Europe/Berlin", "America/Santiago", "America/Havana", "Australia/Lord_Howe"] {
        for frequency in [Frequency::Daily, Frequency::Weekly, Frequency::Monthly] {
            let runs = runs(&schedule(frequency, "", "00:30", zone), "2026-01-01T12:00Z", 400);
            assert_eq!(runs.len(), 400);
            for pair in runs.windows(2) {
                assert_eq!(pair[0].period.to_ms, pair[1].period.from_ms, "{zone}");
                assert!(pair[0].period.to_ms <= pair[0].due_ms && pair[0].due_ms < pair[1].due_ms, "{zone}");
            }
        }
    }
}

#[test]
fn changing_the_time_neither_repeats_nor_loses_a_day() {
    let (since_ms, until_ms) = (ms("2026-10-01T00:00Z"), ms("2026-11-03T00:00Z"));
    for at in ["00:00", "23:00"] {
        let run = Calendar::of(&schedule(Frequency::Daily, "", at, "")).unwrap().next(since_ms, until_ms);
        assert_eq!(run.unwrap().period, Period { from_ms: until_ms, to_ms: ms("2026-11-04T00:00Z") });
    }
}

#[test]
fn fiscal_schedules_run_after_fiscal_periods() {
    for (frequency, label, days) in [
        (Frequency::Quarterly, "FY2027-Q1", "2026-02-01 through 2026-04-30 (Asia/Tokyo)"),
        (Frequency::Yearly, "FY2027", "2026-02-01 through 2027-01-31 (Asia/Tokyo)"),
    ] {
        let fiscal = Schedule { fiscal_year_start: 2, ..schedule(frequency, "", "", "Asia/Tokyo") };
        let calendar = Calendar::of(&fiscal).unwrap();
        let period = calendar.next(ms("2026-03-15T00:00Z"), 0).unwrap().period;
        assert_eq!([calendar.label(period), calendar.describe(period)], [label, days]);
    }
}

#[test]
fn month_to_date_ends_with_the_whole_month() {
    let schedule =
        Schedule { period: Schedule::MONTH_TO_DATE.into(), ..schedule(Frequency::Daily, "", "", "") };
    let calendar = Calendar::of(&schedule).unwrap();
    let runs = runs(&schedule, "2026-11-30T00:00Z", 3);
    let names: Vec<_> =
        runs.iter().map(|run| [calendar.label(run.period), calendar.file_label(run.period)]).collect();
    assert_eq!(
        names,
        [["2026-11-01_2026-11-29", "2026-11"], ["2026-11", "2026-11"], ["2026-12-01", "2026-12"]]
    );
    let one_day = Period { from_ms: ms("2026-11-29T00:00Z"), to_ms: ms("2026-11-30T00:00Z") };
    // A manual run never replaces a month's file by a shorter one.
    assert_eq!(calendar.requested(one_day, ms("2026-11-30T12:00Z")), Some(runs[0].period));
    assert_eq!(calendar.requested(one_day, ms("2027-03-01T00:00Z")), Some(runs[1].period));
    assert_eq!(calendar.last_period(ms("2026-12-01T00:00Z")), Some(runs[1].period));
    assert_eq!(
        (calendar.next(u64::MAX, 0), calendar.requested(Period { from_ms: 0, to_ms: u64::MAX }, 0)),
        (None, None)
    );
}
