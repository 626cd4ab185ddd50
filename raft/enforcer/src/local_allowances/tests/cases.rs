//! Scenario tests on the simulated cluster of `mod.rs`: permits, shortage reasons, the next period's slices, and queue
//! limits.

use only1mcp_domain::ledger::Account;
use only1mcp_domain::row::RowValue;

use super::*;
use crate::local_allowances::asking::may_ask;
use crate::local_allowances::next_period::DUE_PER_ROUND_MAX;
use crate::local_allowances::table::StateAt;

/// A simulated cluster at its start, with no records to send.
async fn quiet() -> World {
    let mut world = World::new();
    world.heal();
    world
}

fn permit_waiters(world: &World) -> usize {
    world.state().ledger.waiters.values().filter(|waiter| waiter.parts[0].0 == permits()).count()
}

#[tokio::test(start_paused = true)]
async fn freed_permit_goes_to_the_node_that_waits() {
    let mut world = quiet().await;
    for _ in 0..10 {
        world.call(0, &[PERMIT], 1);
    }
    (0..20).for_each(|_| world.pass());
    assert_eq!(world.nodes[0].open.len(), 6, "node 1 has all permits, and four calls wait there");
    world.call(1, &[PERMIT], 1);
    (0..20).for_each(|_| world.pass());
    assert!(permit_waiters(&world) >= 1);
    // Otherwise the calls that wait on node 1 would take every permit that becomes free there.
    for _ in 0..3 {
        world.end(0, 0, 100);
        (0..5).for_each(|_| world.pass());
    }
    assert_eq!(world.nodes[1].open.len(), 1);
    world.check();
}

/// Twenty seconds of the first simulated minute are left.
#[tokio::test(start_paused = true)]
async fn cut_off_node_has_slices_of_the_next_minute() {
    let mut world = quiet().await;
    let next = account_of_bit(MINUTE, START.plus_ms(MINUTE_MS)).0;
    let lent = |world: &World, node: u64| {
        let account = world.state().ledger.accounts.get(&next);
        account.map_or(0, |account| account.lent_to(NodeId(node)).outstanding)
    };
    assert_eq!(world.look_ahead(0), 0, "nothing was used");
    world.call(0, &[0, MINUTE], 2);
    (0..5).for_each(|_| world.pass());
    world.end(0, 0, 100);
    (0..5).for_each(|_| world.pass());
    assert_eq!((world.look_ahead(0), world.look_ahead(0), world.look_ahead(1)), (1, 0, 0), "asked once");
    (0..5).for_each(|_| world.pass());
    assert_eq!((lent(&world, 1), lent(&world, 2)), (6, 0), "a sixth of forty, rounded down to three calls");
    assert_eq!(world.look_ahead(0), 0, "it was asked for already");

    // From here on the node is cut off from the others.
    world.run(&Op::Later { ms: 25_000 });
    for _ in 0..4 {
        world.call(0, &[MINUTE], 2);
    }
    assert_eq!(
        (world.nodes[0].open.len(), world.nodes[0].waiting.len()),
        (3, 1),
        "only calls that its slice covers"
    );
    world.check();
    world.heal();

    // A node that does not use a minute asks for nothing of the next one.
    world.run(&Op::Later { ms: 30_000 });
    world.pass();
    assert_eq!(world.look_ahead(0), 1);
    for _ in 0..3 {
        (0..2).for_each(|_| world.pass());
        world.run(&Op::Later { ms: 30_000 });
        world.pass();
        assert_eq!((0..NODES).map(|node| world.look_ahead(node)).sum::<usize>(), 0);
    }
    assert!(
        world.nodes[0].local_allowances.table.lock().slices.keys().all(|key| key.limit != next.limit),
        "slices of past periods are removed"
    );
}

/// Checks both sides of the bound. A node that dies must not take the only call of a minute with it.
#[tokio::test(start_paused = true)]
async fn next_minute_is_requested_only_if_a_share_suffices() {
    for (limit, asked) in [(11, 0), (12, 1)] {
        let mut world = quiet().await;
        world.run(&Op::SetLimit { account: MINUTE, limit });
        world.pass();
        world.call(0, &[MINUTE], 2);
        (0..5).for_each(|_| world.pass());
        assert_eq!(world.nodes[0].open.len(), 1);
        assert_eq!(world.look_ahead(0), asked, "limit {limit}");
        world.heal();
    }
}

