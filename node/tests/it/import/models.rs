//! LiteLLM's `model_list`. These records are never applied.

use only1mcp_domain::limits::{MODEL_ALIAS_TARGETS_MAX, MODELS_PER_PROVIDER_MAX};
use serde_json::{Value, json};

use super::Desk;
use super::files::left;

const CONFIG: &str = r#"
model_list:
  - model_name: smart
    litellm_params: {model: openai/big, api_base: "http://127.0.0.1:1/v1", api_key: hush-one, rpm: 5, order: 2}
  - model_name: smart
    litellm_params: {model: azure/eu, api_base: "http://127.0.0.1:2", api_key: os.environ/EU, api_version: "2025-01-01", order: 1}
    model_info: {base_model: azure/big, max_input_tokens: 9000}
  - model_name: cheap
    litellm_params: {model: "openai/small:1b", api_base: "http://127.0.0.1:1/v1", api_key: hush-one}
  - {model_name: far, litellm_params: {model: bedrock/big, aws_secret_access_key: hush-aws}}
  - {model_name: "*", litellm_params: {model: "openai/*"}}
  - {model_name: named, litellm_params: {model: openai/big, litellm_credential_name: ours}}
router_settings:
  fallbacks: [{smart: [cheap, far, smart]}]
  routing_strategy: least-busy
"#;

#[test]
fn repeated_names_and_fallbacks_become_aliases() {
    let records = Desk::new().records("litellm", CONFIG);
    let deployment =
        json!({"name": "eu", "price_provider": "azure", "price_model": "big", "context_tokens_max": 9000});
    let upstreams = json!([
        {
            "id": "azure",
            "transport": {"http": "http://127.0.0.1:2"},
            "headers": {"api-key": "${EU}"},
            "models": {"preset": "azure", "api_version": "2025-01-01", "models": [deployment]},
        },
        {
            "id": "compatible",
            "transport": {"http": "http://127.0.0.1:1/v1"},
            "headers": {"Authorization": "Bearer ${MCP_COMPATIBLE_AUTHORIZATION}"},
            "models": {
                "preset": "compatible",
                "apis": ["chat", "responses", "embeddings"],
                "models": [{"name": "big"}, {"name": "small-1b", "id": "small:1b"}],
            },
        },
    ]);
    assert_eq!(records["upstreams"], upstreams);
    let aliases = json!([
        {"id": "smart", "targets": ["azure__eu", "compatible__big", "compatible__small-1b"]},
        {"id": "cheap", "targets": ["compatible__small-1b"]},
    ]);
    assert_eq!(records["model_aliases"], aliases);
    let expected = [
        "model_list[0].litellm_params.rpm",
        "model_list[3]",
        "model_list[4]",
        "model_list[5]",
        "router_settings.fallbacks[0].smart[1]",
        "router_settings.routing_strategy",
    ];
    assert_eq!(left(&records), expected);
}

#[test]
fn compatible_server_keeps_the_responses_api() {
    let config = "model_list: [{model_name: a, model_info: {mode: responses}, \
                  litellm_params: {model: openai_like/a, api_base: 'http://127.0.0.1:1'}}, \
                  {model_name: b, litellm_params: {model: anthropic/b, api_base: 'http://127.0.0.1:1/v1/messages'}}]";
    let records = Desk::new().records("litellm", config);
    assert_eq!(records["upstreams"][0]["models"]["apis"], json!(["chat", "responses", "embeddings"]));
    assert_eq!(left(&records), ["model_list[1]"]);
}

#[test]
fn openai_model_at_another_address_keeps_its_price() {
    let entry =
        |url| json!({"model_name": "a", "litellm_params": {"model": "openai/gpt-5", "api_base": url}});
    let config =
        json!({"model_list": [entry("http://127.0.0.1:1/v1"), entry("https://eu.api.openai.com/v1")]});
    let records = Desk::new().records("litellm", config.to_string());
    assert_eq!(
        records["upstreams"][0]["models"]["models"],
        json!([{"name": "gpt-5", "price_provider": "openai"}])
    );
    assert_eq!(records["upstreams"][1]["models"]["preset"], "openai");
}

#[test]
fn guardrails_and_budgets_disable_providers() {
    for config in
        [format!("{CONFIG}guardrails: [{{guardrail_name: a}}]"), CONFIG.replace("rpm", "max_budget")]
    {
        assert_eq!(Desk::new().records("litellm", config)["upstreams"][1]["enabled"], false);
    }
}

#[test]
fn imported_records_stay_within_their_limits() {
    let entry = |n| json!({"model_name": "all", "litellm_params": {"model": format!("ollama/m{n}"), "api_base": "http://127.0.0.1:1"}});
    let entries: Vec<Value> = (0..=MODELS_PER_PROVIDER_MAX).map(entry).collect();
    let records = Desk::new().records("litellm", json!({"model_list": entries}).to_string());
    let count = |path| records.pointer(path).unwrap().as_array().unwrap().len();
    assert_eq!(
        ["/upstreams/0/models/models", "/upstreams/1/models/models", "/model_aliases/0/targets"].map(count),
        [MODELS_PER_PROVIDER_MAX, 1, MODEL_ALIAS_TARGETS_MAX]
    );
    assert_eq!(left(&records), ["model_list[0].model_name"]);
}
