//! Tests of estimated tokens: checked against limits before a call, and charged after it.

use only1mcp_cluster::{CallFacts, CallerInfo, Refused, ReportedUsage};
use only1mcp_domain::State;
use only1mcp_domain::activity::{CallOutcome, ItemKind, Record};
use only1mcp_domain::cost::CostBasis;
use only1mcp_domain::decide::Reason;
use only1mcp_domain::ids::{Digest, PriceId, UpstreamId};
use only1mcp_domain::model::{Constraints, Glob, Measure, Quota};
use only1mcp_domain::money::Exact;
use only1mcp_domain::price::{Amounts, Currency, Meter, PriceEntry, PriceLine, PriceSubject};
use only1mcp_domain::time::TimestampMs;
use only1mcp_domain::tokens::DeliveredKind;
use only1mcp_enforcer::Admitted;
use tokio::time::{Duration, Instant};

use crate::money::{costs, metering, output};
use crate::world::{TOOL, World, acme, budget, grant, only_account, put_price};

const USD: i128 = 1_000_000_000_000;
const QUOTA: &str = "quota/tokens";

/// A world with a quota of 1,000 tokens.
async fn world(more: impl FnOnce(&mut State)) -> World {
    let world = World::new(|state| {
        grant(state, "a", Constraints::default());
        let tenant = &mut state.tenants.get_mut(&acme()).unwrap().value;
        (tenant.count_tokens, tenant.quotas.max_tokens_per_day) = (Some(true), Quota::AtMost(1_000));
        more(state);
    });
    world.await
}

/// Sets a price of one dollar for each unit of the meters.
fn price(state: &mut State, meters: &[Meter]) {
    let line = |meter: &Meter| PriceLine { meter: *meter, tier_from: 0, unit: 1, price: Exact::ONE };
    let price = PriceEntry {
        id: PriceId::new("p").unwrap(),
        tenant: acme(),
        subject: PriceSubject::Tool(Glob::new("demo__*").unwrap()),
        currency: Currency::USD,
        valid_from: TimestampMs(0),
        version: 1,
        lines: meters.iter().map(line).collect(),
        free: Vec::new(),
        variants: Vec::new(),
        token_limits: Default::default(),
        imported: false,
        validity: Default::default(),
    };
    put_price(state, price);
}

async fn admit(world: &World, arguments: u64) -> Result<Admitted, Refused> {
    let facts = CallFacts { argument_tokens: Some(arguments), ..World::facts() };
    let (upstream, deadline) = (UpstreamId::new("demo").unwrap(), Instant::now() + Duration::from_secs(5));
    let admitted =
        world.enforcer.admit(&facts, ItemKind::Tool, TOOL, &upstream, Digest([1; 32]), deadline).await?;
    admitted.sealed().await.map(|_| admitted)
}

async fn refusal(world: &World, arguments: u64) -> Reason {
    admit(world, arguments).await.err().unwrap().reason
}

async fn end(admitted: Admitted, result: u64, used: &ReportedUsage) {
    admitted.count_result(|| Some(result));
    admitted.settle(CallOutcome::Success, Digest([6; 32]), 9, used).await.unwrap();
}

fn one_call() -> ReportedUsage {
    ReportedUsage { amounts: Amounts::default().with(Meter::Call, 1), ..ReportedUsage::default() }
}

async fn wait_for(world: &World, limit: &str, amount: i128) {
    let posted = |state: &State| only_account(state, limit).map(|key| state.ledger.accounts[&key].posted);
    world.wait_until(limit, |state| posted(state) == Some(amount)).await;
}

#[tokio::test]
async fn only_calls_in_flight_pass_the_quota() {
    let world = world(|_| {}).await;
    assert_eq!(refusal(&world, 1_001).await, Reason::BudgetExceeded);
    let (first, second) = (admit(&world, 1_000).await.unwrap(), admit(&world, 10).await.unwrap());
    end(second, 990, &one_call()).await;
    assert_eq!(refusal(&world, 0).await, Reason::BudgetExceeded);
    end(first, 5_000, &one_call()).await;
    wait_for(&world, QUOTA, 7_000).await;
    assert!(costs(&world).is_empty());
}

#[tokio::test]
async fn rejected_call_uses_nothing_and_canceled_call_its_arguments() {
    let world = world(|_| {}).await;
    end(admit(&world, 100).await.unwrap(), 20, &ReportedUsage::nothing()).await;
    drop(admit(&world, 7).await.unwrap());
    wait_for(&world, QUOTA, 7).await;
}

