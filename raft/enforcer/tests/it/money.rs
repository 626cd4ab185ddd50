//! Tests of money and tokens: held at the declared bounds before a call, charged by usage after it, and never left
//! held.

use std::sync::Arc;

use only1mcp_cluster::ReportedUsage;
use only1mcp_domain::State;
use only1mcp_domain::activity::{CallOutcome, Record};
use only1mcp_domain::cost::Cost;
use only1mcp_domain::decide::Reason;
use only1mcp_domain::ids::{Digest, MeteringId, NodeId, PriceId, RecordId, TenantId};
use only1mcp_domain::model::{Attribution, Constraints, Glob, Measure};
use only1mcp_domain::money::Exact;
use only1mcp_domain::price::{
    Amounts, Currency, Meter, Metering, PriceEntry, PriceLine, PriceSubject, UsageSource,
};
use only1mcp_domain::state::Versioned;
use only1mcp_domain::time::TimestampMs;
use only1mcp_enforcer::Admitted;

use crate::world::{NOW, TOOL, World, acme, budget, grant, only_account, put_metering, put_price};

const USD: i128 = 1_000_000_000_000;

/// Sets a price of `usd` for each output token.
pub fn price(state: &mut State, usd: &str) {
    let line = PriceLine { meter: Meter::Output, tier_from: 0, unit: 1, price: Exact::parse(usd).unwrap() };
    put_price(
        state,
        PriceEntry {
            id: PriceId::new("p").unwrap(),
            tenant: acme(),
            subject: PriceSubject::Model { provider: "maker".to_owned(), model: "m1".to_owned() },
            currency: Currency::USD,
            valid_from: TimestampMs(0),
            version: 1,
            lines: vec![line],
            free: Vec::new(),
            variants: Vec::new(),
            token_limits: Default::default(),
            imported: false,
            validity: Default::default(),
        },
    );
}

pub fn metering(state: &mut State, bound: Option<u64>) {
    let bounds = bound.map_or(Amounts::default(), |bound| Amounts::default().with(Meter::Output, bound));
    put_metering(
        state,
        Metering {
            id: MeteringId::new("m").unwrap(),
            tenant: acme(),
            tools: Glob::new("demo__*").unwrap(),
            provider: "maker".to_owned(),
            model: "m1".to_owned(),
            other_models: Vec::new(),
            model_pointer: None,
            tags: Default::default(),
            total_pointer: None,
            usage: vec![(Meter::Output, UsageSource::Pointer("/out".to_owned()))],
            bounds,
        },
    );
}

/// A world in which a token costs a dollar, a call uses at most ten, and the budgets are a hundred dollars and sixty
/// tokens.
async fn world() -> World {
    World::new(|state| {
        grant(state, "a", Constraints::default());
        price(state, "1");
        metering(state, Some(10));
        budget(state, "money", Measure::Cost, 100 * USD, true);
        budget(state, "tokens", Measure::Tokens, 60, true);
        budget(state, "soft", Measure::Cost, USD, false);
        budget(state, "calls", Measure::Calls, 1_000, true);
    })
    .await
}

pub fn output(tokens: u64) -> ReportedUsage {
    let amounts = Amounts::default().with(Meter::Output, tokens).with(Meter::Call, 1);
    ReportedUsage {
        amounts: amounts.with(Meter::Second, 5).with(Meter::Byte, 9),
        model: Some("m1-x".to_owned()),
        ..ReportedUsage::default()
    }
}

async fn end(admitted: &Admitted, outcome: CallOutcome, used: &ReportedUsage) {
    admitted.settle(outcome, Digest([6; 32]), 9, used).await.unwrap();
}

/// Waits until these totals are posted and the node holds nothing any more.
async fn wait_until_posted(world: &World, dollars: i128, tokens: i128, calls: i128) {
    let expected = [("money", dollars * USD), ("soft", dollars * USD), ("tokens", tokens), ("calls", calls)];
    world
        .wait_until("everything is posted", |state| {
            expected.iter().all(|(id, amount)| {
                let key = only_account(state, &format!("budget/{id}"));
                key.map_or(0, |key| state.ledger.accounts[&key].posted) == *amount
            })
        })
        .await;
    let free = async {
        while !world.enforcer.held().is_empty() {
            tokio::task::yield_now().await;
        }
    };
    let freed = tokio::time::timeout(std::time::Duration::from_secs(30), free).await;
    assert!(freed.is_ok(), "still held: {:?}", world.enforcer.held());
}

