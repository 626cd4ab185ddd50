//! The headers that pass between caller and provider, and the gateway's own.

use axum::body::Body;
use axum::response::Response;
use bytes::Bytes;
use http::header::{CONTENT_TYPE, USER_AGENT};
use http::{HeaderMap, HeaderName, HeaderValue, Method, Request};
use only1mcp_domain::model::{BetaFlags, ModelEndpoint, ModelPreset, ModelProvider, Upstream};
use only1mcp_inspection::Redactor;
use only1mcp_pipeline::ports::Remainder;
use only1mcp_text::time::rfc3339;

use crate::ports::SentCredential;

pub(crate) const CODE: &str = "x-only1mcp-code";
pub(crate) const MODEL: &str = "x-only1mcp-model";
pub(crate) const OUTPUT_LIMIT: &str = "x-only1mcp-output-limit";
pub(crate) const TOOL_CALL_LIMIT: &str = "x-only1mcp-tool-call-limit";
pub(crate) const RECEIPT: &str = "x-only1mcp-receipt";
pub(crate) const SHOULD_RETRY: &str = "x-should-retry";
pub(crate) const ANTHROPIC_VERSION: &str = "anthropic-version";
const FIRST_VERSION: &str = "2023-06-01";
const ANTHROPIC_BETA: &str = "anthropic-beta";
pub(crate) const JSON: &str = "application/json";
pub(crate) const EVENT_STREAM: &str = "text/event-stream";

/// The vendors' own headers pass in both directions. Others do not: routers choose the model by them, and proxies in
/// front of the gateway put credentials into them.
const VENDOR_PREFIXES: [&str; 6] =
    ["anthropic-", "openai-", "x-claude-", "x-codex-", "x-openai-", "x-stainless-"];
/// A vendor's header with one of these words names an account or carries a credential.
const WITHHELD_WORDS: [&str; 5] = ["account", "authorization", "organization", "project", "workspace"];
/// The fields that `x-codex-exclude*` may remove from an answer. Others could be needed for metering. INVARIANT: P1
const EXCLUDABLE: [&str; 4] =
    ["delta.sequence_number", "reasoning.added.encrypted_content", "tools", "usage.attribution"];
const FROM_CALLER: [&str; 7] =
    ["originator", "session-id", "session_id", "thread-id", "user-agent", "x-app", "x-client-request-id"];
