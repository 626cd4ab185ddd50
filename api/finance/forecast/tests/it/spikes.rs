//! What the two rules call a spike, and whom they name.

use futures_util::FutureExt as _;
use only1mcp_domain::money::PicoUsd;
use only1mcp_forecast::SpikeRule::{DailyAverage, Weekday};
use only1mcp_forecast::{Baseline, SpikeRule, Threshold};
use only1mcp_totals::{Attribute, Bounds};

use crate::world::{USD, World, at, is_weekend};

/// Ann spends `working` USD on working days and 10 on weekends, on the days before `today`.
fn world(today: u64, working: i128) -> World {
    let mut world = World::new(at(today, 12));
    for day in 0..today {
        world.spend(day, "search/ann", "read", if is_weekend(day) { 10 } else { working });
    }
    world
}

fn twice(increase_min_usd: i128) -> Threshold {
    Threshold { percent: 200, increase_min: PicoUsd(increase_min_usd * USD) }
}

/// Returns the key, cost and usual cost of each spike, in whole USD.
fn spikes(
    world: &World,
    rule: SpikeRule,
    by: &[Attribute],
    threshold: Threshold,
) -> Vec<(String, i128, i128)> {
    let costs = world.costs();
    let baseline = Baseline::read(&costs, rule, by, world.state.log_time).now_or_never().unwrap().unwrap();
    let found = baseline.spikes(&costs, threshold).now_or_never().unwrap().unwrap();
    found.into_iter().map(|spike| (spike.key, spike.spent.0 / USD, spike.usual.0 / USD)).collect()
}

fn is_spike(today: u64, usd: i128, rule: SpikeRule, threshold: Threshold) -> bool {
    let mut world = world(today, 80);
    world.spend(today, "search/ann", "read", usd);
    !spikes(&world, rule, &[], threshold).is_empty()
}

#[test]
fn weekday_rule_finds_a_weekend_spike_that_the_average_hides() {
    assert!(is_spike(40, 40, Weekday, twice(10)) && !is_spike(40, 40, DailyAverage, twice(0)));
    // The average is 60, so a busy Monday is a spike only by that rule.
    assert!(is_spike(42, 121, DailyAverage, twice(0)) && !is_spike(42, 121, Weekday, twice(10)));
}

#[test]
fn both_bounds_of_the_threshold_hold_on_both_sides() {
    assert!(!is_spike(42, 120, DailyAverage, twice(0)));
    assert!(is_spike(42, 161, Weekday, twice(0)) && !is_spike(42, 160, Weekday, twice(0)));
    assert!(is_spike(40, 40, Weekday, twice(30)) && !is_spike(40, 40, Weekday, twice(31)));
}

#[test]
fn nothing_fires_until_there_is_enough_history() {
    assert!(!is_spike(7, 9_999, Weekday, twice(0)) && is_spike(8, 9_999, Weekday, twice(0)));
    assert!(!is_spike(3, 9_999, DailyAverage, twice(0)) && is_spike(4, 9_999, DailyAverage, twice(0)));
}

#[test]
fn earlier_spike_does_not_hide_the_next() {
    let mut world = world(42, 80);
    world.spend(35, "search/ann", "read", 5_000);
    world.spend(42, "search/ann", "read", 200);
    assert_eq!(spikes(&world, Weekday, &[], twice(10)), [(String::new(), 200, 80)]);
}

#[test]
fn new_group_is_a_spike_unless_the_history_had_too_many_groups_to_tell() {
    let mut world = world(42, 80);
    world.spend(35, "ads/bob", "read", 1);
    world.spend(42, "new/eve", "read", 30);
    assert_eq!(spikes(&world, Weekday, &[Attribute::Team], twice(10)), [("new".to_owned(), 30, 0)]);
    let costs = world.costs().with_bounds(Bounds { groups_max: 1, ..Bounds::default() });
    let baseline =
        Baseline::read(&costs, Weekday, &[Attribute::Team], at(42, 12)).now_or_never().unwrap().unwrap();
    assert_eq!(baseline.spikes(&costs, twice(10)).now_or_never().unwrap(), Ok(Vec::new()));
}

#[test]
fn causes_are_the_largest_increases_within_the_group() {
    let mut world = world(42, 80);
    for (who, tool, usd) in [
        ("search/ann", "read", 82),
        ("search/bob", "render", 70),
        ("search/eve", "render", 20),
        ("ads/max", "other", 9),
    ] {
        world.spend(42, who, tool, usd);
    }
    let costs = world.costs();
    let baseline =
        Baseline::read(&costs, Weekday, &[Attribute::Team], at(42, 12)).now_or_never().unwrap().unwrap();
    let found = baseline.spikes(&costs, twice(10)).now_or_never().unwrap().unwrap();
    assert_eq!(found.len(), 1);
    let causes = |attribute| {
        let causes = baseline.causes(&costs, &found[0], attribute).now_or_never().unwrap().unwrap();
        causes.iter().map(|cause| format!("{} {}", cause.value, cause.increase)).collect::<Vec<_>>()
    };
    assert_eq!(causes(Attribute::Principal), ["bob 70", "eve 20", "ann 2"]);
    assert_eq!(causes(Attribute::Tool), ["render 90", "read 2"]);
}