/// PERIOD_AHEAD_MS_MAX, or half of a shorter period. Earlier requests would get nothing.
#[tokio::test(start_paused = true)]
async fn next_minute_is_requested_in_the_second_half() {
    let mut world = quiet().await;
    // Advances to the start of a minute.
    world.run(&Op::Later { ms: 20_000 });
    world.pass();
    world.call(0, &[MINUTE], 1);
    (0..5).for_each(|_| world.pass());
    world.run(&Op::Later { ms: MINUTE_MS / 2 - 1 });
    world.pass();
    assert_eq!(world.look_ahead(0), 0);
    world.run(&Op::Later { ms: 1 });
    world.pass();
    assert_eq!(world.look_ahead(0), 1);
    world.heal();
}

/// Otherwise, whenever a slice is used up, the call that finds it so has to wait for the next.
#[tokio::test(start_paused = true)]
async fn next_slice_is_requested_before_the_current_is_empty() {
    let mut world = quiet().await;
    world.run(&Op::SetLimit { account: 0, limit: 10_000 });
    world.pass();
    let posted =
        |world: &World| world.state().ledger.accounts.get(&key(0)).map_or(0, |account| account.taken());
    world.call(0, &[0], 1);
    (0..5).for_each(|_| world.pass());
    let first = posted(&world);
    assert!(first >= 16, "{first}");
    // No call of this node waits anymore, though many slices are used up.
    for calls in 0..200 {
        world.call(0, &[0], 1);
        assert!(world.nodes[0].waiting.is_empty(), "call {calls} waits: {} were lent", posted(&world));
        world.pass();
    }
    assert!(posted(&world) > first);
    world.heal();
}

#[tokio::test(start_paused = true)]
async fn call_that_lacks_only_a_permit_requests_only_that() {
    let mut world = quiet().await;
    for _ in 0..6 {
        world.call(0, &[PERMIT], 1);
    }
    world.call(1, &[0], 1);
    (0..20).for_each(|_| world.pass());
    let lent =
        |world: &World, node: u64| world.state().ledger.accounts[&key(0)].lent_to(NodeId(node)).outstanding;
    assert!(lent(&world, 2) > 1);
    world.call(1, &[0, PERMIT], 1);
    (0..20).for_each(|_| world.pass());
    assert_eq!(permit_waiters(&world), 1);
    assert!(world.state().ledger.waiters.values().all(|waiter| waiter.parts.len() == 1));
    assert!(lent(&world, 2) > 1, "nothing was returned for it");
    world.heal();
}

#[tokio::test(start_paused = true)]
async fn waiting_call_learns_that_it_lacked_a_permit() {
    let mut world = quiet().await;
    for _ in 0..7 {
        world.call(0, &[0, PERMIT], 1);
    }
    (0..20).for_each(|_| world.pass());
    assert_eq!((world.nodes[0].open.len(), world.nodes[0].waiting.len()), (6, 1));
    let local_allowances = world.nodes[0].local_allowances.clone();
    let QueuedCall { call, line, .. } = world.nodes[0].waiting.remove(0);
    let state = Arc::new(world.state().clone());
    let shortage = QueueGuard::new(local_allowances, call, line.unwrap())
        .wait(Instant::now() + Duration::from_secs(5), || state)
        .await;
    assert!(matches!(shortage, Err(Shortage::Concurrency { .. })), "{shortage:?}");
    world.heal();
}

/// A dead node holds the rest of a budget. That is the reason, and not the permits that were returned to the pool for
/// waiting calls.
#[tokio::test(start_paused = true)]
async fn permit_in_the_pool_is_not_the_shortage() {
    let mut world = quiet().await;
    world.call(2, &[0], 40);
    (0..20).for_each(|_| world.pass());
    assert_eq!(world.nodes[2].open.len(), 1, "it holds the whole budget");
    let state = world.state().clone();
    let of = |account: AccountKey| Need { account, end: TimestampMs(u64::MAX), amount: 1 };
    let table = world.nodes[0].local_allowances.table.lock();
    let shortage = table.shortage(&state, &[of(permits()), of(key(0))]);
    assert!(matches!(shortage, Shortage::Unavailable { .. }), "{shortage:?}");
}

