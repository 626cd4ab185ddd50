//! Tests of tasks of 2025-11-25 whose result must be checked, so that the gateway awaits it behind a task of its own.

use std::sync::atomic::Ordering;

use only1mcp_domain::activity::CallOutcome;
use only1mcp_domain::model::{InspectionAction, Place};
use serde_json::{Value, json};
use tokio::sync::watch;

use crate::client::{Client, cancellation, request};
use crate::fake::Seal;
use crate::homes::three;
use crate::inspection::set_rule;
use crate::programs::text;
use crate::scripted::{Scripted, answer, text_result};
use crate::world::{World, http, impatient, until};

/// Starts an upstream whose tool runs only as a task, which ends once the channel holds true.
async fn laboratory() -> (Scripted, watch::Sender<bool>) {
    let (gate, watched) = watch::channel(false);
    let server = Scripted::new(move |message| {
        let mut watched = watched.clone();
        Box::pin(async move {
            let tool = |name, support| {
                json!({"name": name, "inputSchema": {"type": "object"}, "execution": {"taskSupport": support}})
            };
            let result = match message["method"].as_str().unwrap() {
                "tools/list" => json!({"tools": [tool("research", "required"), tool("either", "optional")]}),
                "tools/call" if message["params"]["arguments"]["bad"] == true => text_result("bad SECRET"),
                "tools/call" => json!({"task": {"taskId": "t1", "status": "working"}}),
                "tasks/result" => {
                    watched.wait_for(|is_open| *is_open).await.unwrap();
                    text_result("found SECRET")
                }
                _ => json!({}),
            };
            answer(&message, &result)
        })
    })
    .await;
    server.listens.store(true, Ordering::SeqCst);
    (server, gate)
}

async fn guarded(upstream: &Scripted, place: Place) -> (World, Client) {
    let world = World::with(1, vec![http("up", upstream.addr)], impatient).await;
    set_rule(&world, InspectionAction::Mask, place, "SECRET");
    let client = world.ann().await;
    (world, client)
}

fn research() -> Value {
    json!({"name": "up__research", "task": {"ttl": 60_000}, "_meta": {"progressToken": "mine"}})
}

/// Returns the parameters of requests about the new task.
async fn start(client: &Client) -> Value {
    let created = client.ask(1, "tools/call", research()).await;
    assert_eq!(created["result"]["task"]["status"], "working", "{created}");
    json!({"taskId": created["result"]["task"]["taskId"]})
}

#[tokio::test]
async fn task_only_tool_runs_under_a_rule_through_any_node() {
    let (upstream, gate) = laboratory().await;
    let (home, second, third, mut client) = three(vec![http("up", upstream.addr)]).await;
    for world in [&home, &second, &third] {
        set_rule(world, InspectionAction::Mask, Place::Results, "SECRET");
    }
    client.addr = second.addr;
    let listed = client.ask(1, "tools/list", json!({})).await;
    assert_eq!(listed["result"]["tools"][1]["execution"]["taskSupport"], "optional");
    let task = start(&client).await;
    // The id of the first request is free again.
    assert_eq!(client.ask(1, "tasks/get", task.clone()).await["result"]["status"], "working");
    assert!(home.fake.completed().is_empty());
    gate.send_replace(true);
    let result = client.ask(2, "tasks/result", task.clone()).await;
    assert_eq!(text(&result), "found [masked:pattern.1]");
    assert_eq!(result["result"]["_meta"]["io.modelcontextprotocol/related-task"], task);
    assert_eq!(home.fake.completed_once().await.outcome, CallOutcome::Success);
    assert_eq!(client.ask(3, "tasks/list", json!({})).await["result"]["tasks"][0]["status"], "completed");

    let later_session = third.ann().await;
    assert_eq!(text(&later_session.ask(1, "tasks/result", task.clone()).await), "found [masked:pattern.1]");
    let mut bob = home.client("key-bob");
    bob.initialize("2025-11-25").await;
    assert_eq!(bob.ask(1, "tasks/result", task).await["error"]["data"]["code"], "task_unknown");
}

#[tokio::test]
async fn refusal_and_plain_result_are_no_tasks() {
    let (upstream, _gate) = laboratory().await;
    let (world, client) = guarded(&upstream, Place::Results).await;
    let bad = json!({"name": "up__research", "task": {}, "arguments": {"bad": true}});
    assert_eq!(text(&client.ask(1, "tools/call", bad).await), "bad [masked:pattern.1]");
    world.fake.deny("up__research");
    assert_eq!(client.ask(2, "tools/call", research()).await["error"]["data"]["code"], "no_permission");
}

