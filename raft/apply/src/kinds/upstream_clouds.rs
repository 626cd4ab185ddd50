//! Validation of what model providers in the clouds need: identities, regions and beta flags.

use only1mcp_domain::limits;
use only1mcp_domain::model::{ANY_FLAG, DeclaredModel, ModelPreset, ModelProvider, Upstream};

use crate::validate::{Check, ensure, list, safe_url, text};

pub(super) fn check(upstream: &Upstream, provider: &ModelProvider, url: &str) -> Check {
    check_identity(upstream, provider, url)?;
    check_aws(provider)?;
    if provider.preset == ModelPreset::Vertex {
        check_vertex(provider, url)?;
    }
    list("models.beta_flags", provider.beta_flags.len())?;
    let is_flag = |flag: &String| flag == ANY_FLAG || DeclaredModel::is_valid_name(flag);
    let are_flags =
        provider.beta_flags.iter().all(|(flag, to)| is_flag(flag) && (to.is_empty() || is_flag(to)));
    ensure(are_flags, "models.beta_flags", "has an entry that is not a flag such as effort-2025-11-24, or *")
}

fn check_identity(upstream: &Upstream, provider: &ModelProvider, url: &str) -> Check {
    const FIELD: &str = "models.node_identity";
    ensure(
        !upstream.is_personal(),
        "oauth.flow",
        "must be client_credentials or service_account for a model provider",
    )?;
    if !provider.node_identity {
        return Ok(());
    }
    let is_cloud = provider.preset.aws_service().or(provider.preset.token_scope()).is_some();
    ensure(is_cloud, FIELD, "needs the preset azure, foundry, bedrock, bedrock-mantle or vertex")?;
    let has_key = upstream.headers.iter().any(|header| {
        ["authorization", "api-key", "x-api-key"].iter().any(|name| header.name.eq_ignore_ascii_case(name))
    });
    ensure(
        !has_key && upstream.handling.oauth.is_none(),
        FIELD,
        "does not go with a key or oauth: remove one",
    )?;
    safe_url("transport.url", url)
}

fn check_aws(provider: &ModelProvider) -> Check {
    let ModelProvider { preset, node_identity, region, role_arn, external_id, .. } = provider;
    let is_aws = preset.aws_service().is_some();
    if !region.is_empty() || (is_aws && *node_identity) {
        ensure(is_aws, "models.region", "applies only to the presets bedrock and bedrock-mantle")?;
        ensure(DeclaredModel::is_valid_name(region), "models.region", "is not a region such as us-east-1")?;
    }
    text("models.role_arn", role_arn, limits::URL_BYTES_MAX)?;
    text("models.external_id", external_id, limits::URL_BYTES_MAX)?;
    if role_arn.is_empty() {
        return ensure(external_id.is_empty(), "models.external_id", "needs role_arn");
    }
    ensure(is_aws && *node_identity, "models.role_arn", "needs a preset for Bedrock, and node_identity")?;
    let is_role = role_arn.starts_with("arn:") && role_arn.contains(":role/");
    ensure(is_role, "models.role_arn", "is not a role such as arn:aws:iam::ACCOUNT:role/NAME")
}

/// Model ids become parts of URLs.
fn check_vertex(provider: &ModelProvider, url: &str) -> Check {
    let segments: Vec<&str> = url.trim_end_matches('/').split('/').collect();
    let is_location = matches!(segments.as_slice(), [.., "projects", _, "locations", _]);
    ensure(is_location, "transport.url", "does not end in /v1/projects/PROJECT/locations/REGION")?;
    let is_plain =
        |model: &DeclaredModel| model.provider_id().split(['@', '/']).all(DeclaredModel::is_valid_name);
    ensure(
        provider.models.iter().all(is_plain),
        "models.models.id",
        "is not an id such as claude-sonnet-4-5@20250929",
    )
}