#[tokio::test(start_paused = true)]
async fn full_tenant_gets_no_further_account() {
    let world = quiet().await;
    let rows = world.state().rows().into_iter().filter_map(|row| row.value);
    let account = Account::new(TimestampMs(u64::MAX));
    let max = limits::accounts_per_tenant_max(world.state().feature_level());
    let many = (0..max as u64).map(|number| RowValue::Account {
        key: AccountKey { limit: LimitId::QuotaRequests, start: TimestampMs(number), ..key(0) },
        account: account.clone(),
    });
    let state = State::from_rows(rows.chain(many)).unwrap();
    let need = Need { account: key(1), end: TimestampMs(u64::MAX), amount: 1 };
    let local_allowances = &world.nodes[0].local_allowances;
    let far = (Instant::now() + Duration::from_secs(9), TimestampMs(u64::MAX));
    let (mut answer, records) = local_allowances.hold(|| &state, CallId([9; 16]), vec![need], far);
    assert!(matches!(answer.try_recv(), Ok(Err(Shortage::TooManyAccounts { .. }))));
    assert!(records.is_empty(), "nothing is requested in vain");
}

/// INVARIANT: P1 (a batch applied between the read and the lock posts what the read shows as lent and ends its
/// commitment, so both would appear free)
#[tokio::test(start_paused = true)]
async fn state_is_read_under_the_lock() {
    let world = quiet().await;
    let local_allowances = &world.nodes[0].local_allowances;
    let state = || {
        assert!(local_allowances.table.try_lock().is_none(), "the table is locked while the state is read");
        world.state()
    };
    let far = (Instant::now() + Duration::from_secs(9), TimestampMs(u64::MAX));
    let need = Need { account: key(0), end: TimestampMs(u64::MAX), amount: 1 };
    local_allowances.hold(state, CallId([9; 16]), vec![need], far);
    local_allowances.return_permits(state, &[]);
    local_allowances.recall(state, &[key(0)]);
}

#[tokio::test(start_paused = true)]
async fn recall_returns_what_no_call_holds_once() {
    let mut world = quiet().await;
    world.call(0, &[0], 1);
    (0..20).for_each(|_| world.pass());
    assert_eq!(world.nodes[0].open.len(), 1);
    let node = &world.nodes[0];
    let lent = world.state().ledger.accounts[&key(0)].lent_to(node.id).outstanding;
    assert!(lent > 1, "a slice: {lent}");
    let (parts, more) = node.local_allowances.recall(|| world.state(), &[key(0), key(1)]);
    assert_eq!((parts.as_slice(), more), (&[Return { account: key(0), amount: lent - 1 }][..], false));
    let again = node.local_allowances.recall(|| world.state(), &[key(0), key(1)]);
    assert_eq!(again, (Vec::new(), false), "it is being returned, and the call keeps its own");
}

#[tokio::test(start_paused = true)]
async fn recall_parts_max() {
    let world = quiet().await;
    let rows: Vec<RowValue> = world.state().rows().into_iter().filter_map(|row| row.value).collect();
    let of = |number: usize| AccountKey {
        start: TimestampMs(number as u64),
        limit: LimitId::QuotaRequests,
        ..key(0)
    };
    for (count, more) in [(limits::RECALL_PARTS_MAX, false), (limits::RECALL_PARTS_MAX + 1, true)] {
        let keys: Vec<AccountKey> = (0..count).map(of).collect();
        let mut account = Account::new(TimestampMs(u64::MAX));
        let one = only1mcp_domain::ledger::Lent { outstanding: 1, ..Default::default() };
        account.lent.push((NodeId(1), one));
        let lent = keys.iter().map(|key| RowValue::Account { key: key.clone(), account: account.clone() });
        let state = State::from_rows(rows.iter().cloned().chain(lent)).unwrap();
        let local_allowances = LocalAllowances::new(NodeId(1), Arc::default());
        local_allowances.open();
        let (parts, left) = local_allowances.recall(|| &state, &keys);
        assert_eq!((parts.len(), left), (limits::RECALL_PARTS_MAX, more));
        assert_eq!(
            local_allowances.recall(|| &state, &keys).0.len(),
            count - limits::RECALL_PARTS_MAX,
            "the rest"
        );
    }
}

/// INVARIANT: P7
#[test]
fn line_max_and_line_per_tenant_max() {
    let mut table = AllowanceTable::new(NodeId(1), Arc::default());
    let of = |name: &str| TenantId::new(name).unwrap();
    let wait = |table: &mut AllowanceTable, name: &str, count: usize| {
        for _ in 0..count {
            let account = AccountKey { tenant: of(name), ..key(0) };
            let needs = vec![Need { account, end: TimestampMs(u64::MAX), amount: 1 }];
            let (until, until_log) = (Instant::now(), TimestampMs(0));
            let (answer, _) = oneshot::channel();
            let call = CallId([0; 16]);
            table.line.push_back(Waiting {
                call,
                until,
                until_log,
                needs,
                answer,
                sliced: false,
                attempts: 0,
                claimed: Vec::new(),
            });
        }
    };
    wait(&mut table, "a", limits::LINE_PER_TENANT_MAX - 1);
    assert!(table.has_place(Some(&of("a"))));
    wait(&mut table, "a", 1);
    assert!(!table.has_place(Some(&of("a"))) && table.has_place(Some(&of("b"))));
    for other in ["b", "c", "d"] {
        wait(&mut table, other, limits::LINE_PER_TENANT_MAX - 1);
    }
    let rest = limits::LINE_MAX - table.line.len();
    wait(&mut table, "e", rest - 1);
    assert!(table.has_place(Some(&of("b"))));
    wait(&mut table, "e", 1);
    assert!(!table.has_place(Some(&of("b"))));
}

