//! Which months can be closed, with which period and exchange rate.

use only1mcp_chargeback::{ChargebackError, Month, Purpose, Terms};
use only1mcp_domain::time::{DAY_MS, HOUR_MS, TimestampMs};

use crate::world::*;

#[test]
fn months_are_named_by_number_or_relative_to_now() {
    let named =
        |text, zone| Month::named(text, zone, TimestampMs(JANUARY - 1)).map(|month| month.to_string());
    assert_eq!(named("last-month", "UTC").unwrap(), "2026-11");
    assert_eq!(named("last-month", "Asia/Tokyo").unwrap(), "2026-12");
    assert_eq!(named("this-month", "Asia/Tokyo").unwrap(), "2027-01");
    assert_eq!(named("2026-1", "UTC").unwrap(), "2026-01");
    for text in ["", "2026", "2026-13", "2026-00", "2026-11-03", "11-2026", "November"] {
        assert_eq!(named(text, "UTC").unwrap_err().code(), "INVALID", "{text}");
    }
}

#[test]
fn month_is_closed_once_it_has_ended_in_its_zone() {
    let mut world = World::new();
    world.set_policy("Europe/Berlin", "", "");
    world.state.log_time = TimestampMs(DECEMBER - HOUR_MS - 1);
    assert_eq!(world.terms("2026-11").unwrap_err().code(), "MONTH_NOT_ENDED");
    assert!(Terms::new(&world.state, &acme(), month("2026-11"), Purpose::Preview).is_ok());
    world.state.log_time.0 += 1;
    let terms = world.terms("2026-11").unwrap();
    assert_eq!((terms.starts_at_ms, terms.ends_at_ms), (NOVEMBER - HOUR_MS, DECEMBER - HOUR_MS));
    assert_eq!(terms.issued_on, "2026-12-01");
}

#[test]
fn changed_zone_bills_each_record_once() {
    for (first, second) in [("Asia/Tokyo", "America/New_York"), ("America/New_York", "Asia/Tokyo")] {
        let mut world = World::new();
        for hour in 0..48 {
            world.call(DECEMBER - DAY_MS + hour * HOUR_MS, "a", "", 1);
        }
        world.set_policy(first, "", "");
        let november = world.close("2026-11").0;
        world.set_policy(second, "", "");
        assert_eq!(usd(&november.cost_usd) + usd(&world.close("2026-12").0.cost_usd), 48);
    }
}

#[test]
fn months_are_closed_in_order_unless_their_records_have_expired() {
    let mut world = World::new();
    world.close("2026-09");
    assert_eq!(world.terms("2026-11"), Err(ChargebackError::NotNext { next: month("2026-10") }));
    assert_eq!(world.terms("2026-08").unwrap_err().code(), "MONTH_OUT_OF_ORDER");
    world.state.retention.costs_expired_before = TimestampMs(NOVEMBER);
    assert_eq!(world.terms("2026-10").unwrap_err().code(), "MONTH_EXPIRED");
    assert_eq!(world.terms("2026-11").unwrap().starts_at_ms, NOVEMBER);
}

#[test]
fn expired_month_lets_no_complete_one_be_skipped() {
    let mut world = World::new();
    world.close("2026-08");
    for kept_from in [NOVEMBER - DAY_MS, NOVEMBER] {
        world.state.retention.costs_expired_before = TimestampMs(kept_from);
        assert_eq!(world.terms("2026-12"), Err(ChargebackError::NotNext { next: month("2026-11") }));
    }
    world.state.retention.costs_expired_before = TimestampMs(NOVEMBER + 1);
    assert_eq!(world.terms("2026-11").unwrap_err().code(), "MONTH_EXPIRED");
    assert_eq!(world.terms("2026-12").unwrap().starts_at_ms, DECEMBER);
}

#[test]
fn rate_is_the_last_of_the_month_or_else_the_first_after_it() {
    let mut world = World::new();
    world.set_policy("", "EUR", "");
    world.set_rate("GBP", "9", 0);
    assert_eq!(world.terms("2026-11").unwrap_err().code(), "EXCHANGE_RATE_MISSING");
    for (rate, from, expected) in
        [("4", JANUARY, "4"), ("3", DECEMBER, "3"), ("1", NOVEMBER, "1"), ("2", DECEMBER - 1, "2")]
    {
        world.set_rate("EUR", rate, from);
        assert_eq!(world.terms("2026-11").unwrap().usd_per_unit, expected);
    }
}
