//! Tests of calls that are cancelled or abandoned while they wait for admission, for a budget or a permit.

use std::sync::atomic::Ordering;

use http::Method;
use only1mcp_domain::decide::Reason;
use serde_json::{Value, json};
use tokio::task::JoinHandle;

use crate::client::{Client, request};
use crate::real::serve;
use crate::world::{World, http, shared, until};

/// Starts a gateway in which every call waits for admission.
async fn world() -> World {
    let (addr, _) = serve().await;
    let world = World::new(vec![http("up", addr), shared(http("pool", addr))]).await;
    world.fake.queued.send_replace(true);
    world
}

fn calling(client: &Client, id: u64, tool: &'static str) -> JoinHandle<Value> {
    let client = client.clone();
    tokio::spawn(async move { client.call(id, tool, json!({})).await })
}

async fn wait_for_waiting_calls(world: &World, count: usize) {
    until("the line", || world.fake.waiting_admissions.load(Ordering::SeqCst) == count).await;
}

fn refusals(world: &World) -> Vec<(String, Reason)> {
    world.fake.refused.lock().clone()
}

#[tokio::test]
async fn cancelled_waiting_call_is_recorded_as_withdrawn() {
    let world = world().await;
    let client = world.ann().await;
    for (id, tool) in [(1, "up__echo"), (2, "pool__echo")] {
        let call = calling(&client, id, tool);
        wait_for_waiting_calls(&world, 1).await;
        let cancel =
            json!({"jsonrpc": "2.0", "method": "notifications/cancelled", "params": {"requestId": id}});
        assert_eq!(client.post(&cancel).await.status, 202);
        assert_eq!(call.await.unwrap(), Value::Null);
        wait_for_waiting_calls(&world, 0).await;
        assert_eq!(refusals(&world).last(), Some(&(tool.to_owned(), Reason::Withdrawn)));
    }
    assert!(world.fake.admitted.lock().is_empty() && world.fake.completed().is_empty());
    world.shutdown().await;
}

#[tokio::test]
async fn disconnect_withdraws_a_waiting_call() {
    let world = world().await;
    let client = world.ann().await;
    let call = calling(&client, 1, "up__echo");
    let other = calling(&world.ann().await, 1, "up__echo");
    wait_for_waiting_calls(&world, 2).await;
    call.abort();
    assert!(call.await.unwrap_err().is_cancelled());
    wait_for_waiting_calls(&world, 1).await;
    until("it is recorded", || refusals(&world) == [("up__echo".to_owned(), Reason::Withdrawn)]).await;
    // The call of the other client is admitted.
    world.fake.queued.send_replace(false);
    assert!(other.await.unwrap().get("result").is_some());
    world.shutdown().await;
}

#[tokio::test]
async fn resumable_call_keeps_waiting_after_a_disconnect() {
    let (addr, _) = serve().await;
    let world = World::with(1, vec![http("up", addr)], |config| config.stream_after_ms = 10).await;
    world.fake.queued.send_replace(true);
    let client = world.ann().await;
    let mut streaming = client.clone();
    streaming.set("accept", "text/event-stream");
    let mut answer =
        streaming.post(&request(1, "tools/call", json!({"name": "up__echo", "arguments": {}}))).await;
    let primed = answer.event().await.unwrap().id.unwrap();
    drop(answer);
    until("nobody reads", || world.gateway.metrics().streams_open == 0).await;
    wait_for_waiting_calls(&world, 1).await;
    world.fake.queued.send_replace(false);
    let mut again = client.clone();
    again.set("last-event-id", &primed);
    assert!(again.get().await.message().await.get("result").is_some());
    assert!(refusals(&world).is_empty());
    world.shutdown().await;
}

#[tokio::test]
async fn closed_session_withdraws_its_waiting_calls() {
    let world = world().await;
    let client = world.ann().await;
    let calling = client.clone();
    let call = tokio::spawn(async move {
        let params = json!({"name": "up__echo", "arguments": {}});
        calling.post(&request(1, "tools/call", params)).await.status
    });
    wait_for_waiting_calls(&world, 1).await;
    assert_eq!(client.send(Method::DELETE, "").await.status, 204);
    assert_eq!(call.await.unwrap(), 404, "not the status of a closed session");
    wait_for_waiting_calls(&world, 0).await;
    until("it is recorded", || refusals(&world) == [("up__echo".to_owned(), Reason::SessionClosed)]).await;
    world.shutdown().await;
}
