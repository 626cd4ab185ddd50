//! Closed accounts are forgotten early in a tenant that has many, so that open ones always find room.

use only1mcp_apply::Apply as _;
use only1mcp_domain::State;
use only1mcp_domain::activity::Record;
use only1mcp_domain::command::{Command, CorrectCost, Entry};
use only1mcp_domain::cost::CostPosition;
use only1mcp_domain::ids::{AuditIndex, Digest, NodeId};
use only1mcp_domain::ledger::{Account, AccountKey, AskPart, Lent};
use only1mcp_domain::limits::*;
use only1mcp_domain::model::{Budget, Dimension, Measure, PeriodKind};
use only1mcp_domain::money::PicoUsd;
use only1mcp_domain::row::RowValue;
use only1mcp_domain::time::TimestampMs;

use crate::apply_world::*;
use crate::ledger::{account, ask, budget, put};
use crate::limits::with_rows;
use crate::login_policy::pass_ms;
use crate::logins::{at_level, set_level};

const HOUR_MS: u64 = 3_600_000;
const DAY_MS: u64 = 24 * HOUR_MS;

/// The account of a day that ends `days` after the start of the test.
fn daily(subject: &str, days: u64) -> AccountKey {
    AccountKey {
        subject: subject.into(),
        start: TimestampMs(START_MS + days * DAY_MS - DAY_MS),
        ..account("m")
    }
}

fn row(key: AccountKey, outstanding: i128) -> RowValue {
    let lent = (outstanding > 0).then_some((NodeId(1), Lent { outstanding, forfeited: 0 }));
    let empty = Account::new(key.start.plus_ms(DAY_MS));
    RowValue::Account { key, account: Account { ceiling: 9, lent: lent.into_iter().collect(), ..empty } }
}

fn open_accounts(count: usize) -> impl Iterator<Item = RowValue> {
    (0..count).map(|n| row(daily(&format!("p{n}"), 7), 0))
}

fn has(world: &World, key: &AccountKey) -> bool {
    world.state.ledger.accounts.contains_key(key)
}

#[test]
fn accounts_kept_per_tenant_max() {
    let (whole, old, older, oldest) = (daily("", 0), daily("ann", 2), daily("ann", 1), daily("ann", 0));
    let foreign = AccountKey { tenant: tenant_id("other"), ..oldest.clone() };
    let closed = [&whole, &old, &older, &oldest, &foreign].map(|key| row(key.clone(), 1));
    let settled = RowValue::Settled { node: NodeId(1), at: TimestampMs(START_MS + 2 * DAY_MS) };
    let rows = open_accounts(ACCOUNTS_KEPT_PER_TENANT_MAX - 1).chain(closed).chain([settled]);
    let mut world = with_rows(&at_level(release_24::INTEROP), rows);
    pass_ms(&mut world, 2 * DAY_MS);
    assert!(has(&world, &oldest));
    set_level(&mut world, release_24::GROWTH);
    let kept = [&whole, &old, &older, &oldest, &foreign].map(|key| has(&world, key));
    assert_eq!(kept, [true, true, false, false, true]);
    world.assert_mirrored();
}

/// INVARIANT: P1
#[test]
fn unsettled_node_keeps_only_accounts_that_it_has_an_allowance_of() {
    let (lent, later) = (daily("ann", 0), daily("ann", 1));
    let rows =
        open_accounts(ACCOUNTS_KEPT_PER_TENANT_MAX + 1).chain([row(lent.clone(), 1), row(later.clone(), 0)]);
    let mut world = with_rows(&at_level(release_24::GROWTH), rows);
    pass_ms(&mut world, DAY_MS + SHORT_ACCOUNT_AGE_MS - 1);
    assert!(has(&world, &lent) && has(&world, &later));
    pass_ms(&mut world, 1);
    assert!(has(&world, &lent) && !has(&world, &later));
    assert_eq!(world.state.ledger.accounts.len(), ACCOUNTS_KEPT_PER_TENANT_MAX + 2, "open ones stay");
}

#[test]
fn correction_is_recorded_after_its_account_is_forgotten() {
    for (level, refund) in [(release_24::INTEROP, 0), (release_24::GROWTH, -7)] {
        let mut world = at_level(level);
        world.must(put(Budget { measure: Measure::Cost, ..budget("m", 9) }));
        let record = CostPosition { at: TimestampMs(START_MS), index: AuditIndex(5), part: 0 };
        let (tenant, charges) = (tenant_id("acme"), vec![(daily("ann", 0), 7)]);
        let correction = CorrectCost { tenant, record, charges, reason: "refunded".to_owned() };
        world.must(Command::CorrectCost(Box::new(correction)));
        assert_eq!(world.costs.values().next_back().unwrap().amount(), Ok(PicoUsd(refund)));
    }
}

/// Below feature level 19 these accounts would be exhausted on the first day, and without early forgetting on the ninth.
#[test]
fn extended_fifty_thousand_people_always_get_their_accounts() {
    const PEOPLE: usize = 50_000;
    let limits = [
        ("hour", PeriodKind::Hour, HOUR_MS),
        ("day", PeriodKind::Day, DAY_MS),
        ("day2", PeriodKind::Day, DAY_MS),
        ("month", PeriodKind::Month, 30 * DAY_MS),
    ];
    let mut world = at_level(release_24::GROWTH);
    for (id, period, _) in limits {
        let zone = if period == PeriodKind::Hour { "" } else { "UTC" }.to_owned();
        world.must(put(Budget { period, zone, per: Some(Dimension::Principal), ..budget(id, 1_000) }));
    }
    let (incarnation, mut sequence) = (world.open(1), 0);
    let mut post = |state: &mut State, now, records| {
        sequence += 1;
        let entry = Entry {
            actor: node(1),
            command_id: None,
            request_digest: Digest::default(),
            observed_at: now,
            command: Command::Activity(batch(1, incarnation, sequence, records)),
            signature: None,
            origin: None,
        };
        state.apply(state.last_applied + 1, &entry).outcome.unwrap();
    };
    let (mut state, mut most) = (world.state, 0);
    for day in 0..10 {
        let now = TimestampMs(START_MS + day * DAY_MS);
        post(&mut state, now, vec![Record::SettledThrough(now)]);
        for first in (0..PEOPLE).step_by(50) {
            let parts_of = |person: usize| {
                limits.map(|(id, _, length)| {
                    let start = TimestampMs(now.0 - (now.0 - START_MS) % length);
                    let account = AccountKey { subject: format!("p{person}").into(), start, ..account(id) };
                    AskPart { account, end: start.plus_ms(length), need: 1, want: 1 }
                })
            };
            post(&mut state, now, (first..first + 50).map(|n| ask(false, 1, parts_of(n).into())).collect());
            assert!(
                parts_of(first + 49).iter().all(|part| state.ledger.accounts.contains_key(&part.account))
            );
            most = state.ledger.accounts.len().max(most);
        }
    }
    assert_eq!(most, limits.len() * PEOPLE, "no more than the open ones");
}
