//! Tests that each client gets tools and results in a form that its protocol version allows.

use std::sync::Arc;

use serde_json::{Value, json};

use crate::client::Client;
use crate::masks::{mask, text};
use crate::scripted::{Scripted, answer};
use crate::world::{World, http};

fn tools() -> Value {
    let outputs = [json!({"type": "array"}), json!({"anyOf": [{"type": "object"}, {"type": "null"}]})];
    json!([
        {"name": "rows", "inputSchema": {"type": "object"}, "outputSchema": outputs[0]},
        {"name": "either", "inputSchema": {"type": "object"}, "outputSchema": outputs[1]},
        {"name": "any", "inputSchema": {"type": "object", "properties": {"a": true, "b": false}}},
    ])
}

/// The upstream answers a call with its arguments as the result.
async fn world() -> World {
    let upstream = Scripted::new(|message| {
        let result = message["params"].get("arguments").cloned().unwrap_or_else(|| json!({"tools": tools()}));
        Box::pin(async move { answer(&message, &result) })
    })
    .await;
    World::new(vec![http("up", upstream.addr)]).await
}

async fn client_of(world: &World, version: &str) -> Client {
    let mut client = world.client("key-ann");
    client.initialize(version).await;
    client
}

fn without_additions(mut answer: Value) -> Value {
    let mut result = answer["result"].take();
    result.as_object_mut().unwrap().retain(|name, _| !matches!(name.as_str(), "_meta" | "resultType"));
    result
}

async fn call_modern(client: &Client, result: &Value) -> Value {
    let params = json!({"name": "up__rows", "arguments": result});
    without_additions(client.ask_sessionless("tools/call", params, &json!({})).await)
}

#[tokio::test]
async fn schemas_are_adapted_only_for_older_clients() {
    let world = world().await;
    let (client, mut expected) = (world.ann().await, tools());
    for tool in expected.as_array_mut().unwrap() {
        tool["name"] = format!("up__{}", tool["name"].as_str().unwrap()).into();
    }
    assert_eq!(
        client.ask_sessionless("tools/list", json!({}), &json!({})).await["result"]["tools"],
        expected
    );
    expected[0]["outputSchema"] =
        json!({"type": "object", "properties": {"result": {"type": "array"}}, "required": ["result"]});
    expected[1].as_object_mut().unwrap().remove("outputSchema");
    expected[2]["inputSchema"]["properties"] = json!({"a": {}, "b": {"not": {}}});
    assert_eq!(client.ask(1, "tools/list", json!({})).await["result"]["tools"], expected);
    world.shutdown().await;
}

#[tokio::test]
async fn other_values_than_objects_are_wrapped_and_reach_the_model_as_text() {
    let world = world().await;
    let client = world.ann().await;
    for (value, content, wrapped, texts) in [
        (json!([1, 2]), vec![text("two")], Some(json!({"result": [1, 2]})), vec![text("two"), text("[1,2]")]),
        (json!([1, 2]), vec![text("[1, 2]")], Some(json!({"result": [1, 2]})), vec![text("[1, 2]")]),
        (json!("a"), vec![], Some(json!({"result": "a"})), vec![text("a")]),
        (json!(false), vec![], Some(json!({"result": false})), vec![text("false")]),
        (json!({"a": 1}), vec![], Some(json!({"a": 1})), vec![]),
        (Value::Null, vec![], None, vec![text("null")]),
        (Value::Null, vec![text("done")], None, vec![text("done")]),
    ] {
        let sent = json!({"content": content, "structuredContent": value});
        assert_eq!(call_modern(&client, &sent).await, sent);
        let got = without_additions(client.call(1, "up__rows", sent).await);
        assert_eq!((got.get("structuredContent"), &got["content"]), (wrapped.as_ref(), &json!(texts)));
    }
    world.shutdown().await;
}

#[tokio::test]
async fn masks_cover_values_of_every_type_for_every_client() {
    let world = world().await;
    *world.fake.masks.lock() = vec![Arc::new(mask(&["/*/pin"], &[]))];
    let client = world.ann().await;
    for (value, left) in [
        (json!([{"pin": "SECRET", "id": 1}]), json!([{"id": 1}])),
        (json!("pin: SECRET"), json!("[withheld]")),
        (json!(4711), json!("[withheld]")),
    ] {
        let sent = json!({"content": [], "structuredContent": value});
        assert_eq!(call_modern(&client, &sent).await, json!({"content": [], "structuredContent": left}));
        let shown = text(left.as_str().map_or_else(|| left.to_string(), str::to_owned));
        let got = without_additions(client.call(1, "up__rows", sent).await);
        assert_eq!(got, json!({"content": [shown], "structuredContent": {"result": left}}));
    }
    world.shutdown().await;
}

#[tokio::test]
async fn a_client_of_2025_03_26_gets_links_and_structured_content_as_text() {
    let world = world().await;
    let link = json!({"type": "resource_link", "uri": "https://files.example/a", "name": "a"});
    let (client, newer) = (client_of(&world, "2025-03-26").await, client_of(&world, "2025-06-18").await);
    let sent = json!({"content": [link]});
    assert_eq!(newer.call(1, "up__any", sent.clone()).await["result"]["content"], sent["content"]);
    assert_eq!(client.call(1, "up__any", sent).await["result"]["content"], json!([text(&link)]));
    let sent = json!({"content": [], "structuredContent": {"a": 1}});
    assert_eq!(client.call(2, "up__any", sent).await["result"]["content"], json!([text(r#"{"a":1}"#)]));
    let prompt = json!({"name": "up__p", "arguments": {"messages": [{"role": "user", "content": link}]}});
    assert_eq!(client.ask(3, "prompts/get", prompt).await["result"]["messages"][0]["content"], text(&link));
    world.shutdown().await;
}

#[tokio::test]
async fn optional_members_that_clients_reject_are_removed_from_results() {
    let world = world().await;
    let sent =
        json!({"content": [{"type": "text", "text": "a", "annotations": null, "x": null}], "isError": null});
    let got = without_additions(world.ann().await.call(1, "up__any", sent).await);
    assert_eq!(got, json!({"content": [{"type": "text", "text": "a", "x": null}]}));
    world.shutdown().await;
}
