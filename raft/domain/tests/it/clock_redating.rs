//! The dates and budgets that a rewind of log time leaves behind.

use only1mcp_domain::activity::Record;
use only1mcp_domain::command::{Command, RegisterNode};
use only1mcp_domain::ids::{CallId, NodeId};
use only1mcp_domain::ledger::{AccountKey, Ask, AskPart};
use only1mcp_domain::limits::*;
use only1mcp_domain::model::*;
use only1mcp_domain::time::TimestampMs;

use crate::access_offers::offer;
use crate::apply_world::*;
use crate::approvals::{delete, id};
use crate::clock::returns;
use crate::endings::assert_closed_from;
use crate::ledger::{Books, account, ask, budget, ended, part};
use crate::login_policy::pass_ms;
use crate::logins::{at_level, put, set_level};

const DAY_MS: u64 = 86_400_000;
const JUMP_MS: u64 = 3_660 * DAY_MS;
const WRONG: TimestampMs = TimestampMs(START_MS + JUMP_MS);
const BACK: TimestampMs = TimestampMs(START_MS + 1);

/// Sets log time back, after an upgrade and before one. `is_correct` must hold from level 28 on, and not at 27.
#[track_caller]
pub fn assert_corrected(world: &World, is_correct: impl Fn(&mut World) -> bool) {
    assert_closed_from(release_35::REDATING, world, |world| {
        assert!(returns(world, 1, BACK.0));
        !is_correct(world)
    });
    let mut earlier = world.clone();
    assert!(returns(&mut earlier, 1, BACK.0));
    assert_closed_from(release_35::REDATING, &earlier, |world| !is_correct(world));
}

fn after_jump() -> World {
    let mut world = at_level(release_35::RECOVERY);
    pass_ms(&mut world, JUMP_MS);
    world
}

/// Creates the administrator Eve, who makes an offer.
fn add_issuer(world: &mut World, offer_id: &str) {
    let created_at = world.state.log_time;
    world.must(put(Principal { created_at, updated_at: created_at, ..principal("acme", "eve") }));
    world.must(put(key("acme", "eve", "key-eve")));
    world.must(put(grant("acme", "g-eve", "eve", "admin")));
    let offer = AccessOffer { id: id(offer_id), approvers: Approvers::default(), ..offer() };
    world.submit(&by_key("acme", "eve"), put(offer)).outcome.unwrap();
}

#[test]
fn no_record_keeps_a_date_of_the_wrong_time() {
    let mut world = after_jump();
    add_issuer(&mut world, "more");
    world.must(put(Budget { created_at: WRONG, ..budget("b", 1) }));
    world.must(put(Upstream { created_at: WRONG, updated_at: WRONG, ..upstream("acme", "mail") }));
    world.must(Command::CreateJoinToken(JoinToken {
        created_at: WRONG,
        expires_at: WRONG.plus_ms(60_000),
        ..token("t")
    }));
    let node = RegisterNode { token: Some(key_id("t")), ..register("second") };
    world.submit(&local(), Command::RegisterNode(node)).outcome.unwrap();
    assert_corrected(&world, |World { state, .. }| {
        let records = (&state.principals, &state.budgets, &state.upstreams, &state.nodes, &state.plain);
        !format!("{records:?} {:?}", state.grant_activity).contains(&WRONG.0.to_string())
    });
}

// INVARIANT: P10
#[test]
fn holders_of_one_id_stay_distinct() {
    let (acme, eve, mut world) = (tenant_id("acme"), principal_id("eve"), after_jump());
    add_issuer(&mut world, "first");
    world.must(delete("principal", "eve"));
    pass_ms(&mut world, 1);
    add_issuer(&mut world, "second");
    assert_corrected(&world, |World { state, .. }| {
        let since = state.held_since(&acme, &eve);
        let is_by_holder = |name| {
            let offer = &state.plain.access_offers[&(acme.clone(), id(name))].value;
            offer.issued_by.as_ref().unwrap().principal_created_at == since
        };
        assert_eq!(["first", "second"].map(is_by_holder), [false, true]);
        since == BACK.plus_ms(1)
    });
}

fn day_account(at: TimestampMs) -> AccountKey {
    AccountKey { start: TimestampMs(at.0 - at.0 % DAY_MS), ..account("daily") }
}

/// Asks for the amount from today's account, and spends it. Returns whether it was lent.
fn spends(books: &mut Books, call: u8, amount: i128) -> bool {
    let account = day_account(books.world.state.log_time);
    let end = account.start.plus_ms(DAY_MS);
    books.post(1, vec![waiting(books, call, AskPart { end, ..part(account.clone(), amount, amount) })]);
    let is_lent = books.world.state.ledger.accounts[&account].lent_to(NodeId(1)).outstanding == amount;
    if is_lent && let Record::Completion(mut completion) = ended(call, account, amount, true) {
        completion.charges[0].end = end;
        books.post(1, vec![Record::Completion(completion)]);
    }
    is_lent
}

/// A request that waits for five seconds.
fn waiting(books: &Books, call: u8, part: AskPart) -> Record {
    let until = books.world.state.log_time.plus_ms(5_000);
    Record::Ask(Box::new(Ask {
        call: CallId([call; 16]),
        direct: true,
        until,
        parts: vec![part],
        low_priority: false,
        replaces: false,
    }))
}

// INVARIANT: P1
#[test]
fn budgets_continue_where_they_were() {
    for level in release_35::RECOVERY..=FEATURE_LEVEL_MAX {
        let daily = Budget { period: PeriodKind::Day, zone: "UTC".to_owned(), ..budget("daily", 10) };
        let mut books = Books::new(&[daily, budget("total", 100)]);
        set_level(&mut books.world, level);
        assert!(spends(&mut books, 1, 7));
        books.post(2, vec![ask(true, 2, vec![part(account("total"), 5, 5)])]);
        let before = books.world.state.ledger.accounts.clone();
        pass_ms(&mut books.world, JUMP_MS);
        assert!(spends(&mut books, 3, 10));
        assert!(returns(&mut books.world, 1, BACK.0));
        assert_eq!(books.world.state.ledger.accounts.without(&day_account(WRONG)), before);
        assert!(!spends(&mut books, 4, 4) && spends(&mut books, 5, 3) && !spends(&mut books, 6, 1));
        books.post(2, vec![ended(2, account("total"), 5, true)]);
        assert_eq!(books.account("total").posted, 5);
    }
}

#[test]
fn a_call_waits_for_a_budget_no_longer_than_it_asked() {
    let mut books = Books::new(&[budget("b", 10)]);
    set_level(&mut books.world, release_35::REDATING);
    pass_ms(&mut books.world, JUMP_MS);
    for call in [1_u8, 2] {
        books.post(call.into(), vec![waiting(&books, call, part(account("b"), 10, 10))]);
    }
    assert!(returns(&mut books.world, 1, BACK.0));
    for (ms, waiters) in [(4_999, 1), (1, 0)] {
        pass_ms(&mut books.world, ms);
        assert_eq!(books.world.state.ledger.waiters.len(), waiters);
    }
}
