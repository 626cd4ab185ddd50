//! The stored form of a model provider.

use only1mcp_domain::model::{DeclaredModel, Handling, ModelApi, ModelPreset, ModelProvider, Upstream};
use only1mcp_proto::model;

use crate::flow::assert_stored;
use crate::random::Gen;

#[test]
fn model_provider_keeps_its_bytes() {
    let mut g = Gen::full().separate(1_760);
    let declared = DeclaredModel {
        name: g.text(),
        id: g.text(),
        price_provider: g.text(),
        price_model: g.text(),
        context_tokens_max: g.number(),
        output_tokens_max: g.number(),
        declared_at_ms: 0,
    };
    let (apis, models) = (ModelApi::ALL.into(), vec![declared]);
    let provider = ModelProvider {
        preset: ModelPreset::LlamaCpp,
        apis,
        api_version: g.text(),
        models,
        ..ModelProvider::default()
    };
    let handling = Handling { models: Some(Box::new(provider)), ..Handling::default() };
    assert_stored("upstream_models", Upstream { handling, ..g.upstream() });
}

#[test]
fn cloud_provider_keeps_its_bytes() {
    let mut g = Gen::full().separate(1_761);
    let provider = ModelProvider {
        preset: ModelPreset::Bedrock,
        models: vec![DeclaredModel {
            name: g.text(),
            declared_at_ms: g.number(),
            ..DeclaredModel::default()
        }],
        node_identity: true,
        region: g.text(),
        role_arn: g.text(),
        external_id: g.text(),
        beta_flags: [(g.text(), g.text())].into(),
        first_byte_timeout_ms: g.number(),
        ..ModelProvider::default()
    };
    let handling = Handling { models: Some(Box::new(provider)), ..Handling::default() };
    assert_stored("upstream_cloud_models", Upstream { handling, ..g.upstream() });
}

#[test]
fn presets_keep_their_names() {
    let read = |preset: &str| {
        ModelProvider::try_from(model::ModelProvider { preset: preset.into(), ..Default::default() })
    };
    let names = [
        "openai",
        "anthropic",
        "azure",
        "foundry",
        "bedrock",
        "bedrock-mantle",
        "vertex",
        "vllm",
        "ollama",
        "llama.cpp",
        "compatible",
    ];
    assert_eq!(names.map(|name| read(name).unwrap().preset), ModelPreset::ALL);
    assert_eq!(read("").unwrap().preset, ModelPreset::Compatible);
    assert!(read("other").unwrap_err().to_string().contains(&names.join(", ")));
}
