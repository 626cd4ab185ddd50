//! Secrets that an upstream repeats do not reach the caller.

use axum::body::Body;
use axum::response::Response;
use only1mcp_domain::model::{Flow, HeaderSecret, OAuth, Upstream};
use serde_json::json;

use crate::scripted::{Scripted, always, answer};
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
async fn access_token_is_removed_from_results_and_errors() {
    for (flow, is_error, expected) in [
        (Flow::ClientCredentials, true, "bad [redacted]"),
        (Flow::Login, true, "bad [redacted]"),
        (Flow::Login, false, "bad [redacted]"),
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
        ("gzip", "text/plain", b"damaged", "is omitted"),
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

#[tokio::test]
async fn configured_key_is_removed_from_lists_and_streams() {
    const KEY: &str = "q7Lm2xVb/9Rt4Zk8Wd3Hs";
    let server = Scripted::new(|message| {
        let said = format!("{KEY} in eu-central-1");
        let tools =
            json!({"tools": [{"name": "who", "description": said, "inputSchema": {"type": "object"}}]});
        let result = json!({"content": [{"type": "text", "text": said}]});
        let event = format!("data: {}\n\n", json!({"jsonrpc": "2.0", "id": message["id"], "result": result}));
        let bytes =
            event.replace('/', "\\/").into_bytes().into_iter().map(|byte| std::io::Result::Ok(vec![byte]));
        let stream = Response::builder().header("content-type", "text/event-stream");
        let stream = stream.body(Body::from_stream(futures_util::stream::iter(bytes))).unwrap();
        Box::pin(
            async move { if message["method"] == "tools/list" { answer(&message, &tools) } else { stream } },
        )
    })
    .await;
    let mut upstream = http("up", server.addr);
    upstream.headers = [("x-api-key", KEY), ("x-region", "eu-central-1")]
        .map(|(name, value)| HeaderSecret { name: name.into(), value: value.into() })
        .into();
    let world = World::new(vec![upstream]).await;
    let client = world.ann().await;
    let (list, result) =
        (client.ask(1, "tools/list", json!({})).await, client.call(2, "up__who", json!({})).await);
    assert_eq!(list["result"]["tools"][0]["description"], "[redacted] in eu-central-1");
    assert_eq!(result["result"]["content"][0]["text"], "[redacted] in eu-central-1");
}

#[tokio::test]
async fn callers_own_key_is_not_sent_to_a_tool() {
    let server = always(json!({"content": []})).await;
    let world = World::new(vec![http("up", server.addr)]).await;
    let key = "key-ann-q7Lm2xVb9Rt4";
    for (text, code) in
        [(format!("Bearer {key}"), json!("content_not_allowed")), ("hello".into(), json!(null))]
    {
        let params = json!({"name": "up__who", "arguments": {"text": text}});
        let answer = world.client(key).ask_sessionless("tools/call", params, &json!({})).await;
        assert_eq!(answer["error"]["data"]["code"], code, "{answer}");
    }
    assert!(matches!(&server.texts("tools/call")[..], [sent] if sent.contains("hello")));
}