/// INVARIANT: P7
#[test]
fn waiters_per_node_max_and_per_tenant() {
    let (node, tenant) = (limits::WAITERS_PER_NODE_MAX, limits::WAITERS_PER_TENANT_AND_NODE_MAX);
    assert!(may_ask(node - 1, tenant - 1));
    assert!(!may_ask(node, 0) && !may_ask(0, tenant));
}

#[tokio::test(start_paused = true)]
async fn commitment_released_twice_frees_nothing_more() {
    let mut world = quiet().await;
    world.call(0, &[0], 2);
    (0..20).for_each(|_| world.pass());
    let local_allowances = world.nodes[0].local_allowances.clone();
    let free =
        |local_allowances: &LocalAllowances| local_allowances.table.lock().free(world.state(), &key(0));
    let before = free(&local_allowances);
    let hold = world.nodes[0].open[0].holds.clone();
    local_allowances.release(CallId([1; 16]), &hold);
    local_allowances.release(CallId([1; 16]), &hold);
    assert_eq!(free(&local_allowances), before + 2, "no more than was held");
    assert_eq!(local_allowances.table.lock().metrics.snapshot().ledger_broken, 1);
}

/// The call is served between its deadline and the check of what it lacked.
#[tokio::test(start_paused = true)]
async fn answer_at_the_deadline_is_kept() {
    let world = quiet().await;
    let (local_allowances, state) =
        (world.nodes[0].local_allowances.clone(), world.history[world.nodes[0].seen].state.clone());
    let call = CallId([7; 16]);
    let needs = vec![Need { account: key(0), end: TimestampMs(u64::MAX), amount: 5 }];
    let until = Instant::now() + Duration::from_millis(1);
    local_allowances.enter(call, START);
    let (answer, _) = local_allowances.hold(|| &state, call, needs, (until, TimestampMs(u64::MAX)));
    tokio::time::advance(Duration::from_millis(2)).await;
    let newest = || {
        local_allowances.state_changed(&state);
        std::sync::Arc::new(state.clone())
    };
    let shortage =
        QueueGuard::new(local_allowances.clone(), call, answer).wait(until, newest).await.unwrap_err();
    assert!(matches!(shortage, Shortage::Unavailable { .. }), "{shortage:?}");
}

#[tokio::test(start_paused = true)]
async fn due_per_round_max() {
    let mut world = quiet().await;
    for number in 0..=DUE_PER_ROUND_MAX {
        let account = AccountKey { subject: number.to_string().into(), ..key(MINUTE) };
        let need = Need { account, end: START, amount: 1 };
        let now = StateAt { state: world.state(), at: Instant::now() };
        world.nodes[0].local_allowances.table.lock().ask_part(now, &need);
    }
    for left in [1, 0] {
        world.look_ahead(0);
        assert_eq!(world.nodes[0].local_allowances.table.lock().slices.len(), left);
    }
}

/// Otherwise one long call would keep the ledger from forgetting any closed account.
#[tokio::test(start_paused = true)]
async fn allowances_of_closed_periods_are_returned_behind_a_long_call() {
    for (open_ms, is_returned) in [(0, false), (limits::SHORT_ACCOUNT_AGE_MS + MINUTE_MS, true)] {
        let mut world = quiet().await;
        world.call(0, &[0], 1);
        (0..5).for_each(|_| world.pass());
        world.run(&Op::Later { ms: open_ms });
        world.pass();
        let (account, _) = account_of_bit(MINUTE, world.now);
        world.call(0, &[MINUTE], 1);
        (0..5).for_each(|_| world.pass());
        world.end(0, 1, 100);
        world.run(&Op::Later { ms: MINUTE_MS });
        (0..5).for_each(|_| world.pass());
        world.look_ahead(0);
        (0..5).for_each(|_| world.pass());
        let found = &world.state().ledger.accounts[&account];
        assert_eq!((found.posted, found.outstanding() == 0), (1, is_returned));
        world.check();
    }
}

