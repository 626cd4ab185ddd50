//! The arithmetic of profiles, and how well they predict a month.

use futures_util::FutureExt as _;
use only1mcp_domain::cost::AdjustmentKind::{Refund, Restore};
use only1mcp_domain::cost::{Adjustment, CostBasis, CostKind, CostPosition};
use only1mcp_domain::ledger::Period;
use only1mcp_domain::money::PicoUsd;
use only1mcp_domain::time::{DAY_MS, HOUR_MS};
use only1mcp_forecast::{Estimate, History, Method, Profile, forecast_costs};
use only1mcp_totals::{Attribute, Condition, Dimension};
use proptest::prelude::*;

use crate::world::{USD, World, at, is_weekend};

/// The profile on day `today` of the amounts since day 0.
fn profile(today: u64, amount: impl Fn(u64) -> i128) -> Option<Profile> {
    Profile::of(&History::new(&(0..today).rev().map(amount).collect::<Vec<_>>()), at(today, 0))
}

fn office(day: u64) -> i128 {
    if is_weekend(day) { 0 } else { 240 }
}

#[test]
fn remaining_days_count_by_their_weekday() {
    // Each week costs 24 a working day more than the one before.
    let growing = profile(39, |day| office(day) / 240 * (240 + 24 * i128::from(day / 7))).unwrap();
    assert_eq!((growing.method, growing.days), (Method::Weekday, 28));
    // From Friday noon to the end of Monday: Fridays cost 264 to 336, and Mondays 288 to 360.
    let expected = Estimate { low: 5 + 132 + 288, expected: 5 + 150 + 324, high: 5 + 168 + 360 };
    assert_eq!(growing.project(5, at(39, 12), at(43, 0)), expected);
}

#[test]
fn budget_does_not_run_out_on_a_weekend_without_use() {
    let profile = profile(39, office).unwrap();
    let reaches = |amount, until| profile.reaches(amount, at(39, 12), until).expected;
    assert_eq!(reaches(120, at(60, 0)), Some(at(40, 0)));
    assert_eq!(reaches(130, at(60, 0)), Some(at(42, 1)));
    assert_eq!(reaches(130, at(42, 1)), None, "the period ends first");
}

#[test]
fn short_history_gives_a_plainer_method_or_none() {
    let method = |today| profile(today, office).map(|profile| (profile.method, profile.days));
    assert_eq!([method(0), method(3)], [None, None]);
    assert_eq!([method(4), method(7)], [Some((Method::DailyAverage, 3)), Some((Method::DailyAverage, 6))]);
    assert_eq!(method(8), Some((Method::Weekday, 7)));
    let next_day = |today| profile(today, office).unwrap().project(0, at(today, 0), at(today + 1, 0));
    assert_eq!(next_day(14), Estimate { low: 0, expected: 240, high: 240 }, "one Monday has no range");
    assert_eq!(next_day(15), Estimate { low: 240, expected: 240, high: 240 });
    assert!(Profile::steady(9, HOUR_MS - 1).is_none());
    assert_eq!(Profile::steady(9, HOUR_MS).unwrap().project(0, at(0, 0), at(1, 0)).expected, 9 * 24);
}

#[test]
fn forecast_adds_the_rest_of_the_period_to_what_the_selection_has_spent() {
    let mut world = World::new(at(42, 12));
    for day in (0..=42).filter(|day| !is_weekend(*day)) {
        world.spend(day, "search/ann", "a", 10);
        world.spend(day, "ads/bob", "a", 1_000);
    }
    let forecast = |team| {
        let filter = [Condition { dimension: Dimension::Attribute(Attribute::Team), value: team }];
        let period = Period { start: at(35, 0), end: at(49, 0) };
        forecast_costs(&world.costs(), &filter, period, at(42, 12)).now_or_never().unwrap().unwrap()
    };
    let search = forecast("search");
    assert_eq!((search.spent, search.history_days), (PicoUsd(60 * USD), 28));
    assert_eq!(search.projection.unwrap().1.expected, PicoUsd((60 + 5 + 40) * USD));
    assert_eq!((forecast("nobody").spent, forecast("nobody").projection), (PicoUsd::ZERO, None));
}