#[tokio::test]
async fn reported_tokens_replace_the_estimate_and_share_its_quota() {
    let world = world(|state| metering(state, Some(10))).await;
    end(admit(&world, 2_000).await.unwrap(), 500, &output(3)).await;
    wait_for(&world, QUOTA, 3).await;
    for (kind, tokens) in [(DeliveredKind::TaskResult, 50), (DeliveredKind::Definitions, 990)] {
        world.enforcer.record_delivered(&World::facts(), kind, [(TOOL.to_owned(), tokens)].into()).await;
    }
    wait_for(&world, QUOTA, 993).await;
    assert_eq!(refusal(&world, 1).await, Reason::BudgetExceeded);
    let available =
        |state: &State| only_account(state, QUOTA).map(|key| state.ledger.accounts[&key].available(1_000));
    world.wait_until("the allowance is returned", |state| available(state) == Some(7)).await;
}

#[tokio::test]
async fn only_priced_tokens_make_a_cost_an_estimate() {
    for (meters, dollars, basis, is_hard) in [
        (&[Meter::Call][..], 1, CostBasis::Reported, true),
        (&[Meter::UncachedInput], 4, CostBasis::Estimated, true),
        (&[Meter::UncachedInput, Meter::Output], 34, CostBasis::Estimated, false),
    ] {
        let world = world(|state| {
            price(state, meters);
            budget(state, "money", Measure::Cost, 4 * USD, is_hard);
        });
        let world = world.await;
        end(admit(&world, 4).await.unwrap(), 30, &one_call()).await;
        wait_for(&world, "budget/money", dollars * USD).await;
        wait_for(&world, QUOTA, 34).await;
        assert_eq!(costs(&world)[0].basis(), basis);
    }
}

#[tokio::test]
async fn estimates_never_exceed_a_limit_on_money() {
    let world = world(|state| {
        price(state, &[Meter::Output, Meter::Call]);
        budget(state, "money", Measure::Cost, 100 * USD, true);
    });
    let world = world.await;
    assert_eq!(refusal(&world, 1).await, Reason::NoBound);
    for total in [60, 120] {
        world.enforcer.count_delivered(
            &World::caller(),
            DeliveredKind::Definitions,
            [(TOOL, 60)].into_iter(),
        );
        wait_for(&world, QUOTA, total).await;
        wait_for(&world, "budget/money", 60 * USD).await;
    }
}

#[tokio::test]
async fn lists_are_combined_and_name_their_largest_tools() {
    let world = world(|state| budget(state, "tokens", Measure::Tokens, 10, true)).await;
    let names: Vec<String> = (1..=34).map(|n| format!("demo__t{n}")).collect();
    for _ in 0..2 {
        let tools = names.iter().map(String::as_str).zip(1..);
        world.enforcer.count_delivered(&World::caller(), DeliveredKind::Definitions, tools);
    }
    wait_for(&world, "budget/tokens", 34 * 35).await;
    let records = world.cluster.records.lock();
    let Some(Record::Delivered(list)) = records.iter().find(|one| matches!(one, Record::Delivered(_))) else {
        panic!("{records:?}")
    };
    assert_eq!((list.items.len(), &list.items[0]), (33, &("demo__*".to_owned(), 6)));
    assert_eq!(list.settlement.cost.as_ref().unwrap().basis(), CostBasis::Estimated);
}

#[tokio::test]
async fn definitions_count_toward_no_model() {
    let world = world(|state| {
        metering(state, Some(10));
        budget(state, "model", Measure::Tokens, 500, true);
        let key = state.budgets.keys().next().unwrap().clone();
        state.budgets.get_mut(&key).unwrap().value.scope.model = Some("m1".to_owned());
    });
    let world = world.await;
    let tools = [(TOOL.to_owned(), 90)].into();
    world.enforcer.record_delivered(&World::facts(), DeliveredKind::Definitions, tools).await;
    end(admit(&world, 1).await.unwrap(), 1, &output(3)).await;
    wait_for(&world, QUOTA, 93).await;
    wait_for(&world, "budget/model", 3).await;
}

#[tokio::test]
async fn call_without_tokens_costs_only_its_price_per_call() {
    let world = world(|state| {
        price(state, &[Meter::UncachedInput, Meter::Call]);
        budget(state, "money", Measure::Cost, 100 * USD, true);
    });
    let world = world.await;
    let mut used = ReportedUsage::nothing();
    used.amounts.set(Meter::Call, 1);
    end(admit(&world, 4).await.unwrap(), 30, &used).await;
    wait_for(&world, "budget/money", USD).await;
}

#[tokio::test]
async fn lists_of_a_bounded_number_of_sessions_are_kept_apart() {
    let world = world(|_| {}).await;
    for number in 0..70 {
        let caller = CallerInfo { agent_session: format!("run-{number}"), ..World::caller() };
        world.enforcer.count_delivered(&caller, DeliveredKind::Definitions, [(TOOL, 1)].into_iter());
    }
    wait_for(&world, QUOTA, 70).await;
    let records = world.cluster.records.lock();
    let count = |is_named| {
        let matches = |record: &&Record| matches!(record, Record::Delivered(list) if list.caller.agent_session.is_empty() != is_named);
        records.iter().filter(matches).count()
    };
    assert_eq!([true, false].map(count), [64, 1]);
}
