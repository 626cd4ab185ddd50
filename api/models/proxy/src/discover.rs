//! Tests a provider by requesting its model list, which costs nothing.

use std::collections::BTreeSet;
use std::time::Duration;

use http::StatusCode;
use http_body_util::Full;
use only1mcp_domain::limits::{MODEL_TOKENS_MAX, NAME_BYTES_MAX};
use only1mcp_domain::model::{ModelEndpoint, ModelPreset, Upstream};
use only1mcp_domain::secret_reference::HasSecrets as _;
use only1mcp_gateway::{GatewayHandle, KeyFinder, ProbeFailure, SentKey};
use only1mcp_model_wire::{OfferedModel, error_message, parse_model_list};
use only1mcp_outbound::{Outbound, OutboundError};
use tokio::time::Instant;

use crate::headers::provider_request;

const TIMEOUT: Duration = Duration::from_secs(20);
const LIST_BYTES_MAX: usize = 8 << 20;
/// Also the largest page of Anthropic's list, whose default is 20.
const LISTED_MAX: usize = 1_000;
const CHECK_URL: &str = "check the base URL, which usually ends in /v1";
const CHECK_TLS: &str = "check the certificates, and the provider's `tls` settings";

/// Returns the models that a provider lists. The upstream's secrets must be readable.
pub async fn discover(
    gateway: &GatewayHandle,
    upstream: &Upstream,
    until: Instant,
) -> Result<Vec<OfferedModel>, ProbeFailure> {
    let failure = |error: String, advice: &'static str| ProbeFailure { error, advice };
    upstream.ensure_resolved().map_err(|why| {
        failure(format!("lacks a secret ({why})"), "restore the secret or correct its reference")
    })?;
    let client: Outbound = gateway
        .client(upstream)
        .map_err(|why| failure(format!("has unusable settings ({why})"), CHECK_TLS))?;
    let request = list_request(upstream)
        .ok_or_else(|| failure("has an invalid URL or header".to_owned(), CHECK_URL))?;
    let timeout = until.saturating_duration_since(Instant::now()).min(TIMEOUT);
    let response = Box::pin(client.fetch(request.map(|()| Full::default()), timeout, LIST_BYTES_MAX)).await;
    let response =
        response.map_err(|why| failure(format!("cannot be reached ({why})"), transport_advice(&why)))?;
    let (status, body) = (response.status(), response.into_body());
    if !status.is_success() {
        let message = error_message(&SentKey::of_failure(upstream).redact_body(body));
        let message = message.map(|text| format!(" ({text})")).unwrap_or_default();
        return Err(failure(format!("answered HTTP {}{message}", status.as_u16()), status_advice(status)));
    }
    parse_model_list(&KeyFinder::new(&upstream.headers).redact(body))
        .map(declarable)
        .ok_or_else(|| failure("did not answer with a model list".to_owned(), CHECK_URL))
}

fn list_request(upstream: &Upstream) -> Option<http::Request<()>> {
    let mut request = provider_request(upstream, ModelEndpoint::Models, "", &[])?;
    if upstream.model_provider()?.preset == ModelPreset::Anthropic && request.uri().query().is_none() {
        *request.uri_mut() = format!("{}?limit={LISTED_MAX}", request.uri()).parse().ok()?;
    }
    Some(request)
}

/// Drops duplicates, and the ids and limits that a record cannot hold.
fn declarable(mut models: Vec<OfferedModel>) -> Vec<OfferedModel> {
    let mut seen = BTreeSet::new();
    models.retain(|OfferedModel { id, .. }| {
        let is_valid =
            (1..=NAME_BYTES_MAX).contains(&id.len()) && id.bytes().all(|byte| byte.is_ascii_graphic());
        is_valid && seen.len() < LISTED_MAX && seen.insert(id.clone())
    });
    for model in &mut models {
        model.context_tokens = model.context_tokens.filter(|tokens| *tokens <= MODEL_TOKENS_MAX);
        model.output_tokens = model.output_tokens.filter(|tokens| *tokens <= MODEL_TOKENS_MAX);
    }
    models
}

fn transport_advice(error: &OutboundError) -> &'static str {
    if error.is_proxy() {
        "check the nodes' proxy and its rules, or exempt this host in outbound.proxy.no_proxy"
    } else if error.is_tls() {
        CHECK_TLS
    } else {
        "check that the server is running, and that the nodes can reach it at this address"
    }
}

fn status_advice(status: StatusCode) -> &'static str {
    match status.as_u16() {
        401 | 403 => "check the provider's API key, and that it may list models",
        429 | 500..=599 => "the provider is busy, starting or failing: try again later",
        _ => CHECK_URL,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn model(id: String) -> OfferedModel {
        OfferedModel { id, context_tokens: Some(MODEL_TOKENS_MAX), output_tokens: Some(MODEL_TOKENS_MAX + 1) }
    }

    #[test]
    fn list_is_bounded_and_holds_only_declarable_models() {
        let longest = "x".repeat(NAME_BYTES_MAX);
        let ids = ["a:1", "a:1", "", "a\nb", &longest, &format!("{longest}x")].map(str::to_owned);
        let kept = declarable(ids.map(model).into());
        assert_eq!(kept.iter().map(|one| one.id.as_str()).collect::<Vec<_>>(), ["a:1", &longest]);
        assert_eq!((kept[0].context_tokens, kept[0].output_tokens), (Some(MODEL_TOKENS_MAX), None));
        assert_eq!(declarable((0..=LISTED_MAX).map(|n| model(n.to_string())).collect()).len(), LISTED_MAX);
    }
}