/// A world whose metering declares `m1` at one dollar a token and `m2` at three. `m3` is not declared and costs five.
async fn world_of_models() -> World {
    World::new(|state| {
        grant(state, "a", Constraints::default());
        price(state, "1");
        let first = state.prices[&(acme(), PriceId::new("p").unwrap())].value.clone();
        for (provider, model, usd) in [("maker", "m2", "3"), ("other", "m3", "5"), ("maker", "m1-0101", "2")]
        {
            let mut entry = PriceEntry { id: PriceId::new(model).unwrap(), ..PriceEntry::clone(&first) };
            entry.subject = PriceSubject::Model { provider: provider.to_owned(), model: model.to_owned() };
            entry.lines[0].price = Exact::parse(usd).unwrap();
            put_price(state, entry);
        }
        metering(state, Some(10));
        let mut several = Metering::clone(&state.meterings.values().next().unwrap().value);
        several.other_models = vec![("maker".to_owned(), "m2".to_owned())];
        several.model_pointer = Some("/model".to_owned());
        put_metering(state, several);
        budget(state, "money", Measure::Cost, 100 * USD, true);
        for model in ["m1", "m2", "m3"] {
            budget(state, model, Measure::Cost, 100 * USD, true);
            let key = (acme(), only1mcp_domain::ids::BudgetId::new(model).unwrap());
            state.budgets.get_mut(&key).unwrap().value.scope.model = Some(model.to_owned());
        }
    })
    .await
}

#[tokio::test]
async fn dearest_model_is_held_and_serving_model_is_charged() {
    // The amounts are those of the budgets for all models, for `m1` and for `m2`.
    for (answered, model, basis, dollars) in [
        (Some("m1"), "maker/m1", "reported", [2, 2, 0]),
        (Some("maker/m1-2026-01-31"), "maker/m1", "reported", [2, 2, 0]),
        (Some("m1-0101"), "maker/m1-0101", "reported", [4, 4, 0]),
        (Some("models/M2"), "maker/m2", "reported", [6, 0, 6]),
        (Some("other/m3"), "other/m3", "reported", [10, 0, 10]),
        (Some("m3-20260131"), "other/m3", "reported", [10, 0, 10]),
        (Some("m1-mini"), "maker/m1-mini", "unpriced", [6, 0, 6]),
        (None, "maker/m2", "hold", [6, 6, 6]),
    ] {
        let world = world_of_models().await;
        let used = ReportedUsage { model: answered.map(str::to_owned), ..output(2) };
        end(&world.admit().await.unwrap(), CallOutcome::Success, &used).await;
        let posted = |state: &State, id: &str| {
            only_account(state, &format!("budget/{id}"))
                .map_or(0, |key| state.ledger.accounts[&key].posted / USD)
        };
        world.wait_until(model, |state| ["money", "m1", "m2"].map(|id| posted(state, id)) == dollars).await;
        let of_undeclared = if model == "other/m3" { 10 } else { 0 };
        world.wait_until("the budget of m3", |state| posted(state, "m3") == of_undeclared).await;
        let cost = &costs(&world)[0];
        assert_eq!(
            (format!("{}/{}", cost.provider, cost.model).as_str(), cost.basis().code()),
            (model, basis)
        );
        assert_eq!((cost.total().unwrap().0, cost.held.0), (dollars[0] * USD, 30 * USD), "{model}");
        assert_eq!(cost.usage().get(Meter::Output), Some(2));
    }
}

#[tokio::test]
async fn call_is_charged_by_usage() {
    let world = world().await;
    let admitted = world.admit().await.unwrap();
    let held: Vec<i128> = world.enforcer.held().into_values().collect();
    assert_eq!(held.len(), 4, "a permit, calls, money and tokens: {held:?}");
    assert!(held.contains(&(10 * USD)) && held.contains(&10) && held.contains(&1));
    end(&admitted, CallOutcome::Success, &output(3)).await;
    wait_until_posted(&world, 3, 3, 1).await;
    // Usage beyond the declared bound is charged in full, the excess as an overrun.
    let admitted = world.admit().await.unwrap();
    end(&admitted, CallOutcome::Success, &output(25)).await;
    wait_until_posted(&world, 28, 28, 2).await;
    let costs = costs(&world);
    assert_eq!(costs.len(), 2);
    let cost = &costs[0];
    assert_eq!((cost.total().unwrap().0, cost.held.0, cost.at_hold), (3 * USD, 10 * USD, false));
    assert_eq!((cost.provider.as_str(), cost.model.as_str()), ("maker", "m1"));
    assert_eq!((cost.model_answered.as_str(), cost.cost_center.as_str()), ("m1-x", "cc1"));
    assert_eq!((cost.principal.as_str(), cost.item.as_str(), cost.upstream.as_str()), ("ann", TOOL, "demo"));
    // The bound was exceeded, so the next call holds the highest usage seen.
    let admitted = world.admit().await.unwrap();
    assert!(world.enforcer.held().values().any(|amount| *amount == 25 * USD), "{:?}", world.enforcer.held());
    end(&admitted, CallOutcome::Success, &output(1)).await;
    wait_until_posted(&world, 29, 29, 3).await;
}

