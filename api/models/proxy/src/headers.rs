//! The headers that pass between caller and provider, and the gateway's own.

use axum::body::Body;
use axum::response::Response;
use bytes::Bytes;
use http::header::CONTENT_TYPE;
use http::{HeaderMap, HeaderName, HeaderValue, Method, Request};
use only1mcp_domain::model::{ModelEndpoint, ModelPreset, Upstream};
use only1mcp_gateway::SentKey;

pub(crate) const CODE: &str = "x-only1mcp-code";
pub(crate) const MODEL: &str = "x-only1mcp-model";
pub(crate) const OUTPUT_LIMIT: &str = "x-only1mcp-output-limit";
pub(crate) const TOOL_CALL_LIMIT: &str = "x-only1mcp-tool-call-limit";
pub(crate) const RECEIPT: &str = "x-only1mcp-receipt";
pub(crate) const SHOULD_RETRY: &str = "x-should-retry";
pub(crate) const ANTHROPIC_VERSION: &str = "anthropic-version";
pub(crate) const JSON: &str = "application/json";
pub(crate) const EVENT_STREAM: &str = "text/event-stream";

/// Those on the provider's account and its rate limits are left out, because tenants can share a provider.
const FROM_PROVIDER: [&str; 8] = [
    "openai-model",
    "request-id",
    "retry-after",
    "retry-after-ms",
    "x-codex-turn-state",
    "x-reasoning-included",
    "x-request-id",
    SHOULD_RETRY,
];

pub(crate) fn set(headers: &mut HeaderMap, name: &'static str, value: &str) {
    if let Ok(value) = HeaderValue::from_str(value) {
        headers.insert(name, value);
    }
}

pub(crate) fn json(body: Bytes) -> Response {
    let mut response = Response::new(Body::from(body));
    set(response.headers_mut(), "content-type", JSON);
    response
}

pub(crate) fn has_type(headers: &HeaderMap, expected: &str) -> bool {
    let named = headers.get(CONTENT_TYPE).and_then(|value| value.to_str().ok()?.split(';').next());
    named.is_some_and(|named| named.trim().eq_ignore_ascii_case(expected))
}

/// Whether a caller's header passes. None of these selects the account that is billed.
fn is_forwarded(name: &str) -> bool {
    match name.strip_prefix("anthropic-") {
        Some(rest) => !rest.starts_with("organization") && !rest.starts_with("workspace"),
        None => matches!(name, "openai-beta" | "x-codex-turn-state"),
    }
}

/// Returns a request with the provider's URL and headers, which replace the caller's. `None` if they are not valid.
pub(crate) fn provider_request(
    provider: &Upstream,
    endpoint: ModelEndpoint,
    model: &str,
    of_caller: &[(HeaderName, HeaderValue)],
) -> Option<Request<()>> {
    let method = if endpoint == ModelEndpoint::Models { Method::GET } else { Method::POST };
    let mut request =
        Request::builder().method(method).uri(provider.model_url(endpoint, model)?).body(()).ok()?;
    let mut headers: HeaderMap =
        of_caller.iter().filter(|(name, _)| is_forwarded(name.as_str())).cloned().collect();
    set(&mut headers, "user-agent", "only1mcp");
    let is_anthropic = matches!(endpoint, ModelEndpoint::Messages | ModelEndpoint::CountTokens)
        || provider.model_provider()?.preset == ModelPreset::Anthropic;
    if is_anthropic && !headers.contains_key(ANTHROPIC_VERSION) {
        set(&mut headers, ANTHROPIC_VERSION, "2023-06-01");
    }
    for header in &provider.headers {
        let mut value = HeaderValue::from_str(&header.value).ok()?;
        value.set_sensitive(true);
        headers.insert(HeaderName::from_bytes(header.name.as_bytes()).ok()?, value);
    }
    set(&mut headers, "content-type", JSON);
    // A compressed answer could be neither metered nor inspected.
    set(&mut headers, "accept-encoding", "identity");
    *request.headers_mut() = headers;
    Some(request)
}

/// Returns the headers that pass, with the provider's secrets redacted.
pub(crate) fn to_caller(provider: &Upstream, from_provider: &HeaderMap) -> HeaderMap {
    let key = std::cell::LazyCell::new(|| SentKey::of_failure(provider));
    let copy = |name: &'static str| {
        let value = Bytes::copy_from_slice(from_provider.get(name)?.as_bytes());
        Some((HeaderName::from_static(name), HeaderValue::from_maybe_shared(key.redact_body(value)).ok()?))
    };
    FROM_PROVIDER.into_iter().filter_map(copy).collect()
}
