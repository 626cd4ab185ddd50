//! The demo model's endpoints under `/v1`.

use axum::body::Bytes;
use axum::extract::DefaultBodyLimit;
use axum::http::StatusCode;
use axum::http::header::CONTENT_TYPE;
use axum::response::{IntoResponse as _, Response};
use axum::routing::{get, post};
use axum::{Json, Router};
use only1mcp_model_wire::{ApiError, Endpoint, ErrorKind, ModelRequest, SseEvent};
use serde_json::{Value, json};

use super::formats::{self, Output};
use super::reply::{MODEL_CONTEXT_TOKENS, MODEL_ID, MODEL_OUTPUT_TOKENS, Reply};

/// The gateway's limit, and room for what it adds.
const BODY_BYTES_MAX: usize = 33 << 20;

pub fn router() -> Router {
    let mut router = Router::new().route("/v1/models", get(list));
    for endpoint in Endpoint::ALL {
        let handler = move |body: Bytes| std::future::ready(answer(endpoint, body));
        router = router.route(&format!("/v1{}", endpoint.path()), post(handler));
    }
    router.layer(DefaultBodyLimit::max(BODY_BYTES_MAX))
}

/// One list with the fields of both APIs.
async fn list() -> Json<Value> {
    let model = json!({
        "id": MODEL_ID, "object": "model", "created": 0, "owned_by": "only1mcp",
        "type": "model", "display_name": "Demo (not a language model)", "created_at": "1970-01-01T00:00:00Z",
        "max_input_tokens": MODEL_CONTEXT_TOKENS, "max_tokens": MODEL_OUTPUT_TOKENS,
    });
    Json(json!({"object": "list", "data": [model], "has_more": false}))
}

pub(super) fn answer(endpoint: Endpoint, body: Bytes) -> Response {
    let refuse = |kind: ErrorKind, code: &str, message: &str| {
        let status = StatusCode::from_u16(kind.status()).unwrap_or(StatusCode::BAD_REQUEST);
        let body = ApiError { kind, code, message, recovery: None }.body(endpoint.dialect());
        (status, [(CONTENT_TYPE, "application/json")], body).into_response()
    };
    let (json, request) = match (serde_json::from_slice::<Value>(&body), ModelRequest::parse(endpoint, body))
    {
        (Ok(json), Ok(request)) => (json, request),
        (_, Err(error)) => return refuse(ErrorKind::InvalidRequest, error.code(), &error.to_string()),
        (Err(error), _) => return refuse(ErrorKind::InvalidRequest, "invalid_json", &error.to_string()),
    };
    if request.model != MODEL_ID {
        return refuse(ErrorKind::NotFound, "model_not_found", &format!("The only model is {MODEL_ID}."));
    }
    let reply = Reply::to(&json, request.output_limit);
    let output = match endpoint {
        Endpoint::CountTokens | Endpoint::InputTokens => {
            Output::Whole(json!({"input_tokens": reply.input_tokens}))
        }
        _ if reply.input_tokens > MODEL_CONTEXT_TOKENS => {
            let message = format!("The demo model reads at most {MODEL_CONTEXT_TOKENS} words.");
            return refuse(ErrorKind::InvalidRequest, "context_length_exceeded", &message);
        }
        Endpoint::Chat => formats::chat(&request, &reply),
        Endpoint::Responses => formats::responses(&request, &reply),
        Endpoint::Messages => formats::messages(&request, &reply),
        Endpoint::Embeddings => formats::embeddings(&json, &reply),
    };
    match output {
        Output::Whole(body) => Json(body).into_response(),
        Output::Events(events) => {
            let events = events.iter().map(|event| {
                SseEvent::new(event.get("type").and_then(Value::as_str), event.to_string().as_bytes())
            });
            let done = (endpoint == Endpoint::Chat).then(|| SseEvent::new(None, b"[DONE]"));
            let body: Vec<Bytes> = events.chain(done).map(SseEvent::into_bytes).collect();
            ([(CONTENT_TYPE, "text/event-stream")], body.concat()).into_response()
        }
    }
}