/// Returns the cost records of completions, in order.
pub fn costs(world: &World) -> Vec<Cost> {
    let records = world.cluster.records.lock();
    let cost = |record: &Record| match record {
        Record::Completion(completion) => completion.cost.as_deref().cloned(),
        _ => None,
    };
    records.iter().filter_map(cost).collect()
}

#[tokio::test]
async fn only_priced_calls_have_cost_records() {
    let world = World::new(|state| {
        grant(state, "a", Constraints::default());
        price(state, "1");
        metering(state, None);
    })
    .await;
    let admitted = world.admit().await.unwrap();
    end(&admitted, CallOutcome::Success, &output(3)).await;
    world.wait_until("it is applied", |_| !costs(&world).is_empty()).await;
    assert_eq!(costs(&world)[0].total().unwrap().0, 3 * USD);
    let free = World::new(|state| {
        grant(state, "a", Constraints { cost_limit_daily_pico_usd: Some(1), ..Constraints::default() });
        free_calls(state);
    })
    .await;
    let admitted = free.admit().await.unwrap();
    end(&admitted, CallOutcome::Success, &output(3)).await;
    let ended = |record: &Record| matches!(record, Record::Completion(_));
    free.wait_until("it is applied", |_| free.cluster.records.lock().iter().any(ended)).await;
    assert!(costs(&free).is_empty());
    let records = free.cluster.records.lock();
    assert!(records.iter().all(|record| !matches!(record, Record::Admission(a) if a.quote.is_some())));
}

#[tokio::test]
async fn unpriced_calls_are_refused_under_a_hard_budget() {
    let world = World::new(|state| {
        grant(state, "a", Constraints::default());
        free_calls(state);
        budget(state, "money", Measure::Cost, USD, true);
    })
    .await;
    let refused = world.admit().await.err().map(|refused| refused.reason);
    assert_eq!(refused, Some(Reason::NoPrice));
}

/// Makes all calls free, as in a new cluster.
fn free_calls(state: &mut State) {
    put_price(
        state,
        PriceEntry {
            id: PriceId::new("free-calls").unwrap(),
            tenant: TenantId::system(),
            subject: PriceSubject::Tool(Glob::new("*").unwrap()),
            currency: Currency::USD,
            valid_from: TimestampMs(0),
            version: 1,
            lines: Vec::new(),
            free: vec![Meter::Call],
            variants: Vec::new(),
            token_limits: Default::default(),
            imported: false,
            validity: Default::default(),
        },
    );
}

#[tokio::test]
async fn unknown_usage_costs_the_hold() {
    let world = world().await;
    let (mut dollars, mut calls) = (0, 0);
    let unknown = ReportedUsage::default();
    // What the gateway reports for an answer without readable usage.
    let counted = ReportedUsage {
        amounts: Amounts::default().with(Meter::Call, 1).with(Meter::Byte, 3),
        ..ReportedUsage::default()
    };
    for (outcome, used) in [
        (CallOutcome::Success, &counted),
        (CallOutcome::UpstreamFailed, &unknown),
        (CallOutcome::TimedOut, &unknown),
    ] {
        let admitted = world.admit().await.unwrap();
        end(&admitted, outcome, used).await;
        (dollars, calls) = (dollars + 10, calls + 1);
        wait_until_posted(&world, dollars, dollars, calls).await;
    }
    // The call's end is not reported, because the caller's task is gone.
    drop(world.admit().await.unwrap());
    wait_until_posted(&world, dollars + 10, dollars + 10, calls + 1).await;
}

#[tokio::test]
async fn unsent_call_costs_only_the_call_itself() {
    let world = world().await;
    let admitted = world.admit().await.unwrap();
    let nothing = Meter::ALL.into_iter().fold(Amounts::default(), |all, meter| all.with(meter, 0));
    end(
        &admitted,
        CallOutcome::UpstreamFailed,
        &ReportedUsage { amounts: nothing, ..ReportedUsage::default() },
    )
    .await;
    wait_until_posted(&world, 0, 0, 1).await;
}

