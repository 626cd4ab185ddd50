//! Statements add up: exactly to the ledger, and in their rounded amounts to one another.

use only1mcp_chargeback::{ChargebackError, LineKind};
use only1mcp_domain::cost::CostKind;
use only1mcp_domain::money::PicoUsd;
use proptest::prelude::*;

use crate::world::*;

proptest! {
    #![proptest_config(ProptestConfig::with_cases(48))]

    #[test]
    fn every_sum_holds(
        calls in prop::collection::vec((0..5_u8, 0..4_u8, 0..90_000_000_000_i128, 0..4_i128), 0..40),
        (currency, rate, unit) in prop::sample::select(vec![("USD", 10_000, "0.01"), ("EUR", 10_837, "0.01"), ("JPY", 67, "1"), ("KWD", 32_500, "0.001")]),
        markup_tenths in 0..300_i128,
    ) {
        let mut world = World::new();
        world.set_policy("", currency, &format!("{markup_tenths}e-1"));
        world.set_rate(currency, &format!("{rate}e-4"), 0);
        for (center, project, pico, _) in &calls {
            world.call(NOVEMBER, &"c".repeat((*center).into()), &"p".repeat((*project).into()), *pico);
        }
        for (place, (.., pico, thirds)) in calls.iter().enumerate() {
            world.correct(NOVEMBER + 1, place, pico * thirds / 3);
        }
        let ledger: i128 = world.records.iter().map(|record| record.amount().unwrap().0).sum();
        let (month, statements) = world.close("2026-11");
        prop_assert_eq!(usd(&month.cost_usd), ledger);
        prop_assert_eq!(statements.iter().map(|one| usd(&one.cost_usd)).sum::<i128>(), ledger);
        prop_assert_eq!(statements.iter().map(|one| usd(&one.total)).sum::<i128>(), usd(&month.total));
        let error = |amount: i128, cost: i128| (amount - cost * 10_000 / rate).abs();
        let subtotal = statements.iter().map(|one| usd(&one.subtotal)).sum();
        prop_assert!(error(subtotal, ledger) <= usd(unit) / 2 + 100);
        for one in &statements {
            prop_assert_eq!(one.lines.iter().map(|line| usd(&line.cost_usd)).sum::<i128>(), usd(&one.cost_usd));
            prop_assert_eq!(one.lines.iter().map(|line| usd(&line.amount)).sum::<i128>(), usd(&one.subtotal));
            prop_assert_eq!(usd(&one.subtotal) + usd(&one.markup), usd(&one.total));
            prop_assert!(error(usd(&one.markup), usd(&one.cost_usd) * markup_tenths / 1_000) <= usd(unit) + 1_000);
            prop_assert!(one.lines.iter().all(|line| error(usd(&line.amount), usd(&line.cost_usd)) <= usd(unit)));
        }
    }
}

#[test]
fn fractions_of_a_cent_are_not_lost_or_multiplied() {
    let mut world = World::new();
    for center in ["b", "", "a"] {
        world.call(NOVEMBER, center, "", usd("0.004"));
    }
    let (month, statements) = world.close("2026-11");
    let totals: Vec<_> =
        statements.iter().map(|one| (&*one.number, &*one.cost_center, &*one.total)).collect();
    assert_eq!(
        totals,
        [("2026-11-0001", "a", "0.01"), ("2026-11-0002", "b", "0.00"), ("2026-11-0003", "", "0.00")]
    );
    assert_eq!((&*month.total, &*month.cost_usd), ("0.01", "0.012"));
}

#[test]
fn later_correction_is_credited_in_its_own_month_at_the_rates_it_was_charged_with() {
    let mut world = World::new();
    world.set_policy("", "EUR", "10");
    world.set_rate("EUR", "1.25", 0);
    world.set_rate("EUR", "2", DECEMBER);
    world.call(DECEMBER - 1, "research", "apollo", usd("100"));
    world.correct(DECEMBER, 0, usd("100"));
    world.call(DECEMBER, "sales", "", usd("100"));
    assert_eq!(world.close("2026-11").1[0].total, "88.00");
    world.set_policy("", "EUR", "");
    let (month, statements) = world.close("2026-12");
    let [credit, other] = statements.as_slice() else { panic!("{statements:?}") };
    let item = &credit.lines[0].item;
    assert_eq!((item.kind, &*item.corrects, &*item.project), (LineKind::Correction, "2026-11", "apollo"));
    assert_eq!(
        (&*credit.cost_center, &*credit.total, credit.has_earlier_terms),
        ("research", "-88.00", true)
    );
    assert_eq!((&*other.total, other.has_earlier_terms), ("50.00", false));
    assert_eq!((&*month.total, &*month.cost_usd), ("-38.00", "0"));
}

#[test]
fn amounts_without_a_call_are_unallocated() {
    let mut world = World::new();
    world.post(NOVEMBER, CostKind::NodeRemoved, usd("2.5"));
    world.post(NOVEMBER, CostKind::ForceClosed, 0);
    let (_, statements) = world.close("2026-11");
    let [line] = statements[0].lines.as_slice() else { panic!("{statements:?}") };
    assert_eq!(
        (line.item.kind, &*line.item.service, &*line.amount),
        (LineKind::Unattributed, "node_removed", "2.50")
    );
    assert!(statements[0].cost_center.is_empty() && !statements[0].is_unpriced());
}

#[test]
fn records_that_disagree_with_the_totals_are_refused() {
    let mut world = World::new();
    world.call(NOVEMBER, "a", "", 5);
    world.call(NOVEMBER, "a", "", 1);
    world.closing("2026-11").unwrap();
    world.records.pop();
    let mismatch = ChargebackError::LedgerMismatch { records: PicoUsd(5), totals: PicoUsd(6) };
    assert_eq!(world.closing("2026-11").err(), Some(mismatch.into()));
}

#[test]
fn allowances_lost_in_a_restore_or_recovery_are_not_billed() {
    let mut world = World::new();
    world.lose_member(NOVEMBER, CostKind::UnattributedRestart, usd("40"));
    world.lose_member(NOVEMBER, CostKind::NodeRemoved, usd("7"));
    world.call(NOVEMBER, "a", "", usd("1"));
    world.correct(NOVEMBER + 1, 1, usd("7"));
    let (month, statements) = world.close("2026-11");
    assert_eq!((&*month.total, &*month.cost_usd, statements.len()), ("1.00", "1", 1));
}

#[test]
fn refund_of_a_lost_allowance_is_credited_only_if_it_was_billed() {
    for (was_billed, totals) in [(false, ["1.00", "0.00"]), (true, ["41.00", "-40.00"])] {
        let mut world = World::new();
        world.lose_member(NOVEMBER, CostKind::UnattributedRestart, usd("40"));
        world.call(NOVEMBER, "a", "", usd("1"));
        world.correct(DECEMBER, 0, usd("40"));
        world.bills_recovery = was_billed;
        let november = world.close("2026-11").0.total;
        world.bills_recovery = false;
        assert_eq!([november, world.close("2026-12").0.total], totals);
    }
}
