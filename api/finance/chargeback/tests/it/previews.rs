//! A preview that continues an earlier one reads only new records, and equals one that reads them all.

use std::sync::atomic::Ordering;

use futures_util::FutureExt as _;
use only1mcp_chargeback::{Closing, PreviewCache, Purpose, Tally, Terms};
use only1mcp_domain::time::TimestampMs;
use only1mcp_totals::{CostHistory, DAY_MS, ReportCache};

use crate::world::*;

/// Checks a preview of November at `now` against a full read. Returns the earliest time from which it read records.
fn check_preview(world: &mut World, (previews, reports): &(PreviewCache, ReportCache), now: u64) -> u64 {
    world.state.log_time = TimestampMs(now);
    let tenant = acme();
    let terms = Terms::new(&world.state, &tenant, month("2026-11"), Purpose::Preview).unwrap();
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
