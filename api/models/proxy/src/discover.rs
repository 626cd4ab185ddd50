//! Tests a provider without running a model: by requesting its model list, or else by a request that lacks a prompt.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use axum::body::Body;
use bytes::Bytes;
use http::StatusCode;
use only1mcp_domain::limits::{MODEL_TOKENS_MAX, NAME_BYTES_MAX};
use only1mcp_domain::model::{DeclaredModel, ModelEndpoint, ModelPreset, ModelProvider, Upstream};
use only1mcp_domain::secret_reference::HasSecrets as _;
use only1mcp_model_wire::{OfferedModel, blames_account, error_message, parse_model_list};
use only1mcp_outbound::{Outbound, OutboundError};
use only1mcp_services::{GatewayServices, ProbeFailure};
use serde_json::json;
use tokio::time::{Instant, timeout_at};

use crate::credentials::Credentials;
use crate::headers::{provider_request, sent_secrets};
use crate::ports::{ProviderRequest, SendError};

const TIMEOUT: Duration = Duration::from_secs(20);
const LIST_BYTES_MAX: usize = 8 << 20;
/// Also the largest page of Anthropic's list, whose default is 20.
const LISTED_MAX: usize = 1_000;
const CHECK_URL: &str = "check the base URL, which usually ends in /v1";
const CHECK_IDENTITY: &str = "check the provider's credentials, or the cloud identity of the nodes";
const CHECK_TLS: &str = "check the certificates, and the provider's `tls` settings";

struct Test<'a> {
    gateway: &'a dyn GatewayServices,
    upstream: Arc<Upstream>,
    client: Outbound<Body>,
    credentials: Credentials,
    until: Instant,
}

fn failure(error: impl Into<String>, advice: &'static str) -> ProbeFailure {
    ProbeFailure { error: error.into(), advice }
}

/// Returns the models that a provider lists; none if it has no list. The upstream's secrets must be readable.
pub async fn discover(
    gateway: &dyn GatewayServices,
    upstream: &Upstream,
    until: Instant,
) -> Result<Vec<OfferedModel>, ProbeFailure> {
    upstream.ensure_resolved().map_err(|why| {
        failure(format!("lacks a secret ({why})"), "restore the secret or correct its reference")
    })?;
    let client = gateway
        .client(upstream)
        .map_err(|why| failure(format!("has unusable settings ({why})"), CHECK_TLS))?;
    let (credentials, until) = (Credentials::default(), until.min(Instant::now() + TIMEOUT));
    let test = Test { gateway, upstream: Arc::new(upstream.clone()), client, credentials, until };
    let settings = upstream.model_provider().ok_or_else(|| failure("is not a model provider", CHECK_URL))?;
    if !settings.preset.is_cloud() {
        let (status, body) = Box::pin(test.send(ModelEndpoint::Models, "")).await?;
        if status.is_success() {
            let listed = parse_model_list(&body).map(declarable);
            return listed.ok_or_else(|| failure("did not answer with a model list", CHECK_URL));
        }
        if settings.models.is_empty() || !matches!(status.as_u16(), 404 | 405 | 501) {
            return Err(refused(status, &body));
        }
    }
    Box::pin(test.send_without_prompt(settings)).await.map(|()| Vec::new())
}

impl Test<'_> {
    /// A provider checks the credentials and the model before it finds the request invalid. A model may serve only one
    /// of the provider's APIs.
    async fn send_without_prompt(&self, settings: &ModelProvider) -> Result<(), ProbeFailure> {
        let model = settings.models.first().map_or("", DeclaredModel::provider_id);
        let mut endpoints: Vec<ModelEndpoint> =
            settings.served_apis().iter().map(|api| (*api).into()).collect();
        endpoints.sort_by_key(|endpoint| endpoint.is_anthropic() != model.contains("claude"));
        if model.is_empty() && settings.preset == ModelPreset::Vertex {
            endpoints = vec![ModelEndpoint::CountTokens];
        }
        let mut first_failure = None;
        for endpoint in endpoints {
            match self.send(endpoint, model).await? {
                (status, body) if matches!(status.as_u16(), 200 | 400 | 422) && !blames_account(&body) => {
                    return Ok(());
                }
                (StatusCode::NOT_FOUND, body) => first_failure = first_failure.or(Some(body)),
                (status, body) => return Err(refused(status, &body)),
            }
        }
        let advice = "check the URL, the region and the id of the first model";
        Err(ProbeFailure { advice, ..refused(StatusCode::NOT_FOUND, &first_failure.unwrap_or_default()) })
    }

    /// Returns the response without the request's secrets.
    async fn send(&self, endpoint: ModelEndpoint, model: &str) -> Result<(StatusCode, Bytes), ProbeFailure> {
        let mut request = self
            .request(endpoint, model)
            .ok_or_else(|| failure("has an invalid URL or header", CHECK_URL))?;
        let added =
            timeout_at(self.until, self.credentials.add_to(&mut request, self.gateway, &self.upstream, None));
        let credential =
            added.await.unwrap_or_else(|_| Err(SendError::Credentials("none came in time".to_owned())));
        let credential = credential.map_err(|why| failure(why.to_string(), CHECK_IDENTITY))?;
        let timeout = self.until.saturating_duration_since(Instant::now());
        let response =
            self.client.fetch(request.map(|body| Body::from(body.concat())), timeout, LIST_BYTES_MAX).await;
        let response =
            response.map_err(|why| failure(format!("cannot be reached ({why})"), transport_advice(&why)))?;
        let (status, body) = (response.status(), response.into_body());
        Ok((status, sent_secrets(&self.upstream, credential).bytes(body)))
    }

    fn request(&self, endpoint: ModelEndpoint, model: &str) -> Option<ProviderRequest> {
        let mut request = provider_request(&self.upstream, endpoint, model, &[])?;
        if endpoint != ModelEndpoint::Models {
            return Some(request.map(|()| vec![json!({"model": model}).to_string().into()]));
        }
        if self.upstream.has_preset(ModelPreset::Anthropic) && request.uri().query().is_none() {
            *request.uri_mut() = format!("{}?limit={LISTED_MAX}", request.uri()).parse().ok()?;
        }
        Some(request.map(|()| Vec::new()))
    }
}

fn refused(status: StatusCode, body: &[u8]) -> ProbeFailure {
    let message = error_message(body).map(|text| format!(" ({text})")).unwrap_or_default();
    failure(format!("answered HTTP {}{message}", status.as_u16()), status_advice(status))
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
        400 => "check the provider's account, and the id of its first model",
        401 | 403 => "check the provider's API key or identity, and that it may list and use models",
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
