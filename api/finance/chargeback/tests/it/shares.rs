//! The shares of statements by basis, before and after corrections.

use only1mcp_chargeback::Statement;
use only1mcp_domain::cost::{Adjustment, AdjustmentKind, CostBasis};
use only1mcp_domain::money::PicoUsd;
use only1mcp_domain::price::Meter;

use crate::world::*;

fn one_call_of_each_basis() -> World {
    let mut world = World::new();
    world.shows_basis = true;
    world.call(NOVEMBER, "a", "", usd("1"));
    world.call(NOVEMBER, "a", "", usd("2")).estimated = true;
    world.call(NOVEMBER, "a", "", usd("4")).at_hold = true;
    world.call(NOVEMBER, "a", "new", 0).lines = vec![line(Meter::Output, 7, None, 0)];
    world
}

/// Refunds the hold, and gives the unpriced call its cost.
fn repair(world: &mut World, at: u64) {
    world.correct(at, 2, usd("4"));
    for (basis, calls, pico) in [(CostBasis::Unpriced, -1, 0), (CostBasis::Reported, 1, usd("8"))] {
        world.correct(at, 3, 0);
        let adjustment =
            Adjustment { calls, amount: PicoUsd(pico), ..Adjustment::new(AdjustmentKind::Reprice, basis) };
        world.records.last_mut().unwrap().adjustment = Some(Box::new(adjustment));
    }
}

fn shares(statement: &Statement) -> Vec<(&str, u64, &str)> {
    statement.shares.iter().map(|share| (&*share.basis, share.calls, &*share.cost_usd)).collect()
}

#[test]
fn repair_within_the_month_leaves_nothing_held_or_unpriced() {
    let mut world = one_call_of_each_basis();
    repair(&mut world, NOVEMBER + 1);
    let statement = world.close("2026-11").1.remove(0);
    assert_eq!(shares(&statement), [("reported", 2, "9"), ("estimated", 1, "2")]);
    assert_eq!(statement.unpriced_calls(), 0);
    assert!(
        statement.lines.iter().all(|line| line.usage.estimated_calls == 0 && line.usage.unpriced.is_empty())
    );
}

#[test]
fn later_repair_changes_only_the_amounts_of_its_own_month() {
    let mut world = one_call_of_each_basis();
    world.call(DECEMBER, "a", "new", 0).lines = vec![line(Meter::Output, 7, None, 0)];
    repair(&mut world, DECEMBER + 1);
    let [november, december] = ["2026-11", "2026-12"].map(|month| world.close(month).1.remove(0));
    assert_eq!(
        shares(&november),
        [("reported", 1, "1"), ("estimated", 1, "2"), ("hold", 1, "4"), ("unpriced", 1, "0")]
    );
    assert_eq!(november.lines[0].basis_usd["hold"], "4");
    assert_eq!(shares(&december), [("reported", 0, "8"), ("hold", 0, "-4"), ("unpriced", 1, "0")]);
    assert_eq!(december.unpriced_calls(), 1);
}

#[test]
fn statements_with_old_terms_have_nothing_new() {
    let mut world = one_call_of_each_basis();
    world.shows_basis = false;
    world.correct(NOVEMBER, 3, 0);
    let text = world.closing("2026-11").unwrap().statements.remove(0).content;
    assert!(!["basis", "shares", "correction"].iter().any(|word| text.contains(word)), "{text}");
}

#[test]
fn delivered_content_has_a_cost_and_is_not_a_call() {
    let mut world = World::new();
    world.shows_basis = true;
    for delivered in [false, true, true] {
        let cost = world.call(NOVEMBER, "a", "", usd("2"));
        (cost.estimated, cost.delivered) = (true, delivered);
    }
    world.correct(NOVEMBER + 1, 2, usd("2"));
    let statement = world.close("2026-11").1.remove(0);
    assert_eq!(shares(&statement), [("estimated", 1, "4")]);
    assert_eq!(statement.lines.iter().map(|line| line.usage.calls).sum::<u64>(), 1);
}

#[test]
fn estimated_calls_include_estimates_only_under_the_new_terms() {
    for (counts_estimates, expected) in [(false, 1), (true, 2)] {
        let mut world = one_call_of_each_basis();
        world.counts_estimates = counts_estimates;
        let definitions = world.call(NOVEMBER, "a", "", usd("2"));
        (definitions.estimated, definitions.delivered) = (true, true);
        assert_eq!(world.close("2026-11").1[0].lines[0].usage.estimated_calls, expected);
    }
}