/// The budgets of two people, and one of their tenant that has plenty left.
const ANN: usize = 0;
const BOB: usize = 1;
const SHARED: usize = 2;

async fn with_shared_budget() -> World {
    let mut world = quiet().await;
    world.run(&Op::SetLimit { account: SHARED, limit: 10_000 });
    world.pass();
    world
}

fn is_open(world: &World, node: usize, call: CallId) -> bool {
    world.nodes[node].open.iter().any(|open| open.call == call)
}

#[tokio::test(start_paused = true)]
async fn call_that_waits_for_its_own_budget_delays_nobody_else() {
    let mut world = with_shared_budget().await;
    world.call(2, &[ANN, SHARED, PERMIT], 40);
    (0..10).for_each(|_| world.pass());
    assert_eq!(world.nodes[2].open.len(), 1, "it holds all of Ann's budget");
    let waiting: Vec<CallId> = (0..20).map(|_| world.call(0, &[ANN, SHARED, PERMIT], 1)).collect();
    (0..10).for_each(|_| world.pass());
    for node in [0, 1, 0, 2, 0] {
        let call = world.call(node, &[BOB, SHARED, PERMIT], 5);
        (0..10).for_each(|_| world.pass());
        assert!(is_open(&world, node, call), "Bob waits on node {node}");
        world.end(node, world.nodes[node].open.len() - 1, 100);
    }
    assert_eq!(world.nodes[0].waiting.len(), waiting.len());
    world.end(2, 0, 0);
    (0..10).for_each(|_| world.pass());
    assert!(is_open(&world, 0, waiting[0]), "Ann's first call runs once her budget is free");
    world.check();
    world.heal();
}

/// Otherwise a node would admit one new person per round trip.
#[tokio::test(start_paused = true)]
async fn first_calls_of_two_people_wait_for_one_batch() {
    let mut world = with_shared_budget().await;
    world.call(0, &[SHARED], 1);
    (0..5).for_each(|_| world.pass());
    let calls = [ANN, BOB].map(|person| world.call(0, &[person, SHARED], 1));
    world.pass();
    assert!(calls.iter().all(|call| is_open(&world, 0, *call)));
    world.heal();
}

#[tokio::test(start_paused = true)]
async fn small_calls_do_not_starve_a_large_hold_on_two_budgets() {
    let mut world = quiet().await;
    // Each call runs for a few rounds and costs nothing, so some of each budget is always held.
    let round = |world: &mut World| {
        for account in [ANN, BOB] {
            world.call(0, &[account], 8);
        }
        world.pass();
        world.check();
    };
    (0..3).for_each(|_| round(&mut world));
    assert!(world.nodes[0].open.len() >= 4);
    let large = world.call(0, &[ANN, BOB], 40);
    let served = (0..30).any(|_| {
        (0..2).for_each(|_| world.end(0, 0, 0));
        round(&mut world);
        is_open(&world, 0, large)
    });
    assert!(served, "{:?}", world.state().ledger.waiters);
}

#[tokio::test(start_paused = true)]
async fn overdrawn_allowances_are_returned_and_only_the_remainder_is_spent() {
    for (posted, remainder) in [(38, 2), (40, 0), (48, 0)] {
        let mut world = quiet().await;
        for node in 0..NODES {
            world.call(node, &[0], 1);
            world.heal();
        }
        // A correction posts without an allowance. The limit is 40.
        let mut rows: Vec<RowValue> = world.state().rows().into_iter().filter_map(|row| row.value).collect();
        for row in &mut rows {
            if let RowValue::Account { account, .. } = row {
                account.posted = posted;
                account.overrun = account.excess(40);
                assert!(account.outstanding() > 2, "{account:?}");
            }
        }
        let mut state = world.state().clone();
        state.ledger = State::from_rows(rows).unwrap().ledger;
        world.history.push(Step { state, posting: None });

        // One node gets a call before it has checked the account. The others are idle.
        world.nodes[0].seen = world.history.len() - 1;
        world.call(0, &[0], 1);
        assert!(world.nodes[0].open.is_empty(), "posted {posted}");
        world.heal();
        for turn in 0..6 {
            world.call(turn % 2, &[0], 1);
            world.heal();
        }
        let account = &world.state().ledger.accounts[&key(0)];
        assert_eq!((account.posted, account.outstanding()), (posted + remainder, 0));
    }
}
