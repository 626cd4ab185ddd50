//! A provider with one priced model, and requests to it.

use std::sync::Arc;

use only1mcp_cluster::{ModelDemand, Refused, ReportedUsage};
use only1mcp_domain::State;
use only1mcp_domain::activity::{CallOutcome, ItemKind, Record};
use only1mcp_domain::cost::Cost;
use only1mcp_domain::ids::{BudgetId, Digest, PriceId, RoleId, UpstreamId};
use only1mcp_domain::model::{
    Budget, Constraints, DeclaredModel, Glob, Measure, ModelProvider, Permission, Role,
};
use only1mcp_domain::money::Exact;
use only1mcp_domain::price::{
    Currency, Meter, PriceEntry, PriceLine, PriceSubject, PriceVariant, ServiceMode,
};
use only1mcp_domain::time::TimestampMs;
use only1mcp_enforcer::{Admitted, Enforcer, RouteKey};
use tokio::time::{Duration, Instant, sleep};

use crate::world::{World, acme, budget, grant, put_price};

pub const MICRO: i128 = 1_000_000;
pub const MODEL: &str = "cloud__large";

pub fn cloud() -> UpstreamId {
    UpstreamId::new("cloud").unwrap()
}

/// A world with the hard budget `b`.
pub async fn world(micro_usd: i128, change: impl FnOnce(&mut State)) -> World {
    World::new(|state| {
        grant(state, "a", Constraints::default());
        let search = Permission::ProviderToolUse(Glob::new("cloud__tool.web_search").unwrap());
        role(state).permissions.extend([Permission::ModelUse(Glob::new("*").unwrap()), search]);
        let model = DeclaredModel {
            name: "large".to_owned(),
            id: "large:1".to_owned(),
            price_provider: "maker".to_owned(),
            price_model: "l1".to_owned(),
            context_tokens_max: 400_000,
            output_tokens_max: 64_000,
            declared_at_ms: 0,
        };
        let mut upstream = state.upstreams.values().next().unwrap().clone();
        upstream.value.id = cloud();
        upstream.value.handling.models =
            Some(Box::new(ModelProvider { models: vec![model], ..Default::default() }));
        state.upstreams.insert((acme(), cloud()), upstream);
        put_price(state, price());
        budget(state, "b", Measure::Cost, micro_usd * MICRO, true);
        change(state);
        *state = State::from_rows(state.rows().into_iter().filter_map(|row| row.value)).unwrap();
    })
    .await
}

/// Long prompts and the priority tier each double the price.
fn price() -> PriceEntry {
    let prices = [
        (Meter::UncachedInput, "3"),
        (Meter::CacheRead, "1"),
        (Meter::CacheWrite, "4"),
        (Meter::Output, "15"),
        (Meter::Search, "10000"),
    ];
    let line = |(meter, price)| PriceLine {
        meter,
        tier_from: 0,
        unit: 1_000_000,
        price: Exact::parse(price).unwrap(),
    };
    let double = PriceVariant { factor: Exact::parse("2").ok(), ..Default::default() };
    PriceEntry {
        id: PriceId::new("large").unwrap(),
        tenant: acme(),
        subject: PriceSubject::Model { provider: "maker".to_owned(), model: "l1".to_owned() },
        currency: Currency::USD,
        valid_from: TimestampMs(0),
        version: 1,
        lines: prices.map(line).to_vec(),
        free: Vec::new(),
        variants: vec![
            PriceVariant { input_above: 272_000, ..double.clone() },
            PriceVariant { service: tier("priority"), ..double },
        ],
        token_limits: Default::default(),
        imported: false,
        validity: Default::default(),
    }
}

pub fn tier(name: &str) -> ServiceMode {
    ServiceMode::new(Some(name), None, None)
}

pub fn role(state: &mut State) -> &mut Role {
    &mut state.roles.get_mut(&(acme(), RoleId::new("a").unwrap())).unwrap().value
}

pub fn budget_of<'a>(state: &'a mut State, id: &str) -> &'a mut Budget {
    &mut state.budgets.get_mut(&(acme(), BudgetId::new(id).unwrap())).unwrap().value
}

pub fn provider_of(state: &mut State) -> &mut ModelProvider {
    state.upstreams.get_mut(&(acme(), cloud())).unwrap().value.handling.models.as_mut().unwrap()
}

pub fn declare_limits(state: &mut State, context: u64, output: u64) {
    let model = &mut provider_of(state).models[0];
    (model.context_tokens_max, model.output_tokens_max) = (context, output);
}

pub fn request(bytes: u64, output_limit: impl Into<Option<u64>>) -> ModelDemand {
    ModelDemand {
        input_tokens_max: bytes,
        input_tokens_estimate: bytes / 4,
        output_limit: output_limit.into(),
        output_limit_min: 1,
        choices: 1,
        searches: Some(0),
        service: tier("default"),
        ..ModelDemand::default()
    }
}

pub fn admit(
    node: &Arc<Enforcer>,
    demand: ModelDemand,
) -> tokio::task::JoinHandle<Result<Admitted, Refused>> {
    let node = node.clone();
    tokio::spawn(async move {
        let (facts, deadline) = (World::facts(), Instant::now() + Duration::from_secs(3_600));
        let route = node.view().route(RouteKey::new(&facts.caller, &cloud(), MODEL));
        node.admit_with(&route, &facts, ItemKind::Model, Some(&demand), Digest([5; 32]), deadline).await
    })
}

pub async fn admitted(world: &World, demand: ModelDemand) -> Admitted {
    admit(&world.enforcer, demand).await.unwrap().unwrap()
}

pub async fn refused(world: &World, demand: ModelDemand) -> Refused {
    admit(&world.enforcer, demand).await.unwrap().err().expect("it was admitted")
}

pub fn held(call: &Admitted) -> i128 {
    let on_budget = call.admission().holds.iter().find(|hold| hold.account.limit.to_string() == "budget/b");
    on_budget.map_or(0, |hold| hold.amount / MICRO)
}

pub fn usage(input: u64, output: u64) -> ReportedUsage {
    let amounts =
        ReportedUsage::nothing().amounts.with(Meter::UncachedInput, input).with(Meter::Output, output);
    ReportedUsage { amounts: amounts.with(Meter::Call, 1), ..ReportedUsage::default() }
}

/// Ends the call, and lets the paused clock run until that is posted.
pub async fn end(call: Admitted, used: ReportedUsage) {
    call.settle(CallOutcome::Success, Digest([6; 32]), 9, &used).await.unwrap();
    pass(1).await;
}

pub async fn pass(seconds: u64) {
    sleep(Duration::from_secs(seconds)).await;
}

pub fn costs(world: &World) -> Vec<Cost> {
    let cost = |record: &Record| match record {
        Record::Completion(completion) => completion.cost.as_deref().cloned(),
        _ => None,
    };
    world.cluster.records.lock().iter().filter_map(cost).collect()
}
