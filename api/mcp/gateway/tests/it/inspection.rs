//! Tests that nothing passes inspection rules by another route than a tool's arguments and result.

use std::sync::Arc;
use std::sync::atomic::Ordering;

use only1mcp_domain::decide::{ActiveRule, Reason};
use only1mcp_domain::ids::{RecordId, TenantId};
use only1mcp_domain::model::{Glob, InspectionAction, InspectionRule, Place};
use serde_json::json;

use crate::scripted::{Scripted, always, text_result};
use crate::world::{World, http};

/// Starts an upstream and a gateway that has one rule for all its items.
async fn with_rule(action: InspectionAction, place: Place, pattern: &str) -> (World, Scripted) {
    let upstream = always(text_result("done")).await;
    upstream.listens.store(true, Ordering::SeqCst);
    let world = World::new(vec![http("up", upstream.addr)]).await;
    let (tenant, id) = (TenantId::new("acme").unwrap(), RecordId::new("r").unwrap());
    let rule = InspectionRule {
        action,
        places: vec![place],
        patterns: vec![pattern.to_owned()],
        ..InspectionRule::new(tenant, id, Glob::new("*").unwrap())
    };
    *world.fake.inspection_rules.lock().unwrap() = vec![Arc::new(ActiveRule::new(rule, 1))];
    (world, upstream)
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
        let request = world.fake.admitted.lock().unwrap().pop().unwrap();
        let report = request.inspection.as_ref().unwrap().report();
        assert_eq!(report.objections.iter().map(|one| one.reason).collect::<Vec<_>>(), reasons, "{uri}");
    }
}

#[tokio::test]
async fn task_is_no_way_around_a_rule_on_progress() {
    let (world, upstream) = with_rule(InspectionAction::Mask, Place::Progress, "SECRET").await;
    let answer = world.ann().await.ask(1, "tools/call", json!({"name": "up__t", "task": {}})).await;
    assert!(answer.to_string().contains("does not run as a task"), "{answer}");
    assert!(upstream.texts("tools/call").is_empty());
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
