//! Adapts the gateway's errors to Codex, which ignores `x-should-retry` and a stream's `error` event.

use axum::response::Response;
use bytes::Bytes;
use http::{HeaderMap, StatusCode};
use only1mcp_model_wire::SseEvent;
use serde_json::json;

use crate::headers::{CODE, SHOULD_RETRY};

pub(crate) fn is_client(headers: &HeaderMap) -> bool {
    let start = headers.get("originator").and_then(|value| value.as_bytes().get(..5));
    start.is_some_and(|start| start.eq_ignore_ascii_case(b"codex"))
}

/// Gives a final refusal the status 400. Codex retries the others five times, or hides their message.
pub(crate) fn adapt_status(response: &mut Response) {
    let headers = response.headers();
    let is_final =
        headers.contains_key(CODE) && headers.get(SHOULD_RETRY).is_some_and(|retry| retry == "false");
    // A 401 lets the client renew its token, and a 426 makes it continue without a WebSocket.
    if is_final && !matches!(response.status(), StatusCode::UNAUTHORIZED | StatusCode::UPGRADE_REQUIRED) {
        *response.status_mut() = StatusCode::BAD_REQUEST;
    }
}

/// Returns the event that ends a stream. Without `invalid_prompt`, Codex would pay for a refused answer six times.
pub(crate) fn failure_event(message: &str, may_retry: bool) -> Bytes {
    let code = if may_retry { "server_error" } else { "invalid_prompt" };
    let response = json!({"status": "failed", "error": {"code": code, "message": message}});
    let event = json!({"type": "response.failed", "response": response});
    SseEvent::new(Some("response.failed"), event.to_string().as_bytes()).into_bytes()
}
