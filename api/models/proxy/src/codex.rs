//! Adapts the gateway's errors to Codex, which ignores `x-should-retry` and a stream's `error` event.

use axum::response::Response;
use bytes::Bytes;
use http::header::{CONTENT_LENGTH, CONTENT_TYPE};
use http::{HeaderMap, HeaderValue, StatusCode};
use only1mcp_domain::decide::Reason;
use only1mcp_model_wire::SseEvent;
use serde_json::json;

use crate::headers::{CODE, EVENT_STREAM, SHOULD_RETRY};

pub(crate) fn is_client(headers: &HeaderMap) -> bool {
    let start = headers.get("originator").and_then(|value| value.as_bytes().get(..5));
    start.is_some_and(|start| start.eq_ignore_ascii_case(b"codex"))
}

/// Gives a final refusal the status 400. Codex retries the others five times, or hides their message.
pub(crate) fn adapt_refusal(response: &mut Response) {
    // Codex compacts its conversation only if this error ends a stream.
    if response.headers().get(CODE).is_some_and(|code| code == Reason::ContextExceeded.code()) {
        *response.status_mut() = StatusCode::OK;
        *response.body_mut() =
            failed("context_length_exceeded", "the input exceeds the tenant's max_context_size").into();
        response.headers_mut().remove(CONTENT_LENGTH);
        response.headers_mut().insert(CONTENT_TYPE, HeaderValue::from_static(EVENT_STREAM));
        return;
    }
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
    failed(if may_retry { "server_error" } else { "invalid_prompt" }, message)
}

fn failed(code: &str, message: &str) -> Bytes {
    let response = json!({"status": "failed", "error": {"code": code, "message": message}});
    let event = json!({"type": "response.failed", "response": response});
    SseEvent::new(Some("response.failed"), event.to_string().as_bytes()).into_bytes()
}

#[cfg(test)]
mod tests {
    use only1mcp_model_wire::Dialect;

    use super::*;
    use crate::refusal::Refusal;

    #[tokio::test]
    async fn exceeded_context_ends_a_stream_with_the_vendors_code() {
        let mut response = Refusal::because(Reason::ContextExceeded, "too long").response(Dialect::OpenAi, 0);
        adapt_refusal(&mut response);
        assert_eq!(response.status(), StatusCode::OK);
        assert_eq!(response.headers()[CONTENT_TYPE], EVENT_STREAM);
        let body = axum::body::to_bytes(response.into_body(), usize::MAX).await.unwrap();
        let event = String::from_utf8_lossy(&body);
        assert!(event.starts_with("event: response.failed"), "{event}");
        assert!(event.contains(r#""code":"context_length_exceeded""#), "{event}");
    }
}
