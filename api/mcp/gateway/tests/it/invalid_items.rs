//! Tests of lists in which some items violate the protocol.

use serde_json::{Value, json};

use crate::sessioned::Sessioned;
use crate::world::{World, http};

#[tokio::test]
async fn invalid_items_are_repaired_or_else_left_out_and_reported() {
    let schema = json!({"type": "object"});
    let good = json!({"name": "good", "inputSchema": schema, "description": null, "x": {"y": [1.50, null]}});
    let tools = json!([7, {"name": "none"}, good, {"inputSchema": schema}, {"name": "null", "inputSchema": null},
        {"name": "number", "description": 7, "inputSchema": schema}, {"name": "last", "inputSchema": schema}]);
    let prompts = json!([{"name": "p"}, {"name": "q", "arguments": {}}]);
    let resources = json!([{"uri": "file:///a", "name": "a"}, {"uri": "file:///b"}, {"uri": "b", "name": "b"}, {"uri": "file:///a/../b"}]);
    let templates = json!([{"uriTemplate": "file:///{a}", "name": "a"}, {"uriTemplate": null, "name": "b"}]);
    let upstream =
        Sessioned::new(move |asked| match asked.message["method"].as_str()? {
            "initialize" => {
                let can = json!({"tools": {}, "prompts": {}, "resources": {}});
                let server = json!({"name": "mixed", "version": "1"});
                Some(asked.answer(
                    &json!({"protocolVersion": "2025-11-25", "capabilities": can, "serverInfo": server}),
                ))
            }
            "tools/list" => Some(asked.answer(&json!({"tools": tools}))),
            "prompts/list" => Some(asked.answer(&json!({"prompts": prompts}))),
            "resources/list" => Some(asked.answer(&json!({"resources": resources}))),
            "resources/templates/list" => Some(asked.answer(&json!({"resourceTemplates": templates}))),
            _ => Some(crate::scripted::status(202)),
        })
        .await;
    let world = World::new(vec![http("up", upstream.addr)]).await;
    let client = world.ann().await;
    let listed = client.ask(1, "tools/list", json!({})).await["result"].clone();
    let expected = json!([
        {"name": "up__good", "inputSchema": schema, "x": {"y": [1.50, null]}},
        {"name": "up__number", "inputSchema": schema},
        {"name": "up__last", "inputSchema": schema},
    ]);
    assert_eq!((listed["tools"].clone(), listed.get("_meta")), (expected, None));
    for (method, member, left) in [
        ("prompts/list", "prompts", 2),
        ("resources/list", "resources", 3),
        ("resources/templates/list", "resourceTemplates", 1),
    ] {
        let listed: Value = client.ask(2, method, json!({})).await["result"][member].clone();
        assert_eq!(listed.as_array().unwrap().len(), left, "{listed}");
    }
    let health = world.gateway.upstream_health().remove(0);
    assert_eq!(health.tools, Some(3));
    assert_eq!(
        health.left_out,
        [
            "tool number 1: it is not an object with distinct members",
            "tool \"none\": inputSchema is missing",
            "tool number 4: name is missing or not a string",
            "tool \"null\": inputSchema is not an object",
            "resource \"file:///a/../b\": the URI has a segment `.` or `..`: name the resource directly",
            "resource template \"b\": uriTemplate is missing or not a string",
        ]
    );
    world.shutdown().await;
}
