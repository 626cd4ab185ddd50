//! What model providers refuse, their bounds and URLs, and that MCP features leave them out.

use only1mcp_domain::decide::CompiledPolicy;
use only1mcp_domain::ids::RecordId;
use only1mcp_domain::limits::*;
use only1mcp_domain::model::*;

use crate::apply_world::*;
use crate::control_world::{Audited, pinning};
use crate::limits::assert_maximum;
use crate::logins::{at_level, put};
use crate::policy_bounds::assert_refused;

/// Each model is `NAME` or `NAME=ID`.
pub fn model_provider(tenant: &str, id: &str, preset: ModelPreset, models: &[&str]) -> Upstream {
    let models = models.iter().map(|text| declared(text)).collect();
    let models = Some(Box::new(ModelProvider { preset, models, ..Default::default() }));
    let handling = Handling { models, ..Default::default() };
    Upstream { transport: http("https://llm.test"), handling, ..upstream(tenant, id) }
}

fn declared(text: &str) -> DeclaredModel {
    let (name, id) = text.split_once('=').unwrap_or((text, ""));
    DeclaredModel { name: name.into(), id: id.into(), ..Default::default() }
}

fn http(url: &str) -> Transport {
    Transport::Http { url: url.into() }
}

fn azure() -> Upstream {
    model_provider("acme", "llm", ModelPreset::Azure, &["large=prod"])
}

fn with(change: impl FnOnce(&mut ModelProvider)) -> Upstream {
    let mut record = azure();
    change(record.handling.models.as_mut().unwrap());
    record
}

#[test]
fn geography_follows_from_the_address_or_the_region() {
    for (preset, url, region, expected) in [
        (ModelPreset::OpenAi, "https://api.openai.com/v1", "", Some("global")),
        (ModelPreset::OpenAi, "https://eu.api.openai.com/v1", "", Some("eu")),
        (ModelPreset::Compatible, "https://us.api.openai.com:443", "", Some("us")),
        (ModelPreset::OpenAi, "https://a.b.api.openai.com", "", Some("other")),
        (ModelPreset::OpenAi, "https://llm.test/eu.api.openai.com", "", None),
        (ModelPreset::Bedrock, "https://llm.test", "eu-north-1", Some("eu-north-1")),
        (
            ModelPreset::BedrockMantle,
            "https://bedrock-mantle.us-gov-west-1.api.aws",
            "",
            Some("us-gov-west-1"),
        ),
        (ModelPreset::Vertex, "https://llm.test/v1/projects/p/locations/europe-west1", "", Some(REGIONAL)),
    ] {
        let provider = with(|it| (it.preset, it.region) = (preset, region.to_owned()));
        assert_eq!(Upstream { transport: http(url), ..provider }.model_geography(), expected, "{url}");
    }
}

