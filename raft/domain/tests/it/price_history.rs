//! Writing or deleting one version of a price changes nothing at another time.

use std::sync::Arc;

use only1mcp_apply::would_sweep;
use only1mcp_domain::command::Command;
use only1mcp_domain::limits::*;
use only1mcp_domain::price::{Meter, PriceBook, PriceEntry, PriceSubject, Validity};
use only1mcp_domain::time::{DAY_MS, TimestampMs};

use crate::apply_world::*;
use crate::escalation::delete;
use crate::login_policy::pass_ms;
use crate::logins::{at_level, put};
use crate::prices::price;

/// Returns a version for `model`. Its start and end are days from now.
fn version(world: &World, model: &str, amount: &str, from: Option<u64>, until: Option<u64>) -> PriceEntry {
    let day = |days: u64| TimestampMs(world.now_ms).plus_ms(days * DAY_MS);
    PriceEntry {
        subject: PriceSubject::Model { provider: "maker".to_owned(), model: model.to_owned() },
        valid_from: day(from.unwrap_or(0)),
        validity: Validity { until: until.map(day), is_dated: Some(from.is_some()) },
        ..price("acme", "p", "*", Meter::Output, amount)
    }
}

fn write(price: PriceEntry) -> Command {
    put(Arc::new(price))
}

/// Stores a version, and lets a minute pass.
fn set(world: &mut World, model: &str, amount: &str, from: Option<u64>, until: Option<u64>) {
    world.must(write(version(world, model, amount, from, until)));
    pass_ms(world, 60_000);
}

/// Returns the price of the model `m` in `days` from now.
fn amount_in(world: &World, days: u64) -> Option<String> {
    let (book, at) = (PriceBook::of(&world.state), world.state.log_time.plus_ms(days * DAY_MS));
    book.model_price(&tenant_id("acme"), "maker", "m", at).map(|price| price.lines[0].price.to_string())
}

#[test]
fn edited_promotion_leaves_the_price_below_it() {
    for (amount, until) in [("6", 14), ("5", 20)] {
        let mut world = at_level(FEATURE_LEVEL_MAX);
        set(&mut world, "m", "10", None, None);
        set(&mut world, "m", "5", Some(1), Some(15));
        pass_ms(&mut world, 2 * DAY_MS);
        set(&mut world, "m", amount, None, Some(until));
        assert_eq!([0, 30].map(|days| amount_in(&world, days).unwrap()), [amount, "10"]);
        world.assert_mirrored();
    }
}

#[test]
fn canceled_version_for_another_subject_leaves_the_present_one() {
    let mut world = at_level(FEATURE_LEVEL_MAX);
    set(&mut world, "m", "10", None, None);
    set(&mut world, "other", "5", Some(30), None);
    assert_eq!(amount_in(&world, 40), None);
    world.must(delete("price", "p"));
    assert_eq!(amount_in(&world, 40).as_deref(), Some("10"));
    world.assert_mirrored();
}

#[test]
fn imported_price_applies_again_after_the_one_that_took_its_id() {
    let mut world = at_level(FEATURE_LEVEL_MAX);
    world.must(write(PriceEntry { imported: true, ..version(&world, "m", "10", None, None) }));
    pass_ms(&mut world, DAY_MS);
    set(&mut world, "m", "5", None, None);
    assert_eq!(amount_in(&world, 0).as_deref(), Some("5"));
    world.must(delete("price", "p"));
    assert_eq!(amount_in(&world, 0).as_deref(), Some("10"));
    world.assert_mirrored();
}

#[test]
fn later_imports_do_not_make_a_set_price_obsolete() {
    let mut world = at_level(FEATURE_LEVEL_MAX);
    let earlier = version(&world, "m", "5", Some(0), None);
    for amount in ["10", "11"] {
        pass_ms(&mut world, DAY_MS);
        world.must(write(PriceEntry { imported: true, ..version(&world, "m", amount, None, None) }));
    }
    pass_ms(&mut world, 2 * ENDED_RECORD_AGE_MS);
    world.state.clock.unconfirmed_ms = 0;
    let is_skipped =
        |imported| would_sweep(&world.state, &Arc::new(PriceEntry { imported, ..earlier.clone() }).into());
    assert_eq!([false, true].map(is_skipped), [false, true]);
}
