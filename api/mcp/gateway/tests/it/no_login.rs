//! Tests that the error of a header helper reaches the agent, until the agent should run its helper again.

use std::sync::atomic::Ordering::SeqCst;

use serde_json::json;

use crate::client::request;
use crate::world::World;

const ERROR: &str = "run `only1 login`";

#[tokio::test]
async fn placeholder_gets_its_error_for_ten_seconds() {
    let world = World::new(Vec::new()).await;
    let mut client = world.client(&format!("no-login-{}", world.fake.now_ms.load(SeqCst)));
    client.set("x-only1mcp-login-error", ERROR);
    world.fake.now_ms.fetch_add(9_999, SeqCst);
    let greeting = client.ask(0, "initialize", json!({"protocolVersion": "2025-11-25"})).await;
    assert!(greeting["result"]["instructions"].as_str().unwrap().ends_with(ERROR));
    let refusal = client.call(7, "any", json!({})).await;
    assert_eq!((&refusal["id"], &refusal["error"]["message"]), (&json!(7), &json!(ERROR)));
    assert_eq!(client.get().await.status, 405);
    world.fake.now_ms.fetch_add(1, SeqCst);
    assert_eq!(client.post(&request(8, "tools/list", json!({}))).await.status, 401);
}