/// All that passes from a shared provider, whose rate limits would show what other tenants do.
const FROM_ANY_PROVIDER: [&str; 10] = [
    "openai-model",
    "openai-processing-ms",
    "openai-version",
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

/// Tells the caller what is left of its scarcest limit.
pub(crate) fn set_remainder(headers: &mut HeaderMap, Remainder { limit, measure, left, end }: &Remainder) {
    set(headers, "x-only1mcp-budget", &limit.to_string());
    set(headers, "x-only1mcp-budget-remaining", &measure.quantity(*left));
    if let Some(at) = rfc3339(end.0) {
        set(headers, "x-only1mcp-budget-reset", &at);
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

fn is_vendors(name: &str) -> bool {
    VENDOR_PREFIXES.iter().any(|prefix| name.starts_with(prefix))
        && !WITHHELD_WORDS.iter().any(|word| name.contains(word))
}

fn is_forwarded(name: &str, value: &HeaderValue) -> bool {
    if name.starts_with("x-codex-exclude") {
        return value
            .to_str()
            .is_ok_and(|fields| fields.split(',').all(|field| EXCLUDABLE.contains(&field.trim())));
    }
    FROM_CALLER.contains(&name) || is_vendors(name)
}

fn is_returned(name: &str, is_shared: bool) -> bool {
    FROM_ANY_PROVIDER.contains(&name)
        || (!is_shared && (is_vendors(name) || name.starts_with("x-ratelimit-")))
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
        of_caller.iter().filter(|(name, value)| is_forwarded(name.as_str(), value)).cloned().collect();
    headers.entry(USER_AGENT).or_insert(HeaderValue::from_static("only1mcp"));
    let settings = provider.model_provider()?;
    replace_beta_flags(&mut headers, settings);
    let is_anthropic = endpoint.is_anthropic() || settings.preset == ModelPreset::Anthropic;
    if settings.preset == ModelPreset::Vertex {
        headers.remove(ANTHROPIC_VERSION);
    } else if is_anthropic && !headers.contains_key(ANTHROPIC_VERSION) {
        set(&mut headers, ANTHROPIC_VERSION, FIRST_VERSION);
    }
    for header in &provider.headers {
        let mut value = HeaderValue::from_str(&header.value).ok()?;
        value.set_sensitive(true);
        headers.insert(HeaderName::from_bytes(header.name.as_bytes()).ok()?, value);
    }
    // Foundry's two APIs take the same key under different names.
    if let Some(key) =
        headers.get("api-key").filter(|_| is_anthropic && settings.preset == ModelPreset::Foundry)
    {
        headers.insert("x-api-key", key.clone());
    }
    set(&mut headers, "content-type", JSON);
    // A compressed answer could be neither metered nor inspected.
    set(&mut headers, "accept-encoding", "identity");
    *request.headers_mut() = headers;
    Some(request)
}

/// Returns the caller's version of Anthropic's API. Vertex AI has its own name for the first one.
pub(crate) fn vertex_version(of_caller: &[(HeaderName, HeaderValue)]) -> &str {
    let sent = of_caller
        .iter()
        .find(|(name, _)| name == ANTHROPIC_VERSION)
        .and_then(|(_, value)| value.to_str().ok());
    sent.filter(|version| *version != FIRST_VERSION).unwrap_or("vertex-2023-10-16")
}

fn replace_beta_flags(headers: &mut HeaderMap, provider: &ModelProvider) {
    if !headers.contains_key(ANTHROPIC_BETA) {
        return;
    }
    let table = BetaFlags::new(provider.preset, &provider.beta_flags);
    if !table.0.is_empty() {
        let flags =
            table.apply(headers.get_all(ANTHROPIC_BETA).iter().filter_map(|value| value.to_str().ok()));
        headers.remove(ANTHROPIC_BETA);
        if !flags.is_empty() {
            set(headers, ANTHROPIC_BETA, &flags);
        }
    }
}

/// Returns all secrets that a request has carried.
pub(crate) fn sent_secrets(provider: &Upstream, credential: Option<SentCredential>) -> Redactor {
    let mut secrets = Redactor::of_upstream(provider);
    if let Some(SentCredential(token)) = credential {
        secrets.extend(&Redactor::of_token(&token));
    }
    secrets
}

/// Returns the headers that pass, with `secrets` redacted.
pub(crate) fn to_caller(provider: &Upstream, secrets: &Redactor, from_provider: &HeaderMap) -> HeaderMap {
    let copy = |(name, value): (&HeaderName, &HeaderValue)| {
        let value = secrets.bytes(Bytes::copy_from_slice(value.as_bytes()));
        Some((name.clone(), HeaderValue::from_maybe_shared(value).ok()?))
    };
    let is_shared = provider.tenant.is_system();
    from_provider.iter().filter(|(name, _)| is_returned(name.as_str(), is_shared)).filter_map(copy).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn no_header_passes_that_selects_an_account_or_a_model_or_hides_usage() {
        let (harmless, usage) =
            (HeaderValue::from_static("tools,usage.attribution"), HeaderValue::from_static("tools,usage"));
        assert!(is_forwarded("x-codex-exclude", &harmless));
        for name in [
            "anthropic-beta",
            "x-openai-internal-codex-responses-lite",
            "x-codex-beta-features",
            "user-agent",
        ] {
            assert!(is_forwarded(name, &usage), "{name}");
        }
        for name in [
            "anthropic-workspace-id",
            "openai-project",
            "x-codex-exclude",
            "idempotency-key",
            "x-litellm-model",
        ] {
            assert!(!is_forwarded(name, &usage), "{name}");
        }
    }

    #[test]
    fn rate_limits_are_returned_only_from_a_tenants_own_provider() {
        for (name, expected) in [
            ("retry-after", [true, true]),
            ("x-ratelimit-remaining-tokens", [true, false]),
            ("anthropic-ratelimit-requests-limit", [true, false]),
            ("openai-organization", [false, false]),
            ("set-cookie", [false, false]),
        ] {
            assert_eq!([false, true].map(|is_shared| is_returned(name, is_shared)), expected, "{name}");
        }
    }
}
