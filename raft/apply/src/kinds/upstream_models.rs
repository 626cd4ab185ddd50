//! Validation and event descriptions of model providers.

use only1mcp_domain::limits;
use only1mcp_domain::model::{
    DeclaredModel, Handling, ModelApi, ModelPreset, ModelProvider, SessionMode, Transport, Upstream,
};
use only1mcp_domain::price::ServiceMode;

use crate::json::Object;
use crate::kinds::upstream_clouds;
use crate::validate::{Check, distinct, ensure, filled, invalid, list, list_of, text};

/// A client that does not know `models` drops the field when it rewrites a provider. As an MCP server, the provider would
/// be open to everybody with `ToolAll`.
pub(super) fn check_same_protocol(old: Option<&Upstream>, new: &Upstream) -> Check {
    let problem = match (old.map(Upstream::is_model_provider), new.is_model_provider()) {
        (Some(true), false) => {
            "is missing, but this upstream is a model provider: send it with a client of version 0.32 or later, or \
             delete the upstream first"
        }
        (Some(false), true) => {
            "is set, but this upstream is an MCP server: use another id, or delete the upstream first"
        }
        _ => return Ok(()),
    };
    Err(invalid("models", problem))
}

pub(super) fn check(upstream: &Upstream, level: u32) -> Check {
    let Some(provider) = upstream.model_provider() else { return Ok(()) };
    let Transport::Http { url } = &upstream.transport else {
        return Err(invalid("transport", "must be a URL for a model provider"));
    };
    ensure(!url.is_empty(), "transport.url", "is empty: this preset needs the provider's base URL")?;
    ensure(!url.contains('?'), "transport.url", "has a query: give the provider's base URL")?;
    check_no_mcp_settings(upstream, level)?;
    upstream_clouds::check(upstream, provider, url)?;
    distinct("models.apis", &provider.apis)?;
    ensure(
        provider.preset != ModelPreset::Azure || !provider.apis.contains(&ModelApi::Messages),
        "models.apis",
        "has messages, which Azure OpenAI does not serve: use the preset anthropic",
    )?;
    list_of("models.models", provider.models.len(), limits::MODELS_PER_PROVIDER_MAX)?;
    provider.models.iter().try_for_each(check_model)?;
    distinct("models.models", &provider.models.iter().map(|model| &model.name).collect::<Vec<_>>())?;
    check_request_settings(provider)?;
    if provider.api_version.is_empty() { Ok(()) } else { check_dated_api(provider, url) }
}

fn check_request_settings(provider: &ModelProvider) -> Check {
    let tier = &provider.default_service_tier;
    let is_tier = ServiceMode::new(Some(tier), None, None).tier == *tier;
    ensure(is_tier, "models.default_service_tier", "must be a tier as responses name it, such as priority")?;
    let max = limits::MODEL_TOKENS_MAX;
    ensure(
        provider.default_output_tokens <= max,
        "models.default_output_tokens",
        &format!("is more than {max}"),
    )?;
    let ms_max = limits::CALL_TIMEOUT_MS_MAX;
    ensure(
        provider.first_byte_timeout_ms <= ms_max,
        "models.first_byte_timeout_ms",
        &format!("is more than {ms_max}"),
    )?;
    list("models.refused_fields", provider.refused_fields.len())?;
    provider
        .refused_fields
        .iter()
        .try_for_each(|name| filled("models.refused_fields", name, limits::NAME_BYTES_MAX))
}

