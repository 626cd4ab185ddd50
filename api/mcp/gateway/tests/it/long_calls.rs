//! Tests that only its upstream's limits end a long call, and that calls whose client is gone block nothing.

use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use axum::body::Bytes;
use http::HeaderMap;
use only1mcp_domain::limits::MCP_SESSION_MS_MAX;
use only1mcp_gateway::Health;
use serde_json::{Value, json};

use crate::client::{cancellation, request};
use crate::programs::{program, text};
use crate::real::serve;
use crate::scripted::{answer, gated, status};
use crate::world::{World, http, impatient, until};

#[tokio::test]
async fn running_call_outlasts_the_lifetime_of_its_session() {
    let (upstream, gate) = gated().await;
    let world = World::with(1, vec![http("up", upstream.addr)], impatient).await;
    let (busy, _idle) = (world.ann().await, world.ann().await);
    let call = busy.post(&request(1, "tools/call", json!({"name": "up__t"}))).await;
    let before = world.fake.permits.available_permits();
    world.fake.now_ms.fetch_add(MCP_SESSION_MS_MAX, Ordering::SeqCst);
    until("the idle session's end", || world.fake.permits.available_permits() > before).await;
    gate.send_replace(true);
    assert_eq!(text(&call.value().await), "done");
    until("the other's end", || world.fake.permits.available_permits() == before + 2).await;
}

#[tokio::test]
async fn session_is_not_idle_when_a_long_call_has_just_ended() {
    let (upstream, gate) = gated().await;
    let world = World::with(1, vec![http("up", upstream.addr)], |config| {
        impatient(config);
        config.session_idle_ms = 2_000;
    })
    .await;
    let busy = world.ann().await;
    let call = busy.post(&request(1, "tools/call", json!({"name": "up__t"}))).await;
    let before = world.fake.permits.available_permits();
    world.ann().await;
    until("a later session to be idle", || world.fake.permits.available_permits() == before).await;
    gate.send_replace(true);
    call.value().await;
    // Several rounds of the reaper.
    tokio::time::sleep(Duration::from_millis(200)).await;
    busy.call(2, "up__t", json!({})).await;
    assert_eq!(*upstream.initialized.lock(), 1);
}

#[tokio::test]
async fn question_to_a_client_that_is_gone_is_declined() {
    let world =
        World::with(1, vec![http("up", serve().await.0)], |config| config.session_idle_ms = 200).await;
    let mut call = world.ann().await.post(&request(1, "tools/call", json!({"name": "up__ask"}))).await;
    assert_eq!(call.message().await["method"], "elicitation/create");
    assert!(call.is_silent(500).await, "a client that still reads may take its time");
    drop(call);
    world.fake.completed_once().await;
}

#[tokio::test]
async fn abandoned_questions_make_room_for_new_ones() {
    let mut up = http("up", serve().await.0);
    // Only a server with a session sends requests.
    (up.concurrency_max, up.handling.stateful) = (100, true);
    let world = World::with(1, vec![up], |config| config.abandoned_after_ms = 0).await;
    let (client, can) = (world.client("key-ann"), json!({"elicitation": {}}));
    for _ in 0..34 {
        let asked = client.ask_sessionless("tools/call", json!({"name": "up__ask"}), &can).await;
        assert_eq!(asked["result"]["resultType"], "input_required", "{asked}");
    }
    until("the two oldest to end", || world.fake.completed().len() == 2).await;
}

#[tokio::test]
async fn calls_that_clients_give_up_reveal_a_hung_process() {
    let world = World::with(1, vec![program("", ":")], |config| {
        impatient(config);
        (config.hung_after_ms, config.health_check_interval_ms, config.health_check_ms_max) = (0, 50, 50);
    })
    .await;
    let client = world.ann().await;
    for id in 1..=5 {
        let before = world.fake.paced.lock().len();
        let call = client.post(&request(id, "tools/call", json!({"name": "up__t"}))).await;
        until("the request", || world.fake.paced.lock().len() > before).await;
        client.post(&cancellation(id)).await;
        call.text().await;
    }
    let is_failing =
        || world.gateway.upstream_health().iter().any(|up| matches!(up.health, Health::Failing { .. }));
    until("the upstream to fail", is_failing).await;
}

/// What a call needs of the list, such as the tool's annotations, is not known before the process has started.
#[tokio::test]
async fn call_waits_for_a_process_that_starts_slower_than_a_list_may_take() {
    let world =
        World::with(1, vec![program("sleep 2", "answer ok")], |config| config.list_ms_max = 1_000).await;
    *world.fake.asks_for_hints.lock() = true;
    assert_eq!(text(&world.ann().await.call(1, "up__t", json!({})).await), "ok");
    assert!(world.fake.admitted.lock()[0].hints.is_some());
}

#[tokio::test]
async fn later_round_gets_a_new_identity_token() {
    static ROUNDS: AtomicU64 = AtomicU64::new(0);
    let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
    let mut up = http("up", listener.local_addr().unwrap());
    up.handling.identity_header = "X-Identity".to_owned();
    let app = axum::Router::new().fallback(async |headers: HeaderMap, body: Bytes| {
        let message: Value = serde_json::from_slice(&body).unwrap_or_default();
        let result = match message["method"].as_str() {
            Some("server/discover") => {
                json!({"supportedVersions": ["2026-07-28"], "capabilities": {"tools": {}}})
            }
            Some("tools/list") => json!({"tools": []}),
            Some("tools/call") if ROUNDS.fetch_add(1, Ordering::SeqCst) == 0 => {
                json!({"resultType": "input_required"})
            }
            Some("tools/call") => {
                json!({"content": [], "tokens": headers.get_all("x-identity").iter().count()})
            }
            _ => return status(400),
        };
        answer(&message, &result)
    });
    tokio::spawn(async move { axum::serve(listener, app).await });
    let world = World::new(vec![up]).await;
    assert_eq!(world.ann().await.call(1, "up__t", json!({})).await["result"]["tokens"], 1);
    assert_eq!(world.fake.identity_tokens.load(Ordering::SeqCst), 2);
}
