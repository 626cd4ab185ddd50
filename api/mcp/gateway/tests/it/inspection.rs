//! Tests that nothing passes inspection rules by another route than a tool's arguments and result.

use std::sync::Arc;
use std::sync::atomic::Ordering;

use only1mcp_domain::decide::{ActiveRule, Reason};
use only1mcp_domain::ids::{RecordId, TenantId};
use only1mcp_domain::model::{Glob, InspectionAction, InspectionRule, Place};
use serde_json::{Value, json};

use crate::scripted::{Scripted, always, text_result};
use crate::world::{World, http};

/// Starts an upstream and a gateway that has one rule for all its items.
async fn with_rule(action: InspectionAction, place: Place, pattern: &str) -> (World, Scripted) {
    let upstream = always(text_result("done")).await;
    upstream.listens.store(true, Ordering::SeqCst);
    let world = World::new(vec![http("up", upstream.addr)]).await;
    set_rule(&world, action, place, pattern);
    (world, upstream)
}

pub fn set_rule(world: &World, action: InspectionAction, place: Place, pattern: &str) {
    let (tenant, id) = (TenantId::new("acme").unwrap(), RecordId::new("r").unwrap());
    let rule = InspectionRule {
        action,
        places: vec![place],
        patterns: vec![pattern.to_owned()],
        ..InspectionRule::new(tenant, id, Glob::new("*").unwrap())
    };
    *world.fake.inspection_rules.lock() = vec![Arc::new(ActiveRule::new(rule, 1))];
}

#[tokio::test]
async fn patterns_see_the_uri_that_the_upstream_gets() {
    let (world, _upstream) = with_rule(InspectionAction::Refuse, Place::Arguments, "^file:///private/").await;
    let client = world.ann().await;
    for (uri, reasons) in [
        ("up+file:///private/a", vec![Reason::ContentNotAllowed]),
        ("u.up+file:///private/a", vec![Reason::ContentNotAllowed]),
        ("up+file:///private%2Fa", vec![Reason::ContentNotAllowed]),
        ("up+file:///public/a%20b", Vec::new()),
        ("up+file:///public/a", Vec::new()),
    ] {
        client.ask(1, "resources/read", json!({"uri": uri})).await;
        let request = world.fake.admitted.lock().pop().unwrap();
        let report = request.inspection.as_ref().unwrap().report();
        assert_eq!(report.objections.iter().map(|one| one.reason).collect::<Vec<_>>(), reasons, "{uri}");
    }
}

#[tokio::test]
async fn log_that_is_read_after_its_answer_is_inspected() {
    let (world, upstream) = with_rule(InspectionAction::Mask, Place::Progress, "SECRET").await;
    let client = world.ann().await;
    let mut stream = client.get().await;
    assert_eq!(client.call(1, "up__t", json!({})).await["result"]["content"][0]["text"], "done");
    let params = json!({"level": "info", "data": "used SECRET"});
    upstream
        .say(&json!({"jsonrpc": "2.0", "method": "notifications/message", "params": params}).to_string())
        .await;
    assert_eq!(stream.message().await["params"]["data"], "used [masked:pattern.1]");
}

#[tokio::test]
async fn masked_result_keeps_the_listed_output_schema_or_becomes_text() {
    let tool = |name, value| {
        let schema = json!({"type": "object", "properties": {"value": value, "at": {"format": "date-time"}}});
        json!({"name": name, "inputSchema": {"type": "object"}, "outputSchema": schema})
    };
    let tools = json!([
        tool("text", json!({"type": "string"})),
        tool("short", json!({"maxLength": 8})),
        tool("address", json!({"type": "string", "format": "uri"})),
    ]);
    let structured = json!({"value": "a:SECRET", "at": "2026-01-01T00:00:00Z"});
    let upstream = always(json!({"tools": tools, "content": [], "structuredContent": structured})).await;
    let world = World::new(vec![http("up", upstream.addr)]).await;
    set_rule(&world, InspectionAction::Mask, Place::Results, "SECRET");
    let client = world.ann().await;
    let listed = client.ask(1, "tools/list", json!({})).await;
    assert_eq!(listed["result"]["tools"][1]["outputSchema"], tools[1]["outputSchema"]);

    let masked = json!({"value": "a:[masked:pattern.1]", "at": structured["at"]});
    let result = client.call(2, "up__text", json!({})).await["result"].take();
    assert_eq!((&result["structuredContent"], result.get("isError")), (&masked, None));
    for name in ["up__short", "up__address"] {
        let result = client.call(3, name, json!({})).await["result"].take();
        assert_eq!((result.get("structuredContent"), &result["isError"]), (None, &json!(true)), "{name}");
        let copy: Value = serde_json::from_str(result["content"][0]["text"].as_str().unwrap()).unwrap();
        assert_eq!(copy, masked);
    }
}
