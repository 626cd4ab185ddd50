//! Tests that a client which is kept on a session still reaches other upstreams with the version that it asked for.

use axum::body::Bytes;
use only1mcp_domain::model::Upstream;
use serde_json::{Value, json};

use crate::homes::three;
use crate::scripted::{json_body, status, text_result};
use crate::tools::tool;
use crate::world::http;

/// Starts a server of both eras. Its tool returns the `_meta` of the call.
async fn server_of_both_eras(id: &str) -> Upstream {
    let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
    let upstream = http(id, listener.local_addr().unwrap());
    let app = axum::Router::new().fallback(async |body: Bytes| {
        let message: Value = serde_json::from_slice(&body).unwrap_or_default();
        let (capabilities, info) = (json!({"tools": {}}), json!({"name": "both", "version": "1"}));
        let result = match message["method"].as_str() {
            None => return status(405),
            _ if message["id"].is_null() => return status(202),
            Some("server/discover") => {
                json!({"supportedVersions": ["2026-07-28"], "capabilities": capabilities})
            }
            Some("initialize") => {
                json!({"protocolVersion": "2025-11-25", "capabilities": capabilities, "serverInfo": info})
            }
            Some("tools/list") => json!({"tools": [tool("t")]}),
            Some(_) => text_result(&message["params"]["_meta"].to_string()),
        };
        json_body(json!({"jsonrpc": "2.0", "id": message["id"], "result": result}).to_string())
    });
    tokio::spawn(async move { axum::serve(listener, app).await });
    upstream
}

#[tokio::test]
async fn client_that_falls_back_on_another_node_keeps_its_version_towards_upstreams() {
    let mut stateful = server_of_both_eras("stateful").await;
    stateful.handling.stateful = true;
    let (first, second, _third, _) = three(vec![server_of_both_eras("up").await, stateful]).await;
    let params = json!({"_meta": {"io.modelcontextprotocol/clientInfo": {"name": "test", "version": "1"}}});
    let refused = first.client("key-ann").post_sessionless("server/discover", params, &json!({})).await;
    assert_eq!(refused.status, 400);

    let mut sent = Vec::new();
    for (key, tool) in [("key-ann", "up__t"), ("key-ann", "stateful__t"), ("key-bob", "up__t")] {
        let mut client = second.client(key);
        client.initialize("2025-11-25").await;
        sent.push(client.call(1, tool, json!({})).await["result"]["content"][0]["text"].to_string());
    }
    assert_eq!(sent.iter().map(|meta| meta.contains("2026-07-28")).collect::<Vec<_>>(), [true, false, false]);
    assert!(sent[0].contains("elicitation") && !sent[0].contains("prefersSessionless"), "{sent:?}");
}
