//! A preview that continues an earlier one reads only new records, and equals one that reads them all.

use std::sync::atomic::Ordering;

use futures_util::FutureExt as _;
use only1mcp_chargeback::{Closing, PreviewCache, Purpose, Tally, Terms};
use only1mcp_domain::cost::CostKind;
use only1mcp_domain::price::{FREE_CALLS, Meter};
use only1mcp_domain::time::{DAY_MS, TimestampMs};
use only1mcp_totals::{Bounds, CostHistory, ReportCache, TotalsCursor};
use proptest::prelude::*;

use crate::world::*;

/// Checks a preview of November at `now` against a full read. Returns the earliest time from which it read records.
fn check_preview(world: &mut World, (previews, reports): &(PreviewCache, ReportCache), now: u64) -> u64 {
    world.state.log_time = TimestampMs(now);
    let tenant = acme();
    let mut terms = Terms::new(&world.state, &tenant, month("2026-11"), Purpose::Preview).unwrap();
    (terms.shows_basis, terms.counts_estimates) = (world.shows_basis, world.counts_estimates);
    terms.corrections_through = 0;
    let history = CostHistory::new(&*world, &world.state, &tenant).with_cache(reports);
    let contents = |tally: &Tally| -> Vec<String> {
        Closing::new(tally, &terms, &[]).unwrap().statements.into_iter().map(|one| one.content).collect()
    };
    world.read_from.store(u64::MAX, Ordering::Relaxed);
    let continued =
        Tally::preview(&history, &*world, &terms, &[], &|_| (), previews).now_or_never().unwrap().unwrap();
    let read_from = world.read_from.load(Ordering::Relaxed);
    let whole = Tally::read(&history, &*world, &terms, &[], &|_| ()).now_or_never().unwrap().unwrap();
    assert_eq!(contents(&continued), contents(&whole));
    read_from
}

#[test]
fn a_preview_continues_the_previous_one() {
    let (mut world, caches) = (World::new(), (PreviewCache::default(), ReportCache::new(0)));
    let second_day = NOVEMBER + DAY_MS;
    world.call(NOVEMBER + 1, "sales", "", usd("1"));
    world.call(second_day, "sales", "", usd("2"));
    assert_eq!(check_preview(&mut world, &caches, second_day), NOVEMBER);
    // This record has the log time of the first preview.
    world.call(second_day, "support", "", usd("4"));
    assert_eq!(check_preview(&mut world, &caches, second_day + 1), second_day);
    world.correct(second_day + 2, 0, usd("0.5"));
    check_preview(&mut world, &caches, second_day + 3);

    // The month now begins after the first call.
    world.set_policy("America/New_York", "USD", "0");
    check_preview(&mut world, &caches, second_day + 3);
}

fn build_ahead(world: &mut World, now: u64) {
    world.state.log_time = TimestampMs(now);
    let (tenant, bounds) = (acme(), Bounds { hour_records_min: 1, ..Bounds::default() });
    let history = CostHistory::new(&*world, &world.state, &tenant).with_bounds(bounds);
    let mut cursor = TotalsCursor::new(TimestampMs(NOVEMBER));
    while history.build_ahead(&mut cursor).now_or_never().unwrap().unwrap() {}
}

#[test]
fn a_first_preview_reads_no_calls_that_have_totals() {
    let mut world = World::new();
    for ms in 0..9 {
        world.call(NOVEMBER + ms, "sales", "", usd("1"));
    }
    build_ahead(&mut world, NOVEMBER + 9);
    assert_eq!(check_preview(&mut world, &Default::default(), NOVEMBER + 9), NOVEMBER + 9);
    world.post(NOVEMBER + 10, CostKind::ForceClosed, 5);
    build_ahead(&mut world, NOVEMBER + DAY_MS);
    assert_eq!(check_preview(&mut world, &Default::default(), NOVEMBER + DAY_MS), NOVEMBER + 9);
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(32))]

    #[test]
    fn extended_a_preview_from_totals_equals_one_from_records(
        seeds in prop::collection::vec((0..12, 0..6_u64), 1..80),
        shapes in any::<[u16; 6]>(),
        flags in any::<(bool, bool)>(),
    ) {
        let mut world = World::new();
        (world.shows_basis, world.counts_estimates) = flags;
        for (number, (kind, shape)) in (0..).zip(seeds) {
            let at = NOVEMBER + number * 120_000;
            match kind {
                0 if number > 0 => world.correct(at, (shape % number) as usize, usd("100")),
                1 => world.lose_member(at, CostKind::NodeRemoved, 7),
                _ => varied_call(&mut world, at, shapes[shape as usize], number),
            }
        }
        for now in [NOVEMBER + 1_000_000, NOVEMBER + 5_000_000, NOVEMBER + DAY_MS] {
            build_ahead(&mut world, now);
            check_preview(&mut world, &Default::default(), now);
        }
    }
}

fn varied_call(world: &mut World, at: u64, shape: u16, units: u64) {
    let bit = |number: u16| shape & (1 << number) != 0;
    let cost = world.call(at, if bit(0) { "sales" } else { "" }, if bit(1) { "apollo" } else { "" }, 0);
    (cost.at_hold, cost.estimated, cost.delivered) = (bit(2), bit(3), bit(4));
    let pico = if bit(5) && bit(6) { i128::from(units) * usd("0.37") } else { 0 };
    cost.lines = vec![
        line(Meter::Output, units, bit(5).then_some("big"), pico),
        line(Meter::Call, bit(7).into(), bit(8).then_some(FREE_CALLS), 0),
    ];
}
