//! Reads and checks HTTP headers as the transport requires.

use http::header::{ACCEPT, AUTHORIZATION, CONTENT_TYPE, HOST, HeaderName};
use http::{HeaderMap, Uri};
use only1mcp_domain::{agent_session, limits, secret};
use only1mcp_inspection::Redactor;

pub(crate) const SESSION: HeaderName = HeaderName::from_static("mcp-session-id");
pub(crate) const VERSION: HeaderName = HeaderName::from_static("mcp-protocol-version");
pub(crate) const LAST_EVENT_ID: HeaderName = HeaderName::from_static("last-event-id");
pub(crate) const PROJECT: HeaderName = HeaderName::from_static("x-only1mcp-project");
pub(crate) const PURPOSE: HeaderName = HeaderName::from_static("x-only1mcp-purpose");
const AGENT_SESSION: HeaderName = HeaderName::from_static("x-only1mcp-session");
/// Those in which Claude Code and Codex send their own session id.
const CLIENT_SESSIONS: [&str; 3] = ["x-claude-code-session-id", "session_id", "session-id"];
const API_KEY: HeaderName = HeaderName::from_static("x-api-key");

/// The header is present more than once, or is not text.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct Ambiguous;

/// Returns the value of a header that must not be repeated.
pub(crate) fn single<'h>(headers: &'h HeaderMap, name: &HeaderName) -> Result<Option<&'h str>, Ambiguous> {
    let mut values = headers.get_all(name).iter();
    match (values.next(), values.next()) {
        (None, _) => Ok(None),
        (Some(value), None) => value.to_str().map(Some).map_err(|_| Ambiguous),
        (Some(_), Some(_)) => Err(Ambiguous),
    }
}

/// Returns the id of the agent session, which is empty without one. `None` if `X-Only1MCP-Session` is invalid. An
/// invalid value in a client's own header is ignored, because its user cannot change it.
pub(crate) fn agent_session_id(headers: &HeaderMap) -> Option<&str> {
    let is_usable =
        |id: &&str| agent_session::is_valid(id) && !credentials(headers).iter().any(|key| id.contains(key));
    if let Some(id) = single(headers, &AGENT_SESSION).ok()?.filter(|id| !id.is_empty()) {
        return Some(id).filter(is_usable);
    }
    let mut ids = CLIENT_SESSIONS.into_iter().filter_map(|name| headers.get(name)?.to_str().ok());
    Some(ids.find(is_usable).unwrap_or_default())
}

/// Returns the API key from `Authorization: Bearer …` or `X-API-Key`.
pub(crate) fn presented_key(headers: &HeaderMap) -> Option<&str> {
    if let Some(value) = single(headers, &AUTHORIZATION).ok()? {
        return secret::bearer(value);
    }
    single(headers, &API_KEY).ok()?.map(str::trim).filter(|key| !key.is_empty())
}

/// Returns every credential of a request, also a key in `X-API-Key` beside the token that takes precedence.
pub(crate) fn credentials(headers: &HeaderMap) -> Vec<&str> {
    let keys = headers.get_all(API_KEY).iter().filter_map(|value| value.to_str().ok()).map(str::trim);
    keys.filter(|key| !key.is_empty()).chain(presented_key(headers)).collect()
}

/// Returns `body` without the request's key or token; `None` if it does not contain that.
pub(crate) fn without_credential(headers: &HeaderMap, body: &[u8]) -> Option<Vec<u8>> {
    Redactor::of_token(presented_key(headers).filter(|key| key.len() <= body.len())?).redact(body)
}

/// Returns the host and port that the client sent the request to, in lower case.
pub(crate) fn authority(headers: &HeaderMap, uri: &Uri) -> Option<String> {
    let named =
        single(headers, &HOST).ok()?.or_else(|| uri.authority().map(|authority| authority.as_str()))?;
    Some(named.to_ascii_lowercase())
}

pub(crate) fn is_json(headers: &HeaderMap) -> bool {
    let Ok(Some(value)) = single(headers, &CONTENT_TYPE) else { return false };
    value.split(';').next().is_some_and(|kind| kind.trim().eq_ignore_ascii_case("application/json"))
}

/// Whether the client accepts all media types in `kinds`. A client without an `Accept` header accepts any.
pub(crate) fn accepts(headers: &HeaderMap, kinds: &[&str]) -> bool {
    let all = headers.get_all(ACCEPT);
    // What MCP tells clients to send.
    if all.iter().any(|value| value == "application/json, text/event-stream")
        && kinds.iter().all(|kind| matches!(*kind, "application/json" | "text/event-stream"))
    {
        return true;
    }
    let values = || all.iter().filter_map(|value| value.to_str().ok());
    if values().next().is_none() {
        return true;
    }
    let ranges = || values().flat_map(|value| value.split(',')).filter_map(|range| range.split(';').next());
    kinds.iter().all(|kind| {
        let main = kind.split('/').next().unwrap_or(kind);
        ranges().map(str::trim).any(|range| {
            let wide = range.strip_suffix("/*").is_some_and(|m| m == "*" || m.eq_ignore_ascii_case(main));
            wide || range.eq_ignore_ascii_case(kind)
        })
    })
}

/// Returns a header's value for audit events, cut to the length that they can hold.
pub(crate) fn audit_text(headers: &HeaderMap, name: &HeaderName) -> String {
    let value = headers.get(name).and_then(|value| value.to_str().ok()).unwrap_or_default();
    // Every character is one byte.
    value.get(..limits::EVENT_TEXT_BYTES_MAX).unwrap_or(value).to_owned()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn headers(pairs: &[(&'static str, &'static str)]) -> HeaderMap {
        let mut map = HeaderMap::new();
        for (name, value) in pairs {
            map.append(*name, value.parse().unwrap());
        }
        map
    }

    #[test]
    fn api_keys_are_read_from_both_headers() {
        assert_eq!(presented_key(&headers(&[("authorization", "bearer  k")])), Some("k"));
        assert_eq!(presented_key(&headers(&[("x-api-key", "k")])), Some("k"));
        for none in [
            &[("authorization", "Basic k")][..],
            &[("authorization", "Bearer ")],
            &[("authorization", "Bearer a"), ("authorization", "Bearer b")],
        ] {
            assert_eq!(presented_key(&headers(none)), None);
        }
    }

    #[test]
    fn accept_header_must_cover_all_kinds() {
        let both = ["application/json", "text/event-stream"];
        let ok = |value| accepts(&headers(&[("accept", value)]), &both);
        assert!(
            ok("application/json, text/event-stream")
                && ok("*/*")
                && ok("application/*;q=0.1,text/event-stream")
        );
        assert!(!ok("application/json") && !ok("text/html"));
        assert!(accepts(&headers(&[]), &both));
    }
}