#[tokio::test]
async fn price_change_does_not_affect_running_calls() {
    let world = world().await;
    let admitted = world.admit().await.unwrap();
    world.cluster.change(|state| price(state, "7"));
    end(&admitted, CallOutcome::Success, &output(2)).await;
    wait_until_posted(&world, 2, 2, 1).await;
    let admitted = world.admit().await.unwrap();
    end(&admitted, CallOutcome::Success, &output(2)).await;
    wait_until_posted(&world, 2 + 14, 4, 2).await;
}

#[tokio::test]
async fn budget_is_spent_up_to_the_possible_hold() {
    let world = World::new(|state| {
        grant(state, "a", Constraints::default());
        price(state, "1");
        metering(state, Some(10));
        budget(state, "money", Measure::Cost, 25 * USD, true);
    })
    .await;
    for _ in 0..2 {
        end(&world.admit().await.unwrap(), CallOutcome::Success, &output(7)).await;
    }
    let world = &world;
    let key = |state: &State| only_account(state, "budget/money").unwrap();
    world.wait_until("both are posted", |state| state.ledger.accounts[&key(state)].posted == 14 * USD).await;
    end(&world.admit().await.unwrap(), CallOutcome::Success, &output(10)).await;
    world.wait_until("the third too", |state| state.ledger.accounts[&key(state)].posted == 24 * USD).await;
    let refused = world.admit().await.err().unwrap();
    assert_eq!(refused.reason, Reason::BudgetExceeded, "a dollar is left, ten may be needed");
}

#[tokio::test]
async fn hard_limit_needs_a_price_and_a_bound() {
    let world = World::new(|state| {
        grant(state, "a", Constraints::default());
        metering(state, None);
        budget(state, "money", Measure::Cost, 25 * USD, true);
    })
    .await;
    let refused = world.admit().await.err().unwrap();
    assert_eq!(refused.reason, Reason::NoPrice);
    assert!(refused.message.contains("no price for output"), "{}", refused.message);
    assert!(refused.message.contains("only1mcp ctl price set"), "{}", refused.message);
    world.cluster.change(|state| price(state, "1"));
    let refused = world.admit().await.err().unwrap();
    assert_eq!(refused.reason, Reason::NoBound);
    assert!(refused.message.contains("no bound on output"), "{}", refused.message);
    world.cluster.change(|state| metering(state, Some(10)));
    assert!(world.admit().await.is_ok());
}

#[tokio::test]
async fn call_left_open_by_a_crash_costs_its_hold() {
    let mut world = world().await;
    let admitted = world.admit().await.unwrap();
    admitted.sealed().await.unwrap();
    world.cut_off();
    world.crash().await;
    world
        .wait_until("it is charged", |state| {
            let posted = |id: &str| only_account(state, id).map(|key| state.ledger.accounts[&key].posted);
            // A soft limit counts the call too.
            let soft = posted("budget/soft") == Some(10 * USD);
            soft && (posted("budget/money"), posted("budget/tokens")) == (Some(10 * USD), Some(10))
        })
        .await;
    let unknown =
        |record: &Record| matches!(record, Record::Completion(c) if c.outcome == CallOutcome::Unknown);
    let records = world.cluster.records.lock();
    let Some(Record::Completion(completion)) = records.iter().find(|record| unknown(record)) else {
        panic!("no record of its end: {records:#?}")
    };
    let cost = completion.cost.as_ref().expect("a cost record");
    assert_eq!((cost.total().unwrap().0, cost.at_hold), (10 * USD, true));
    assert_eq!((cost.model.as_str(), cost.cost_center.as_str()), ("m1", "cc1"));
    drop(records);
    drop(Arc::new(admitted));
}

/// Moves Ann to a cost center and to the team of the same name.
fn move_to(state: &mut State, name: &str) {
    let id = RecordId::new("principal/ann").unwrap();
    let value = Attribution {
        tenant: acme(),
        id: id.clone(),
        cost_center: name.to_owned(),
        team: name.to_owned(),
        cost_center_attribute: String::new(),
        team_attribute: String::new(),
        group: String::new(),
    };
    state.plain.attributions.insert((acme(), id), Versioned { revision: 1, value });
}

