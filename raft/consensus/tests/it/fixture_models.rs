//! Adds to the fixture what feature level 32 introduced: a model provider, an alias, a role for them, a price with a
//! variant, and a priced model call with a provider tool.

use std::sync::Arc;

use only1mcp_consensus::Handle;
use only1mcp_domain::State;
use only1mcp_domain::activity::{
    Batch, Completion, ItemKind, PROVIDER_TOOLS_DETAIL, ProviderToolAccess, Record,
};
use only1mcp_domain::command::{Command, Via};
use only1mcp_domain::cost::{Cost, CostSource};
use only1mcp_domain::ids::{
    AuditIndex, CallId, Digest, NodeId, PriceId, RecordId, RoleId, TenantId, UpstreamId,
};
use only1mcp_domain::model::{
    DeclaredModel, Glob, Handling, ModelAlias, ModelPreset, ModelProvider, Permission, Role, Upstream,
};
use only1mcp_domain::money::{Exact, PicoUsd};
use only1mcp_domain::price::{
    Amounts, Currency, Meter, ModelBounds, ModelPricing, PriceBook, PriceEntry, PriceLine, PriceSubject,
    PriceVariant, ServiceMode, TokenLimits,
};
use only1mcp_domain::time::TimestampMs;

use crate::fixture_compliance::{activity, put, role};
use crate::spender::read_costs;
use crate::world::{START_MS, World};

const NODE: NodeId = NodeId(1);
const CALL: CallId = CallId([0x33; 16]);
const ITEM: &str = "llm__small";

fn id(name: &str) -> UpstreamId {
    UpstreamId::new(name).unwrap()
}

fn handling() -> Handling {
    let model = DeclaredModel {
        name: "small".into(),
        id: "small:1b".into(),
        context_tokens_max: 8_000,
        ..DeclaredModel::default()
    };
    let provider =
        ModelProvider { preset: ModelPreset::Ollama, models: vec![model], ..ModelProvider::default() };
    Handling { models: Some(Box::new(provider)), ..Handling::default() }
}

fn alias() -> ModelAlias {
    ModelAlias {
        tenant: TenantId::system(),
        id: RecordId::new("fast").unwrap(),
        description: "Sample data".into(),
        targets: vec![ITEM.into()],
        weights: Default::default(),
        priorities: Default::default(),
    }
}

fn model_user() -> Role {
    let all = || Glob::new("llm__*").unwrap();
    let permissions = vec![Permission::ModelUse(all()), Permission::ProviderToolUse(all())];
    Role { id: RoleId::new("model-user").unwrap(), permissions, ..role() }
}

fn priority() -> ServiceMode {
    ServiceMode::new(Some("priority"), None, None)
}

fn price() -> PriceEntry {
    let line = |meter| PriceLine { meter, tier_from: 0, unit: 1_000_000, price: Exact::ONE };
    PriceEntry {
        id: PriceId::new("small").unwrap(),
        tenant: TenantId::system(),
        subject: PriceSubject::Model { provider: "llm".into(), model: "small".into() },
        currency: Currency::USD,
        valid_from: TimestampMs(START_MS),
        version: 0,
        lines: [Meter::UncachedInput, Meter::Output, Meter::CacheWrite1h, Meter::Search].map(line).into(),
        free: Vec::new(),
        variants: vec![PriceVariant {
            service: priority(),
            factor: Some(Exact::from(2_u64)),
            ..PriceVariant::default()
        }],
        token_limits: TokenLimits { context: 8_000, output: 1_000 },
        imported: false,
        validity: Default::default(),
    }
}

pub fn call(state: &State) -> Vec<Record> {
    let (mut admission, mut completion) = (None, None);
    for record in activity(state) {
        match record {
            Record::Admission(found) => admission = Some(found),
            Record::Completion(found) => completion = Some(found),
            _ => {}
        }
    }
    let (mut admission, book) = (admission.unwrap(), PriceBook::of(state));
    let of = ModelPricing {
        tenant: &TenantId::system(),
        provider: "llm",
        model: "small",
        used_before: &Amounts::default().into(),
        at: state.log_time,
    };
    let bounds = ModelBounds {
        input_tokens: 500,
        output_tokens: 100,
        searches: 1,
        cache_write_1h: true,
        ..ModelBounds::default()
    };
    let held = book.model_hold(&of, &bounds, false).unwrap();
    let used =
        Amounts::default().with(Meter::CacheWrite1h, 100).with(Meter::Output, 10).with(Meter::Search, 1);
    let quote = book.model_settlement(&of, &held, &used, &bounds.service, &priority()).quote;
    (admission.call, admission.kind, admission.quote) = (CALL, ItemKind::Model, Some(Box::new(held)));
    (admission.item, admission.upstream, admission.rules.data) = (ITEM.into(), id("llm"), None);
    let (grant, role_path) = (admission.grant.clone(), admission.role_path.clone());
    admission.rules.provider_tools = vec![ProviderToolAccess { tool: "web_search".into(), grant, role_path }];
    let source = CostSource {
        admission: &admission,
        quote: &quote,
        metering: None,
        cost_center: "",
        model_answered: "small:1b",
        month: TimestampMs(START_MS),
    };
    let cost = Some(Box::new(Cost { service: priority(), ..Cost::of(source, &used).unwrap() }));
    vec![
        Record::Admission(admission),
        Record::Completion(Completion { call: CALL, cost, data: None, ..completion.unwrap() }),
    ]
}

pub async fn add(world: &mut World) {
    let browser = world.handle(1).state().upstreams[&(TenantId::system(), id("browser"))].value.clone();
    let provider = Upstream { id: id("llm"), handling: handling(), ..browser };
    put(world, vec![provider.into(), alias().into(), model_user().into(), Arc::new(price()).into()]).await;
    let state = world.handle(1).state();
    let journal = &state.activity[&NODE];
    let batch = Batch {
        node: NODE,
        incarnation: journal.incarnation,
        sequence: journal.last_sequence + 1,
        digest: Digest([0x32; 32]),
        records: call(&state),
    };
    world.command(1, Command::Activity(batch), Via::Node(NODE)).await;
}

/// Checks that the node has what [`add`] stored.
pub async fn assert_present(handle: &Handle) {
    let (state, tenant) = (handle.state(), TenantId::system);
    let mut provider = state.upstreams[&(tenant(), id("llm"))].value.clone();
    provider.keep_declaration_times(None, 0);
    assert_eq!(provider.handling, handling());
    assert_eq!(state.plain.model_aliases[&(tenant(), alias().id)].value, alias());
    assert_eq!(state.roles[&(tenant(), model_user().id)].value.permissions, model_user().permissions);
    assert_eq!(state.prices[&(tenant(), price().id)].value.variants, price().variants);
    let costs = read_costs(handle, &tenant(), TimestampMs(0), TimestampMs(u64::MAX)).await.unwrap();
    let record = costs.into_iter().find(|record| record.call == Some(CALL)).unwrap();
    assert_eq!((record.amount(), record.cost.unwrap().service), (Ok(PicoUsd(221_000_000)), priority()));
    let trail = handle.audit_events(AuditIndex(1), 1_000).unwrap();
    let mut events = trail.iter().filter_map(|event| only1mcp_domain::audit::decode(&event.bytes).ok());
    assert!(events.any(|event| event.detail(PROVIDER_TOOLS_DETAIL) == Some("web_search")));
}