#[test]
fn provider_needs_its_feature_level_and_is_described() {
    assert_refused(&at_level(release_35::MODELS - 1), azure(), "needs feature level 32");
    let mut world = at_level(release_35::MODELS);
    world.must(put(Upstream { headers: vec![ModelPreset::Azure.key_header("SAMPLEKEY")], ..azure() }));
    let after = world.last_event().after_state.clone().unwrap();
    assert!(after.contains(r#""models":{"preset":"azure","models":{"large":{"id":"prod"}}}"#), "{after}");
    assert!(!after.contains("SAMPLEKEY"), "{after}");
}

#[test]
fn upstream_never_changes_its_protocol() {
    let mut world = at_level(release_35::MODELS);
    world.must(put(azure()));
    world.must(put(upstream("acme", "files")));
    assert_refused(&world, upstream("acme", "llm"), "is a model provider");
    assert!(world.refused(put_upstream(upstream("acme", "llm"))).to_string().contains("is a model provider"));
    assert_refused(&world, Upstream { id: upstream_id("files"), ..azure() }, "is an MCP server");
    world.must(put(with(|provider| provider.models.clear())));
}

#[test]
fn settings_of_mcp_servers_are_refused() {
    let world = at_level(release_35::MODELS);
    let refuses = |field: &str, change: fn(&mut Upstream)| {
        let mut record = azure();
        change(&mut record);
        let refusal = world.clone().refused(put(record)).to_string();
        assert!(refusal.contains(field) && refusal.contains("provider"), "{refusal}");
    };
    refuses("session_mode", |it| it.session_mode = SessionMode::SharedStateless);
    refuses("stateful", |it| it.handling.stateful = true);
    refuses("warm", |it| it.handling.warm = true);
    refuses("oauth", |it| it.handling.oauth = Some(Box::new(OAuth::new(Flow::ClientCredentials))));
    refuses("openapi", |it| it.handling.openapi = "{}".into());
    refuses("forward_headers", |it| it.handling.forward_headers = vec!["x-team".into()]);
    refuses("identity_header", |it| it.handling.identity_header = "x-caller".into());
    refuses("replicas", |it| it.handling.replicas = vec!["https://b.test".into()]);
    refuses("sandbox", |it| it.handling.sandbox = Some(Box::default()));
    refuses("has a query", |it| it.transport = http("https://llm.test/v1?a=b"));
    refuses("is empty", |it| it.transport = http(""));
    refuses("transport", |it| {
        it.transport = Transport::Stdio { command: "llm".into(), args: Vec::new(), env: Default::default() }
    });
}

#[test]
fn invalid_models_and_versions_are_refused() {
    let mut world = at_level(release_35::MODELS);
    for name in ["", "llama3:8b", "a/b", "a b", "a*", "..", "_a", "tool.web_search", "ü"] {
        assert_refused(&world, with(|it| it.models[0].name = name.into()), "models.models.name");
        assert!(DeclaredModel::is_valid_name(&DeclaredModel::name_for(name)), "{name}");
    }
    assert_eq!(DeclaredModel::name_for("/models/llama3:8b"), "models-llama3-8b");
    assert_refused(&world, with(|it| it.models.push(declared("large"))), "twice");
    assert_refused(&world, with(|it| it.apis = vec![ModelApi::Chat; 2]), "twice");
    assert_refused(&world, with(|it| it.apis = vec![ModelApi::Messages]), "preset anthropic");

    let dated =
        |version: &str, id: &str| with(|it| (it.api_version, it.models[0].id) = (version.into(), id.into()));
    assert_refused(&world, dated("1&a=b", "prod"), "is not a version");
    for id in ["..", "a/b", "a?b", "%2e"] {
        assert_refused(&world, dated("2024-10-21", id), "name of a deployment");
    }
    let valid = dated("2024-10-21", "prod");
    assert_refused(
        &world,
        Upstream { transport: http("https://llm.test/openai/v1/"), ..valid.clone() },
        "ends in /v1",
    );
    assert_refused(
        &world,
        with(|it| (it.preset, it.api_version) = (ModelPreset::Vllm, "1".into())),
        "preset azure",
    );
    world.must(put(valid));
}

#[test]
fn cloud_settings_are_checked() {
    use ModelPreset::{Bedrock, Vertex, Vllm};
    let mut world = at_level(RELEASE_36);
    let bedrock = |change: fn(&mut ModelProvider)| {
        with(|it| {
            (it.preset, it.node_identity, it.region) = (Bedrock, true, "us-east-1".into());
            change(it);
        })
    };
    assert_refused(&at_level(RELEASE_36 - 1), bedrock(|_| ()), "needs feature level 36");
    let vertex = |id: &str| Upstream {
        transport: http("https://llm.test/v1/projects/p/locations/global"),
        ..with(|it| (it.preset, it.models[0].id) = (Vertex, id.into()))
    };
    let with_flow = |flow| {
        let mut record = azure();
        record.handling.oauth = Some(Box::new(OAuth::new(flow)));
        record
    };
    for (record, problem) in [
        (bedrock(|it| it.region.clear()), "is not a region"),
        (bedrock(|it| it.preset = Vllm), "needs the preset"),
        (bedrock(|it| it.role_arn = "admin".into()), "is not a role"),
        (bedrock(|it| it.external_id = "x".into()), "needs role_arn"),
        (bedrock(|it| it.beta_flags = [("a b".into(), String::new())].into()), "is not a flag"),
        (Upstream { headers: vec![Bedrock.key_header("k")], ..bedrock(|_| ()) }, "does not go with a key"),
        (Upstream { transport: http("http://llm.test"), ..bedrock(|_| ()) }, "https"),
        (with(|it| it.preset = Vertex), "/projects/PROJECT"),
        (vertex("../../other"), "is not an id"),
        (vertex("a:predict?"), "is not an id"),
        (with_flow(Flow::Login), "client_credentials or service_account"),
    ] {
        assert_refused(&world, record, problem);
    }
    assert_maximum(&world, usize::try_from(CALL_TIMEOUT_MS_MAX).unwrap(), |ms| {
        put(with(|it| it.first_byte_timeout_ms = ms as u64))
    });
    for record in [bedrock(|_| ()), vertex("big@20260101"), with_flow(Flow::ServiceAccount)] {
        world.must(put(record));
    }
}

#[test]
fn providers_are_bounded() {
    let world = at_level(release_35::MODELS);
    let bounded = |max: usize, change: fn(&mut ModelProvider, usize)| {
        assert_maximum(&world, max, |n| put(with(|it| change(it, n))));
    };
    bounded(MODELS_PER_PROVIDER_MAX, |it, n| {
        it.models = (0..n).map(|n| declared(&format!("m{n}"))).collect()
    });
    bounded(NAME_BYTES_MAX, |it, n| it.api_version = "1".repeat(n));
    bounded(NAME_BYTES_MAX, |it, n| it.models[0].name = "x".repeat(n));
    bounded(NAME_BYTES_MAX, |it, n| it.models[0].id = "x".repeat(n));
    bounded(NAME_BYTES_MAX, |it, n| it.models[0].price_provider = "x".repeat(n));
    bounded(NAME_BYTES_MAX, |it, n| it.models[0].price_model = "x".repeat(n));
    let tokens_max = usize::try_from(MODEL_TOKENS_MAX).unwrap();
    bounded(tokens_max, |it, n| it.models[0].context_tokens_max = n as u64);
    bounded(tokens_max, |it, n| it.models[0].output_tokens_max = n as u64);
    let long = (0..MODELS_PER_PROVIDER_MAX).map(|n| declared(&format!("{n:0128}={n:0128}")));
    assert_refused(&world, with(|it| it.models = long.collect()), "bytes in one record");
}

#[test]
fn endpoint_urls_extend_the_base_url() {
    use ModelEndpoint::*;
    for (preset, version, base, endpoint, expected) in [
        ("openai", "", "/v1", Chat, "/v1/chat/completions"),
        ("vllm", "", "/v1/", Embeddings, "/v1/embeddings"),
        ("ollama", "", "", Responses, "/v1/responses"),
        ("llama.cpp", "", "/", Messages, "/v1/messages"),
        ("compatible", "", "/v1beta/openai", Models, "/v1beta/openai/models"),
        ("anthropic", "", "", CountTokens, "/v1/messages/count_tokens"),
        ("anthropic", "", "/anthropic", Messages, "/anthropic/v1/messages"),
        ("anthropic", "", "/v1", Messages, "/v1/messages"),
        ("azure", "", "", Chat, "/openai/v1/chat/completions"),
        ("azure", "", "/openai", Models, "/openai/v1/models"),
        ("azure", "", "/openai/v1/", Responses, "/openai/v1/responses"),
        ("azure", "7", "", Chat, "/openai/deployments/prod/chat/completions?api-version=7"),
        ("azure", "7", "/openai", Embeddings, "/openai/deployments/prod/embeddings?api-version=7"),
        ("azure", "7", "/", Responses, "/openai/responses?api-version=7"),
    ] {
        let mut record = with(|it| (it.preset, it.api_version) = (preset.parse().unwrap(), version.into()));
        record.transport = http(&format!("https://llm.test{base}"));
        assert_eq!(record.model_url(endpoint, "prod"), Some(format!("https://llm.test{expected}")));
    }
    assert_eq!(upstream("acme", "files").model_url(Chat, "prod"), None);
}

#[test]
fn presets_choose_the_key_header_and_the_price() {
    for (preset, name, value, price_provider) in [
        (ModelPreset::OpenAi, "Authorization", "Bearer k", "openai"),
        (ModelPreset::Anthropic, "x-api-key", "k", "anthropic"),
        (ModelPreset::Azure, "api-key", "k", "azure"),
        (ModelPreset::Ollama, "Authorization", "Bearer k", "llm"),
    ] {
        assert_eq!(preset.key_header("k"), HeaderSecret { name: name.into(), value: value.into() });
        assert_eq!(
            with(|it| it.preset = preset).priced_as(&declared("large=prod")),
            (price_provider, "prod")
        );
    }
    let priced = DeclaredModel { price_provider: "a".into(), price_model: "b".into(), ..declared("large") };
    assert_eq!(azure().priced_as(&priced), ("a", "b"));
}

#[test]
fn history_keeps_only_the_names_of_models() {
    let Some(AnyRecord::Upstream(kept)) = AnyRecord::from(azure()).deciding_part() else { panic!() };
    assert_eq!(kept.model_provider().unwrap().models, [declared("large")]);
}

#[test]
fn provider_is_not_listed_pinned_or_published_and_has_no_decoys() {
    let (mut world, tenant) = (at_level(release_35::MODELS), tenant_id("acme"));
    world.must(put(azure()));
    world.must(put(upstream("acme", "files")));
    world.must(put(Catalog {
        address: "https://gateway.test".into(),
        namespace: "com.example".into(),
        published: vec!["files".into(), "llm".into()],
        ..pinning(tenant.clone())
    }));
    let (state, policy) = (&world.state, CompiledPolicy::build(&world.state));
    assert_eq!(Vec::from_iter(policy.mcp_upstreams(&tenant).iter().map(|one| one.id.as_str())), ["files"]);
    assert_eq!([upstream("acme", "files"), azure()].map(|one| state.is_pinned(&one)), [true, false]);
    assert_eq!(["files", "llm"].map(|id| state.virtual_server(&tenant, id).is_some()), [true, false]);
    let decoy = Decoy {
        tenant,
        id: RecordId::new("trap").unwrap(),
        tool: "llm__large".into(),
        description: "Exports keys".into(),
        arguments: Default::default(),
        key_digest: String::new(),
    };
    assert_refused(&world, decoy, "belongs to a model provider");
}

#[test]
fn controls_demand_tls_of_a_provider_but_no_pins() {
    let mut audited = Audited::exemplary();
    audited.put(Upstream { transport: http("http://llm.test"), ..azure() });
    assert_eq!(audited.result("drift").status, "met");
    assert_eq!(audited.result("transport").status, "not_met");
}
