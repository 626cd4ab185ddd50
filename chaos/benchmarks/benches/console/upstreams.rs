//! Answers for all upstreams of the company, each with the 20 tools that its history has called.

use std::net::TcpListener;
use std::sync::LazyLock;

use axum::http::{Method, StatusCode};
use axum::response::{IntoResponse as _, Response};
use axum::{Json, Router};
use bytes::Bytes;
use serde_json::{Map, Value, json};

const VERBS: [&str; 5] = ["get", "list", "search", "create", "update"];
const NOUNS: [&str; 4] = ["item", "document", "comment", "report"];
const PARAMETERS: usize = 6;

static TOOLS: LazyLock<Value> = LazyLock::new(|| {
    let parameter =
        json!({"type": "string", "description": "A parameter, described in a sentence of the usual length."});
    let properties: Map<String, Value> =
        (0..PARAMETERS).map(|number| (format!("parameter_{number}"), parameter.clone())).collect();
    let tool = |verb: &str, noun: &str| {
        json!({
            "name": format!("{verb}_{noun}"),
            "description": format!("Lets the caller {verb} one {noun} of the product, and returns it as JSON."),
            "inputSchema": {"type": "object", "properties": properties},
        })
    };
    let tools: Vec<Value> = VERBS.into_iter().flat_map(|verb| NOUNS.map(|noun| tool(verb, noun))).collect();
    json!({"tools": tools})
});

/// Serves until the returned runtime is dropped.
pub fn serve(listener: TcpListener) -> tokio::runtime::Runtime {
    let runtime = tokio::runtime::Runtime::new().unwrap();
    listener.set_nonblocking(true).unwrap();
    runtime.spawn(async move {
        let listener = tokio::net::TcpListener::from_std(listener).unwrap();
        axum::serve(listener, Router::new().fallback(answer)).await.unwrap();
    });
    runtime
}

async fn answer(method: Method, body: Bytes) -> Response {
    if method != Method::POST {
        return StatusCode::METHOD_NOT_ALLOWED.into_response();
    }
    let request: Value = serde_json::from_slice(&body).unwrap_or_default();
    let Some(id) = request.get("id") else { return StatusCode::ACCEPTED.into_response() };
    let result = match request["method"].as_str() {
        Some("initialize") => json!({
            "protocolVersion": "2025-11-25",
            "capabilities": {"tools": {}},
            "serverInfo": {"name": "company", "version": "1"},
        }),
        Some("tools/list") => TOOLS.clone(),
        _ => json!({}),
    };
    Json(json!({"jsonrpc": "2.0", "id": id, "result": result})).into_response()
}