/// Days vary by up to 40 % around a weekly pattern that grows by 2 % a week.
#[test]
fn simulated_months_end_within_the_range_and_nearer_than_a_straight_line() {
    let (mut seed, mut inside, mut error, mut line_error) = (1_u64, 0, 0, 0);
    const MONTHS: i128 = 1_000;
    for month in 0..MONTHS as u64 {
        let mut amount = |day: u64| {
            seed = seed.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1_442_695_040_888_963_407);
            let usual = if is_weekend(day) { 15 } else { 100 } * (350 + i128::from(day));
            usual * (60 + i128::from((seed >> 33) % 81))
        };
        let days: Vec<i128> = (0..80).map(&mut amount).collect();
        let first = 40 + month % 7;
        let (today, end) = (first + 5 + month % 20, first + 30);
        let sum = |to: u64| days[first as usize..to as usize].iter().sum::<i128>();
        let profile = profile(today, |day| days[day as usize]).unwrap();
        let Estimate { low, expected, high } = profile.project(sum(today), at(today, 0), at(end, 0));
        inside += i128::from((low..=high).contains(&sum(end)));
        error += (expected - sum(end)).abs() * 10_000 / sum(end);
        line_error += (sum(today) * 30 / i128::from(today - first) - sum(end)).abs() * 10_000 / sum(end);
    }
    println!(
        "inside {inside} of {MONTHS}; mean error {} and {} in 10,000",
        error / MONTHS,
        line_error / MONTHS
    );
    assert!(inside >= MONTHS * 9 / 10 && error < line_error, "{inside}, {error}, {line_error}");
}

#[test]
fn refund_for_last_month_and_its_undoing_leave_the_forecast() {
    let mut world = World::new(at(33, 12));
    let calls: Vec<_> = (20..33).map(|day| CostPosition::of(world.spend(day, "a/ann", "tool", 10))).collect();
    world.state.corrected.insert((world.tenant.clone(), calls[0].index, 0), at(33, 9));
    let forecast = |world: &World| {
        let month = Period { start: at(31, 0), end: at(61, 0) };
        let forecast =
            forecast_costs(&world.costs(), &[], month, at(33, 12)).now_or_never().unwrap().unwrap();
        (forecast.spent, forecast.projection.unwrap().1.expected)
    };
    let expected = (PicoUsd(20 * USD), PicoUsd(295 * USD));
    assert_eq!(forecast(&world), expected);
    for (action, usd) in [(Refund, -10), (Restore, 10)] {
        for call in &calls[..11] {
            let record = world.spend(33, "a/ann", "tool", 0);
            let adjustment =
                Adjustment { amount: PicoUsd(usd * USD), ..Adjustment::new(action, CostBasis::Reported) };
            (record.kind, record.cost) = (CostKind::Correction, None);
            (record.corrects, record.adjustment) = (Some(*call), Some(Box::new(adjustment)));
        }
        assert_eq!(forecast(&world), expected, "{action:?}");
    }
}

proptest! {
    #[test]
    fn range_is_ordered_and_run_out_times_agree_with_projections(
        days in prop::collection::vec(prop_oneof![Just(0), -9..1_i128 << 80], 0..40),
        offset_ms in 0..7 * DAY_MS,
        length_ms in 0..400 * DAY_MS,
        amount in 1..1_i128 << 85,
    ) {
        let from = at(0, 0).plus_ms(offset_ms);
        let (Some(profile), until) = (Profile::of(&History::new(&days), from), from.plus_ms(length_ms)) else {
            return Ok(());
        };
        let Estimate { low, expected, high } = profile.project(0, from, until);
        // Each end of the span is rounded down by less than one.
        prop_assert!(0 <= low && low <= expected + 1 && expected <= high + 1);
        let used = |ms| profile.project(0, from, only1mcp_domain::time::TimestampMs(ms)).expected;
        match profile.reaches(amount, from, until).expected {
            Some(at) => prop_assert!(at < until && used(at.0 - 1) < amount && used(at.0) >= amount),
            None => prop_assert!(used(until.0 - 1) < amount),
        }
    }

    #[test]
    fn largest_amounts_do_not_overflow(days in prop::collection::vec(any::<i128>(), 35), used: i128) {
        if let Some(profile) = Profile::of(&History::new(&days), at(0, 0)) {
            prop_assert!(profile.project(used, at(0, 0), at(9_999, 5)).high >= used);
        }
    }
}
