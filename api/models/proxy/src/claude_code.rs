//! Adapts the gateway's refusals to Claude Code, if it gets its credential from a command such as `ctl token`.

use axum::response::Response;
use http::header::{AUTHORIZATION, USER_AGENT};
use http::{HeaderMap, StatusCode};

use crate::headers::CODE;

/// At 403 it would fetch new credentials for minutes, and hide the message. At 400 it repeats the request without each
/// of its features.
pub(crate) fn adapt_refusal(request: &HeaderMap, response: &mut Response) {
    let is_client = request.get(USER_AGENT).is_some_and(|agent| agent.as_bytes().starts_with(b"claude-cli/"));
    let has_helper = request.contains_key(AUTHORIZATION) && request.contains_key("x-api-key");
    if is_client
        && has_helper
        && response.status() == StatusCode::FORBIDDEN
        && response.headers().contains_key(CODE)
    {
        *response.status_mut() = StatusCode::CONFLICT;
    }
}
