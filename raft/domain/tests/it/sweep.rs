//! Records that have ended take no room: they are not counted, and are deleted after `ENDED_RECORD_AGE_MS`.

use std::sync::Arc;

use only1mcp_apply::would_sweep;
use only1mcp_domain::Rejection;
use only1mcp_domain::command::{Command, RecordCommand};
use only1mcp_domain::ids::DiscountId;
use only1mcp_domain::limits::*;
use only1mcp_domain::model::*;
use only1mcp_domain::money::Exact;
use only1mcp_domain::price::{
    CommitmentDiscount, Currency, Discount, DiscountKind, ExchangeRate, Meter, PriceEntry,
};
use only1mcp_domain::time::TimestampMs;

use crate::apply_world::*;
use crate::login_policy::pass_ms;
use crate::logins::{at_level, is_good, log_in, login, provider, put, set_level};
use crate::prices::price;

const END: TimestampMs = TimestampMs(START_MS + 1_000);

fn expiring_key(id: &str) -> ApiKey {
    ApiKey { expires_at: Some(END), ..key("acme", "bot", id) }
}

fn expiring_grant(id: &str) -> Grant {
    Grant { expires_at: Some(END), ..grant("acme", id, "bot", "viewer") }
}

fn expiring_deny(id: &str) -> DenyRule {
    let Command::Record(RecordCommand::PutDeny { rule, .. }) = deny("acme", id, "*", DenySubject::Everyone)
    else {
        unreachable!()
    };
    DenyRule { expires_at: Some(END), ..rule }
}

fn has(world: &World, record: &AnyRecord) -> bool {
    world.state.record(&record.name()).is_some()
}

#[test]
fn ended_record_age_ms() {
    let ending: [AnyRecord; 4] = [
        expiring_key("k").into(),
        key("acme", "bot", "revoked").into(),
        expiring_grant("g").into(),
        expiring_deny("d").into(),
    ];
    let renewed = Grant { expires_at: None, ..expiring_grant("renewed") };
    for level in [release_24::INTEROP, release_24::GROWTH] {
        let mut world = at_level(level);
        ending.iter().for_each(|record| drop(world.must(put(record.clone()))));
        world.must(put(expiring_grant("renewed")));
        pass_ms(&mut world, 1_000);
        world.must(Command::RevokeApiKey { tenant: tenant_id("acme"), key: key_id("revoked") });
        world.must(put(renewed.clone()));
        pass_ms(&mut world, ENDED_RECORD_AGE_MS - 1);
        assert!(ending.iter().all(|record| has(&world, record) && !would_sweep(&world.state, record)));
        pass_ms(&mut world, 1);
        for record in &ending {
            assert_eq!(has(&world, record), level < release_24::GROWTH, "{record:?}");
        }
        set_level(&mut world, release_24::GROWTH);
        assert!(!ending.iter().any(|record| has(&world, record)) && would_sweep(&world.state, &ending[2]));
        assert!(has(&world, &renewed.clone().into()) && is_good(&world, "key-bot"));
        world.assert_mirrored();
        let mut rewind = world.state.rewind(&[&tenant_id("acme")], END, END).unwrap();
        rewind.finish();
        assert!(rewind.state().record(&ending[2].name()).is_some(), "policy history still has the grant");
    }
}

#[test]
fn one_entry_sweeps_a_bounded_number() {
    let mut world = at_level(release_24::GROWTH);
    (0..=FORGET_PER_ENTRY_MAX).for_each(|n| drop(world.must(put(expiring_deny(&format!("d{n}"))))));
    pass_ms(&mut world, 1_000 + ENDED_RECORD_AGE_MS);
    assert_eq!(world.state.denies.len(), 1);
    world.refused(put(expiring_grant("late")));
    assert_eq!(world.state.denies.len(), 1, "a rejected entry sweeps nothing");
    world.tick();
    assert!(world.state.denies.is_empty());
}

