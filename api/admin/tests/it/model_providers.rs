//! Model providers and aliases, from a file through the API. No provider is contacted.

use only1mcp_proto::admin as pb;

use crate::secret_references::{apply, stored};
use crate::world::World;

fn file(key: &str, preset: &str, more: &str) -> String {
    format!(
        "upstreams: [{{id: llm, headers: {{Authorization: {key}}}, models: {{preset: {preset}, models: [{{name: large}}]}}{more}}}]"
    )
}

pub async fn with_provider() -> World {
    let world = World::new().await;
    apply(&world, world.key("acme/admin"), &file("sample", "openai", "")).await.unwrap();
    world
}

#[tokio::test]
async fn provider_gets_the_defaults_of_its_preset() {
    let world = with_provider().await;
    let (record, key) = (stored(&world), world.key("acme/admin"));
    assert_eq!(record.urls().next(), Some("https://api.openai.com/v1"));
    assert_eq!((record.concurrency_max, record.call_timeout_ms), (4_096, 3_600_000));
    assert_eq!(apply(&world, key, &file("~", "openai", "")).await.unwrap().unchanged, 1);
    let error = apply(&world, key, &file("sample", "azure", "")).await.unwrap_err();
    assert!(error.message().contains("needs the provider's base URL"), "{error}");
}

#[tokio::test]
async fn key_does_not_follow_a_changed_url() {
    let world = with_provider().await;
    let key = world.key("acme/admin");
    for moved in
        [file("~", "openai", ", transport: {http: 'https://other.test'}"), file("~", "anthropic", "")]
    {
        let error = apply(&world, key, &moved).await.unwrap_err();
        assert!(error.message().contains("value"), "{error}");
    }
    apply(&world, key, &file("~", "openai", "").replace("large", "small")).await.unwrap();
    assert_eq!(stored(&world).headers[0].value, "sample");
}

#[tokio::test]
async fn released_client_cannot_turn_a_provider_into_an_mcp_server() {
    let world = with_provider().await;
    let mut client = world.upstreams(world.key("acme/admin"));
    let request = pb::GetUpstreamRequest { upstream: "llm".into(), all_nodes: true, ..Default::default() };
    let record = client.get_upstream(request).await.unwrap().into_inner().record.unwrap();
    assert_eq!((record.health, record.nodes.len(), record.pinned), (None, 2, false));
    let mut upstream = record.upstream.unwrap();
    assert_eq!(upstream.models.take().unwrap().preset, "openai");
    let request = pb::PutUpstreamRequest { options: None, upstream: Some(upstream) };
    let error = client.put_upstream(request).await.unwrap_err();
    assert!(error.message().contains("is a model provider"), "{error}");
}

#[tokio::test]
async fn undeclared_models_get_warnings() {
    let world = with_provider().await;
    let text = "model_aliases: [{id: smart, targets: [llm__large, llm__lrage]}]\n\
                roles: [{id: r, permissions: [ModelUse(llm__l*), ModelUse(llm__huge), ProviderToolUse(llm__tool.mcp)]}]";
    let warnings = apply(&world, world.key("acme/admin"), text).await.unwrap().warnings.join("\n");
    assert!(warnings.contains("no model provider declares the model llm__lrage"), "{warnings}");
    assert!(warnings.contains("llm__huge") && warnings.lines().count() == 2, "{warnings}");
}

/// A shared provider with two models, and aliases in both tenants. The viewer may use one model.
async fn with_aliases() -> World {
    let world = World::new().await;
    let shared = "upstreams: [{tenant: system, id: llm, transport: {http: 'http://127.0.0.1:1'}, models: {models: [{name: a}, {name: b}]}}]\n\
                  prices: [{tenant: system, id: p, model: {provider: llm, model: a}, context_tokens: 900, free: [output]}]\n\
                  model_aliases: [{tenant: system, id: both, targets: [hidden__x, llm__b, llm__a]}, \
                  {tenant: system, id: none, targets: [hidden__x]}, {tenant: system, id: own, targets: [llm__a]}]";
    apply(&world, &world.root_key, shared).await.unwrap();
    let own = "model_aliases: [{id: own, targets: [llm__b, llm__c]}]\n\
               roles: [{id: r, permissions: [ModelUse(llm__a)]}]\ngrants: [{principal: viewer, role: r}]";
    apply(&world, world.key("acme/admin"), own).await.unwrap();
    world
}

#[tokio::test]
async fn shared_aliases_show_only_visible_targets() {
    let world = with_aliases().await;
    let mut client = world.upstreams(world.key("acme/viewer"));
    let listed =
        client.list_model_aliases(pb::ListModelAliasesRequest::default()).await.unwrap().into_inner();
    let texts = listed.entries.into_iter().map(|entry| {
        let alias = entry.alias.unwrap();
        format!(
            "{}/{} {} ({})",
            alias.tenant,
            alias.id,
            alias.targets.join(","),
            entry.unknown_targets.join(",")
        )
    });
    assert_eq!(
        texts.collect::<Vec<_>>(),
        ["system/both llm__b,llm__a ()", "acme/own llm__b,llm__c (llm__c)"]
    );
}

#[tokio::test]
async fn own_models_follow_permissions() {
    let world = with_aliases().await;
    for (caller, expected) in [("acme/viewer", "both [llm__a] 900; llm__a [] 900"), ("acme/developer", "")] {
        let mut client = crate::self_service::client(&world, world.key(caller));
        let models =
            client.list_own_models(pb::ListOwnModelsRequest::default()).await.unwrap().into_inner().models;
        let texts = models
            .iter()
            .map(|one| format!("{} [{}] {}", one.name, one.targets.join(","), one.context_tokens_max));
        assert_eq!(texts.collect::<Vec<_>>().join("; "), expected);
    }
}

#[tokio::test]
async fn rates_need_cost_view_and_a_missing_one_is_not_zero() {
    let world = with_aliases().await;
    let rates =
        pb::ModelRates { currency: "USD".into(), input: String::new(), output: "0".into(), varies: false };
    for (caller, expected) in [("acme/admin", Some(rates)), ("acme/viewer", None)] {
        let request = pb::GetUpstreamRequest { upstream: "llm".into(), ..Default::default() };
        let models =
            world.upstreams(world.key(caller)).get_upstream(request).await.unwrap().into_inner().models;
        assert_eq!((models[0].price.as_str(), &models[0].rates, &models[1].rates), ("p", &expected, &None));
    }
}