#[tokio::test]
async fn call_keeps_the_owner_of_its_admission_even_through_a_crash() {
    let mut world = world().await;
    let mut open = Vec::new();
    for name in ["first", "second"] {
        world.cluster.change(|state| move_to(state, name));
        let admitted = world.admit().await.unwrap();
        admitted.sealed().await.unwrap();
        open.push(admitted);
    }
    world.cluster.change(|state| move_to(state, "third"));
    end(&open[0], CallOutcome::Success, &output(1)).await;
    world.wait_until("the first call is charged", |_| costs(&world).len() == 1).await;
    world.cut_off();
    world.crash().await;
    world.wait_until("the second call is charged", |_| costs(&world).len() == 2).await;
    let owners: Vec<_> =
        costs(&world).iter().map(|cost| format!("{} {}", cost.cost_center, cost.team)).collect();
    assert_eq!(owners, ["first first", "second second"]);
}

/// By that clock the month of the call's cost had not begun in log time. Once the log refused the record, and the node
/// ended at every start.
#[tokio::test]
async fn open_call_is_charged_despite_a_fast_clock() {
    let mut world = world().await;
    let then = TimestampMs(NOW.0 - 365 * 24 * 3_600_000);
    world.cluster.change(|state| {
        for id in [NodeId(2), NodeId(3)] {
            let mut node = state.nodes[&NodeId(1)].clone();
            node.value.id = id;
            state.nodes.insert(id, node);
            state.clocks.insert(id, then);
        }
        state.log_time = then;
    });
    let admitted = world.admit().await.unwrap();
    admitted.sealed().await.unwrap();
    world.cut_off();
    world.crash().await;
    let posted = |state: &State| {
        only_account(state, "budget/money").map(|key| state.ledger.accounts[&key].posted) == Some(10 * USD)
    };
    world.wait_until("it is charged", posted).await;
}

/// Such a call was once charged everything that was held for it, though nothing was sent.
#[tokio::test]
async fn call_cancelled_during_its_admission_costs_only_itself() {
    let world = world().await;
    // The first call brings the slices, so that the next one finds everything in hand.
    end(&world.admit().await.unwrap(), CallOutcome::Success, &output(3)).await;
    wait_until_posted(&world, 3, 3, 1).await;
    world.hold_disk();
    {
        let mut admitting = std::pin::pin!(world.admit());
        loop {
            tokio::select! {
                biased;
                admitted = &mut admitting => panic!("admitted without a disk: {}", admitted.is_ok()),
                () = tokio::task::yield_now() => {}
            }
            if world.waiting_for_disk() > 0 {
                break;
            }
        }
    }
    world.release_disk();
    wait_until_posted(&world, 3, 3, 2).await;
}

#[tokio::test]
async fn call_cancelled_in_line_holds_nothing() {
    let world = World::new(|state| {
        grant(state, "a", Constraints::default());
        budget(state, "few", Measure::Calls, 1, true);
    })
    .await;
    let first = world.admit().await.unwrap();
    {
        let mut waiting = std::pin::pin!(world.admit());
        tokio::select! {
            admitted = &mut waiting => panic!("admitted past the limit: {}", admitted.is_ok()),
            () = world.wait_until("it waits", |state| !state.ledger.waiters.is_empty()) => {}
        }
    }
    end(&first, CallOutcome::Success, &ReportedUsage::default()).await;
    world.wait_until("it is posted", |_| world.posted()["budget/few"] == (1, 0)).await;
    tokio::time::timeout(std::time::Duration::from_secs(30), async {
        while !world.enforcer.held().is_empty() {
            tokio::task::yield_now().await;
        }
    })
    .await
    .unwrap();
}

#[tokio::test]
async fn low_disk_refuses_calls_and_sessions() {
    let world = world().await;
    world.enforcer.set_disk_low(true);
    assert!(matches!(world.admit().await, Err(refused) if refused.reason == Reason::DiskLow));
    let session = world.enforcer.acquire_session_permit(&World::facts()).await;
    assert!(matches!(session, Err(refused) if refused.reason == Reason::DiskLow));
    world.enforcer.set_disk_low(false);
    end(&world.admit().await.unwrap(), CallOutcome::Success, &output(3)).await;
    wait_until_posted(&world, 3, 3, 1).await;
}

#[tokio::test]
async fn call_left_open_by_a_crash_keeps_its_session() {
    let mut world = world().await;
    let admitted = world.admit().await.unwrap();
    admitted.sealed().await.unwrap();
    world.cut_off();
    world.crash().await;
    let session = || {
        world.cluster.records.lock().iter().find_map(|record| match record {
            Record::Completion(completion) => Some(completion.cost.as_ref()?.agent_session.clone()),
            _ => None,
        })
    };
    world.wait_until("it is charged", |_| session().is_some()).await;
    assert_eq!(session().unwrap(), "run-1");
}