#[test]
fn expired_keys_do_not_count() {
    let mut world = at_level(release_24::INTEROP);
    (1..KEYS_PER_PRINCIPAL_MAX).for_each(|n| drop(world.must(put(expiring_key(&format!("k{n}"))))));
    pass_ms(&mut world, 1_000);
    let create = |id: &str, expires_at| {
        Command::Record(RecordCommand::CreateApiKey(ApiKey { expires_at, ..key("acme", "bot", id) }))
    };
    assert!(matches!(world.refused(create("more", None)), Rejection::LimitReached { .. }));
    set_level(&mut world, release_24::GROWTH);
    for n in 0..2 * KEYS_PER_PRINCIPAL_MAX {
        world.must(create(&format!("short{n}"), Some(TimestampMs(world.now_ms + 1))));
        pass_ms(&mut world, 1);
    }
    (1..KEYS_PER_PRINCIPAL_MAX).for_each(|n| drop(world.must(create(&format!("valid{n}"), None))));
    assert!(matches!(world.refused(create("more", None)), Rejection::LimitReached { .. }));
    let kept = world.state.keys_of(&tenant_id("acme"), &principal_id("bot")).count();
    assert_eq!(kept, 2 * KEYS_PER_PRINCIPAL_MAX, "as many expired keys as valid ones");
    world.assert_mirrored();
}

#[test]
fn expired_keys_do_not_displace_logins_and_ended_logins_are_swept() {
    let mut world = at_level(release_24::GROWTH);
    world.must(put(provider()));
    log_in(&mut world, login("l1", "eve", "first", &[], true)).unwrap();
    for n in 1..KEYS_PER_PRINCIPAL_MAX {
        world.must(put(ApiKey { principal: principal_id("eve"), ..expiring_key(&format!("k{n}")) }));
    }
    pass_ms(&mut world, 1_000);
    log_in(&mut world, login("l1", "eve", "second", &[], false)).unwrap();
    assert!(is_good(&world, "first") && is_good(&world, "second"));
    pass_ms(&mut world, LOGIN_MS_DEFAULT);
    pass_ms(&mut world, ENDED_RECORD_AGE_MS);
    assert_eq!(world.state.keys_of(&tenant_id("acme"), &principal_id("eve")).count(), 0);
    world.assert_mirrored();
}

#[test]
fn grants_per_principal_max() {
    let mut world = at_level(release_24::INTEROP);
    let lasting = |id: &str| Command::Record(RecordCommand::CreateGrant(grant("acme", id, "bot", "viewer")));
    (0..EARLIER_GRANTS_PER_PRINCIPAL_MAX)
        .for_each(|n| drop(world.must(put(expiring_grant(&format!("e{n}"))))));
    pass_ms(&mut world, 1_000);
    assert!(matches!(world.refused(lasting("more")), Rejection::LimitReached { .. }));
    set_level(&mut world, release_24::GROWTH);
    for n in 0..GRANTS_PER_PRINCIPAL_MAX {
        world.must(lasting(&format!("g{n}")));
        let held = world.state.lookup.grants_of(&tenant_id("acme"), &principal_id("bot")).count();
        assert_eq!(held, (EARLIER_GRANTS_PER_PRINCIPAL_MAX + n + 1).min(GRANTS_PER_PRINCIPAL_MAX));
    }
    assert!(matches!(world.refused(lasting("more")), Rejection::LimitReached { .. }));
    world.assert_mirrored();
}

fn rate_from(_id: &str, valid_from: TimestampMs) -> AnyRecord {
    let currency = Currency::parse("EUR").unwrap();
    ExchangeRate { currency, usd_per_unit: Exact::ONE, valid_from, version: 0 }.into()
}

fn price_from(id: &str, valid_from: TimestampMs) -> AnyRecord {
    Arc::new(PriceEntry { valid_from, ..price("acme", id, "a__*", Meter::Call, "1") }).into()
}

fn discount_from(id: &str, valid_from: TimestampMs) -> AnyRecord {
    let kind = DiscountKind::Commitment(CommitmentDiscount { factor: Exact::ONE });
    let id = DiscountId::new(id).unwrap();
    Arc::new(Discount {
        id,
        tenant: tenant_id("acme"),
        kind,
        valid_from,
        version: 0,
        provider: String::new(),
        validity: Default::default(),
    })
    .into()
}