/// INVARIANT: P2
#[tokio::test]
async fn task_is_not_handed_out_before_the_seal() {
    let (upstream, _gate) = laboratory().await;
    let (world, client) = guarded(&upstream, Place::Results).await;
    world.fake.seal.send_replace(Seal::Shut);
    let mut answer = client.post(&request(1, "tools/call", research())).await;
    assert!(answer.is_silent(300).await);
    world.fake.seal.send_replace(Seal::Open);
    assert_eq!(answer.message().await["result"]["task"]["status"], "working");
}

#[tokio::test]
async fn progress_and_questions_of_a_task_reach_the_client_inspected() {
    let (upstream, _gate) = laboratory().await;
    let (_world, client) = guarded(&upstream, Place::Progress).await;
    let (mut stream, task) = (client.get().await, start(&client).await);
    let sent: Value = serde_json::from_str(&upstream.texts("tools/call")[0]).unwrap();
    let params = json!({"progressToken": sent["params"]["_meta"]["progressToken"], "progress": 1, "message": "SECRET"});
    upstream
        .say(&json!({"jsonrpc": "2.0", "method": "notifications/progress", "params": params}).to_string())
        .await;
    let expected = json!({"progressToken": "mine", "progress": 1, "message": "[masked:pattern.1]"});
    assert_eq!(stream.message().await["params"], expected);

    upstream.say(&request(7, "elicitation/create", json!({"message": "Which?"})).to_string()).await;
    let question = client.post(&request(2, "tasks/result", task.clone())).await;
    let mut question = if question.is_stream() { question } else { stream };
    let question = question.message().await;
    assert_eq!(question["params"]["message"], "Which?");
    assert_eq!(client.ask(3, "tasks/get", task).await["result"]["status"], "input_required");
    client.post(&json!({"jsonrpc": "2.0", "id": question["id"], "result": {"action": "decline"}})).await;
    let is_answer = |(message, _): &(Value, String)| message["id"] == 7 && message["result"].is_object();
    until("the answer", || upstream.seen.lock().iter().any(is_answer)).await;
}

#[tokio::test]
async fn only_tasks_cancel_ends_the_task_at_its_upstream() {
    let (upstream, _gate) = laboratory().await;
    let (world, client) = guarded(&upstream, Place::Results).await;
    let task = start(&client).await;
    let waiting = client.post(&request(2, "tasks/result", task.clone())).await;
    for id in [1, 2] {
        client.post(&cancellation(id)).await;
    }
    assert_eq!(waiting.value().await.get("id"), None);
    assert_eq!(client.ask(3, "tasks/get", task.clone()).await["result"]["status"], "working");
    assert_eq!(client.ask(4, "tasks/cancel", task).await["result"]["status"], "cancelled");
    assert_eq!(world.fake.completed_once().await.outcome, CallOutcome::Cancelled);
    until("the upstream's task to end", || upstream.texts("tasks/cancel").len() == 1).await;
}

#[tokio::test]
async fn status_that_precedes_the_task_reaches_the_client_under_its_id() {
    for is_guarded in [false, true] {
        let (upstream, _gate) = laboratory().await;
        let (world, client) = guarded(&upstream, Place::Progress).await;
        world.fake.inspection_rules.lock().retain(|_| is_guarded);
        let mut stream = client.get().await;
        world.fake.seal.send_replace(Seal::Shut);
        let call = client.post(&request(1, "tools/call", json!({"name": "up__research", "task": {}}))).await;
        until("the call", || !upstream.texts("tools/call").is_empty()).await;
        let params = json!({"taskId": "t1", "status": "working", "statusMessage": "reading SECRET"});
        let status = json!({"jsonrpc": "2.0", "method": "notifications/tasks/status", "params": params});
        upstream.say(&status.to_string()).await;
        assert!(stream.is_silent(100).await);
        world.fake.seal.send_replace(Seal::Open);
        let (created, status) = (call.value().await, stream.message().await);
        assert_eq!(status["params"]["taskId"], created["result"]["task"]["taskId"]);
        let expected = if is_guarded { "reading [masked:pattern.1]" } else { "reading SECRET" };
        assert_eq!(status["params"]["statusMessage"], expected);
    }
}
