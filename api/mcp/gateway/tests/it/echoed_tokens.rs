//! Access tokens that an upstream repeats in an error do not reach the caller.

use axum::body::Body;
use axum::response::Response;
use only1mcp_domain::model::{Flow, OAuth, Upstream};
use serde_json::json;

use crate::scripted::{Scripted, always};
use crate::world::{World, http};

/// `bad sample-token`, compressed.
const GZIP: &[u8] = b"\x1f\x8b\x08\x00\x00\x00\x00\x00\x02\x03\x4b\x4a\x4c\x51\x28\x4e\xcc\x2d\
    \xc8\x49\xd5\x2d\xc9\xcf\x4e\xcd\x03\x00\xec\xf6\x49\xe5\x10\x00\x00\x00";

async fn call(mut upstream: Upstream, flow: Flow) -> String {
    upstream.handling.oauth = Some(Box::new(OAuth::new(flow)));
    let world = World::new(vec![upstream]).await;
    let client = world.ann().await;
    client.call(1, "up__who", json!({})).await.to_string()
}

#[tokio::test]
async fn access_token_is_removed_from_tool_errors() {
    for (flow, is_error, expected) in [
        (Flow::ClientCredentials, true, "bad [redacted]"),
        (Flow::Login, true, "bad [redacted]"),
        (Flow::Login, false, "bad sample-token"),
    ] {
        let content = json!([{"type": "text", "text": "bad sample-token"}]);
        let server = always(json!({"content": content, "isError": is_error})).await;
        let answer = call(http("up", server.addr), flow).await;
        assert!(answer.contains(expected), "{answer}");
    }
}

#[tokio::test]
async fn access_token_is_removed_from_errors_with_invalid_utf8() {
    let server = Scripted::new(|message| {
        let start = format!(r#"{{"jsonrpc":"2.0","id":{},"error":{{"code":1,"message":""#, message["id"]);
        let body = Body::from([start.as_bytes(), b"bad sample-token \xff\"}}".as_slice()].concat());
        let response = Response::builder().header("content-type", "application/json").body(body).unwrap();
        Box::pin(async move { response })
    })
    .await;
    let answer = call(http("up", server.addr), Flow::ClientCredentials).await;
    assert!(answer.contains("bad [redacted]"), "{answer}");
}

#[tokio::test]
async fn access_token_is_removed_from_encoded_api_errors() {
    for (coding, media, body, expected) in [
        ("gzip", "text/plain", GZIP, "bad [redacted]"),
        ("identity", "text/plain; charset=latin1", b"\xe9 bad sample-token".as_slice(), "bad [redacted]"),
        ("gzip", "image/png", GZIP, "is omitted"),
        ("br", "text/plain", GZIP, "is omitted"),
    ] {
        let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
        let mut upstream = http("up", listener.local_addr().unwrap());
        let app = axum::Router::new().fallback(move || async move {
            let head = Response::builder().status(400).header("content-encoding", coding);
            head.header("content-type", media).body(Body::from(body)).unwrap()
        });
        tokio::spawn(async move { axum::serve(listener, app).await });
        let paths = json!({"/who": {"get": {"operationId": "who", "responses": {}}}});
        upstream.handling.openapi =
            json!({"openapi": "3.0.3", "info": {"title": "sample", "version": "1"}, "paths": paths})
                .to_string();
        let answer = call(upstream, Flow::ClientCredentials).await;
        assert!(answer.contains(expected), "{answer}");
    }
}