type Series = fn(&str, TimestampMs) -> AnyRecord;

/// A file may hold a price without its start. If that price were swept, applying the file would make it the newest.
#[test]
fn superseded_prices_and_discounts_are_kept_but_exchange_rates_are_not() {
    for (make, is_kept) in [(price_from as Series, true), (discount_from, true), (rate_from, false)] {
        let mut world = at_level(release_24::KEPT_PRICES);
        let all = [0, 1, 2].map(|ms| make(&format!("v{ms}"), TimestampMs(START_MS + ms)));
        all.iter().for_each(|record| drop(world.must(put(record.clone()))));
        pass_ms(&mut world, 9 * ENDED_RECORD_AGE_MS);
        world.must(put(make("new", TimestampMs(world.now_ms))));
        assert_eq!(has(&world, &all[0]), is_kept);
        world.assert_mirrored();
    }
}

#[test]
fn discounts_with_a_history_have_a_higher_bound() {
    let mut world = at_level(only1mcp_domain::limits::RELEASE_36);
    // They begin later, so none is superseded and makes room.
    let start = TimestampMs(world.now_ms + 1_000);
    let discount = |number: usize| put(discount_from(&format!("d{number}"), start.plus_ms(number as u64)));
    for number in 0..only1mcp_domain::limits::DISCOUNTS_PER_TENANT_MAX {
        world.must(discount(number));
    }
    world.refused(discount(usize::MAX >> 32));
}

#[test]
fn superseded_discounts_make_room_from_half_of_the_limit_on() {
    let bound = discounts_per_tenant_max(release_24::KEPT_PRICES);
    let mut world = at_level(release_24::KEPT_PRICES);
    let add = |world: &mut World, number: usize| {
        pass_ms(world, 1);
        put(discount_from(&format!("d{number}"), TimestampMs(world.now_ms)))
    };
    for number in 0..bound {
        let command = add(&mut world, number);
        world.must(command);
        assert_eq!(world.state.discounts.len(), number + 1, "none has been superseded for 30 days");
    }
    let command = add(&mut world, 100);
    world.refused(command.clone());
    pass_ms(&mut world, ENDED_RECORD_AGE_MS);
    world.must(command);
    assert_eq!(world.state.discounts.len(), bound);
    assert!(!has(&world, &discount_from("d0", END)) && has(&world, &discount_from("d1", END)));

    let mut world = at_level(release_24::KEPT_PRICES);
    for number in 0..2 * bound {
        let command = add(&mut world, number);
        world.must(command);
        pass_ms(&mut world, ENDED_RECORD_AGE_MS);
        assert_eq!(world.state.discounts.len(), (number + 1).min(bound / 2));
    }
    world.assert_mirrored();
}

#[test]
fn superseded_records_are_swept_but_the_last_predecessor_stays() {
    for make in [rate_from as Series, price_from, discount_from] {
        let mut world = at_level(release_24::GROWTH);
        let other: AnyRecord = Arc::new(price("acme", "other", "b__*", Meter::Call, "1")).into();
        world.must(put(other.clone()));
        let times = [0, 1, 2, 3, 9 * ENDED_RECORD_AGE_MS];
        let all = times.map(|ms| make(&format!("v{ms}"), TimestampMs(START_MS + ms)));
        [2, 0, 4, 3, 1].into_iter().for_each(|at| drop(world.must(put(all[at].clone()))));
        let stored = |world: &World| all.each_ref().map(|record| has(world, record));
        pass_ms(&mut world, ENDED_RECORD_AGE_MS + 1);
        assert_eq!(stored(&world), [true; 5]);
        pass_ms(&mut world, 1);
        assert_eq!(stored(&world), [false, true, true, true, true]);
        pass_ms(&mut world, 5 * ENDED_RECORD_AGE_MS);
        assert_eq!(stored(&world), [false, false, true, true, true]);
        assert_eq!(
            all.each_ref().map(|record| would_sweep(&world.state, record)),
            [true, true, false, false, false]
        );
        assert!(has(&world, &other));
        world.assert_mirrored();
    }
}