fn check_no_mcp_settings(upstream: &Upstream, level: u32) -> Check {
    // Lists every field, so that adding one forces a decision here.
    let Handling {
        stateful,
        warm,
        oauth,
        openapi,
        forward_headers,
        identity_header,
        replicas,
        sandbox,
        silence_timeout_ms: _,
        tls: _,
        models: _,
        resolved_fields: _,
    } = &upstream.handling;
    ensure(
        replicas.is_empty(),
        "replicas",
        "does not apply to a model provider: use an alias with fallbacks",
    )?;
    [
        ("session_mode", upstream.session_mode != SessionMode::PerSession),
        ("stateful", *stateful),
        ("warm", *warm),
        ("oauth", oauth.is_some() && level < limits::RELEASE_36),
        ("openapi", !openapi.is_empty()),
        ("forward_headers", !forward_headers.is_empty()),
        ("identity_header", !identity_header.is_empty()),
        ("sandbox", sandbox.is_some()),
    ]
    .into_iter()
    .try_for_each(|(field, is_set)| ensure(!is_set, field, "does not apply to a model provider: remove it"))
}

fn check_model(model: &DeclaredModel) -> Check {
    text("models.models.name", &model.name, limits::NAME_BYTES_MAX)?;
    ensure(
        DeclaredModel::is_valid_name(&model.name),
        "models.models.name",
        "must start with a letter or digit, but not with 'tool.', and contain only letters, digits, '.', '_' and \
         '-': put the provider's own spelling in id",
    )?;
    text("models.models.id", &model.id, limits::NAME_BYTES_MAX)?;
    text("models.models.price_provider", &model.price_provider, limits::NAME_BYTES_MAX)?;
    text("models.models.price_model", &model.price_model, limits::NAME_BYTES_MAX)?;
    let max = limits::MODEL_TOKENS_MAX;
    let problem = format!("is more than {max}");
    ensure(model.context_tokens_max <= max, "models.models.context_tokens_max", &problem)?;
    ensure(model.output_tokens_max <= max, "models.models.output_tokens_max", &problem)
}

/// The version and the deployments become parts of URLs.
fn check_dated_api(provider: &ModelProvider, url: &str) -> Check {
    let field = "models.api_version";
    ensure(provider.preset == ModelPreset::Azure, field, "applies only to the preset azure")?;
    ensure(
        DeclaredModel::is_valid_name(&provider.api_version),
        field,
        "is not a version such as 2024-10-21",
    )?;
    ensure(!url.trim_end_matches('/').ends_with("/v1"), field, "does not apply to a URL that ends in /v1")?;
    let are_plain = provider.models.iter().all(|model| DeclaredModel::is_valid_name(model.provider_id()));
    ensure(are_plain, "models.models.id", "is not the name of a deployment")
}

pub(super) fn describe(provider: &ModelProvider) -> Object {
    let models = provider.models.iter().fold(Object::new(), |all, model| {
        let described = Object::new()
            .optional("id", if_set(&model.id))
            .optional("price_provider", if_set(&model.price_provider))
            .optional("price_model", if_set(&model.price_model))
            .optional_number("context_tokens_max", if_set(&model.context_tokens_max).copied())
            .optional_number("output_tokens_max", if_set(&model.output_tokens_max).copied());
        all.object(&model.name, described)
    });
    Object::new()
        .text("preset", provider.preset.name())
        .some_texts("apis", provider.apis.iter().map(|api| api.name()))
        .optional("api_version", if_set(&provider.api_version))
        .optional("default_service_tier", if_set(&provider.default_service_tier))
        .optional_number("default_output_tokens", if_set(&provider.default_output_tokens).copied())
        .some_texts("refused_fields", &provider.refused_fields)
        .set_flag("node_identity", provider.node_identity)
        .optional("region", if_set(&provider.region))
        .optional("role_arn", if_set(&provider.role_arn))
        .optional("external_id", if_set(&provider.external_id))
        .some_texts("beta_flags", provider.beta_flags.iter().map(|(flag, to)| format!("{flag}={to}")))
        .optional_number("first_byte_timeout_ms", if_set(&provider.first_byte_timeout_ms).copied())
        // A long list becomes a digest by itself, so that the event still shows the URL.
        .raw("models", &models.bounded())
}

fn if_set<T: Default + PartialEq>(value: &T) -> Option<&T> {
    (*value != T::default()).then_some(value)
}
