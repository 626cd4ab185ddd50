//! Tests of upstreams that lose their sessions and report it in different ways, and of those that only seem to.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use axum::body::Body;
use axum::response::Response;
use only1mcp_domain::model::{InspectionAction, Place};
use serde_json::{Value, json};

use crate::inspection::set_rule;
use crate::scripted::{sse_body, status, text_result};
use crate::sessioned::{Asked, Sessioned, with_status};
use crate::world::{World, http, shared, until};

fn error(id: &Value) -> String {
    json!({"jsonrpc": "2.0", "id": id, "error": {"code": -32000, "message": "no valid session"}}).to_string()
}

type Words = fn(&Asked) -> Response;

/// The responses by which servers report an unknown session.
const LOSSES: [(&str, Words); 8] = [
    ("404", |_| status(404)),
    ("404 and an error", |_| with_status(404, "application/json", &error(&Value::Null))),
    ("400", |_| status(400)),
    ("400 and an error", |_| with_status(400, "application/json", &error(&Value::Null))),
    ("400 and an error of another id", |_| {
        with_status(400, "application/json", &error(&json!("server-error")))
    }),
    ("400 and a text", |_| with_status(400, "text/plain", "Missing session ID")),
    ("401", |_| status(401)),
    ("200 and an error", |_| with_status(200, "application/json", &error(&Value::Null))),
];

#[tokio::test]
async fn lost_session_is_replaced_however_it_is_reported() {
    for (name, words) in LOSSES {
        let upstream = Sessioned::new(move |asked| (!asked.is_known).then(|| words(asked))).await;
        for up in [http("up", upstream.addr), shared(http("up", upstream.addr))] {
            let before = upstream.begun();
            let world = World::with(1, vec![up], |config| config.list_ttl_unannounced_ms = 0).await;
            let client = world.ann().await;
            assert!(client.call(1, "up__t", json!({})).await.get("result").is_some(), "{name}");
            upstream.forget();
            let answer = client.call(2, "up__t", json!({})).await;
            assert!(answer.get("result").is_some(), "{name}: {answer}");
            upstream.forget();
            assert_eq!(client.names("tools/list", "tools").await, ["up__t"], "{name}");
            assert_eq!(upstream.begun() - before, 3, "{name}: not one new session for each loss");
            world.shutdown().await;
        }
    }
}

#[tokio::test]
async fn call_that_failed_with_500_is_not_repeated_in_the_new_session() {
    let upstream = Sessioned::new(|asked| (!asked.is_known).then(|| status(500))).await;
    let world = World::new(vec![http("up", upstream.addr)]).await;
    let client = world.ann().await;
    client.call(1, "up__t", json!({})).await;
    upstream.forget();
    assert_eq!(
        client.call(2, "up__t", json!({})).await["error"]["message"],
        "upstream up ended its session (HTTP 500)"
    );
    assert_eq!(upstream.count("tools/call"), 2);
    assert!(client.call(3, "up__t", json!({})).await.get("result").is_some());
    world.shutdown().await;
}

/// Starts an upstream that keeps its task `task_id` when it loses its sessions.
async fn with_durable_task(task_id: &'static str, names_request: bool) -> Sessioned {
    Sessioned::new(move |asked| {
        let result = match asked.message["method"].as_str()? {
            _ if !asked.is_known => {
                let id = if names_request { &asked.message["id"] } else { &Value::Null };
                return Some(with_status(404, "application/json", &error(id)));
            }
            "tools/call" => json!({"task": {"taskId": task_id, "status": "working"}}),
            "tasks/result" if asked.session == "s0" => return Some(status(503)),
            "tasks/result" => text_result("done"),
            _ => return None,
        };
        Some(asked.answer(&result))
    })
    .await
}

#[tokio::test]
async fn task_with_a_unique_id_is_followed_into_the_new_session() {
    for (is_awaited, names_request) in [(false, false), (false, true), (true, false), (true, true)] {
        for (task_id, expected) in [("0123456789abcdef", json!("done")), ("0123456789abcde", Value::Null)] {
            let upstream = with_durable_task(task_id, names_request).await;
            let world = World::new(vec![http("up", upstream.addr)]).await;
            if is_awaited {
                set_rule(&world, InspectionAction::Mask, Place::Results, "SECRET");
            }
            let client = world.ann().await;
            let created = client.ask(1, "tools/call", json!({"name": "up__t", "task": {}})).await;
            upstream.forget();
            let task = json!({"taskId": created["result"]["task"]["taskId"]});
            let answer = client.ask(2, "tasks/result", task).await;
            assert_eq!(
                answer["result"]["content"][0]["text"], expected,
                "{is_awaited} {names_request}: {answer}"
            );
            assert_eq!(upstream.count("tools/call"), 1);
            world.shutdown().await;
        }
    }
}

#[tokio::test]
async fn list_is_announced_once_any_refusal_has_passed() {
    for code in [400, 401, 403, 405] {
        let refuses = Arc::new(AtomicBool::new(true));
        let watched = refuses.clone();
        let upstream = Sessioned::new(move |_| watched.load(Ordering::SeqCst).then(|| status(code))).await;
        let world = World::new(vec![http("up", upstream.addr)]).await;
        let client = world.ann().await;
        let mut stream = client.get().await;
        assert!(client.names("tools/list", "tools").await.is_empty());
        refuses.store(false, Ordering::SeqCst);
        assert_eq!(stream.message().await["method"], "notifications/tools/list_changed", "{code}");
        assert_eq!(client.names("tools/list", "tools").await, ["up__t"]);
        world.shutdown().await;
    }
}

#[tokio::test]
async fn answer_with_the_request_id_is_final() {
    for code in [400, 404] {
        let upstream = Sessioned::new(move |asked| {
            (!asked.is_known).then(|| with_status(code, "application/json", &error(&asked.message["id"])))
        })
        .await;
        let world = World::new(vec![http("up", upstream.addr)]).await;
        let client = world.ann().await;
        client.call(1, "up__t", json!({})).await;
        upstream.forget();
        assert_eq!(client.call(2, "up__t", json!({})).await["error"]["message"], "no valid session");
        assert_eq!(upstream.count("tools/call"), 2, "the request was sent again");
        assert!(client.call(3, "up__t", json!({})).await.get("result").is_some());
        assert_eq!(upstream.begun(), 2);
        world.shutdown().await;
    }
}

#[tokio::test]
async fn refused_request_runs_once_and_keeps_the_session() {
    let refusals: [(&str, Words, &str); 4] = [
        ("a text", |_| with_status(400, "text/plain", "bad arguments"), "upstream up answered HTTP 400"),
        ("an error", |_| with_status(400, "application/json", &error(&Value::Null)), "no valid session"),
        (
            "its own error",
            |asked| with_status(400, "application/json", &error(&asked.message["id"])),
            "no valid session",
        ),
        ("422", |_| status(422), "upstream up answered HTTP 422"),
    ];
    for (name, words, expected) in refusals {
        let upstream =
            Sessioned::new(move |asked| (asked.message["params"]["name"] == "bad").then(|| words(asked)))
                .await;
        let world = World::new(vec![http("up", upstream.addr)]).await;
        let client = world.ann().await;
        for id in 1..=3 {
            let answer = client.call(id, "up__bad", json!({})).await;
            assert_eq!(answer["error"]["message"], expected, "{name}");
        }
        assert_eq!((upstream.count("tools/call"), upstream.begun()), (3, 1), "{name}");
        world.shutdown().await;
    }
}

#[tokio::test]
async fn repeated_404_does_not_open_sessions_endlessly() {
    let upstream =
        Sessioned::new(|asked| (asked.message["params"]["name"] == "bad").then(|| status(404))).await;
    let world = World::new(vec![shared(http("up", upstream.addr))]).await;
    let client = world.ann().await;
    for id in 1..=9 {
        let answer = client.call(id, "up__bad", json!({})).await;
        assert_eq!(answer["error"]["message"], "upstream up answered HTTP 404");
    }
    assert!(upstream.begun() <= 3, "{}", upstream.begun());
    upstream.forget();
    assert!(client.call(10, "up__t", json!({})).await.get("result").is_some(), "a real loss was not noticed");
    world.shutdown().await;
}

#[tokio::test]
async fn running_calls_survive_a_lost_session() {
    let done = tokio::sync::watch::Sender::new(false);
    let waits = done.subscribe();
    let upstream = Sessioned::new(move |asked| {
        let (mut waits, asked) = (waits.clone(), asked.clone());
        (asked.message["params"]["name"] == "slow").then(move || {
            let answer = json!({"jsonrpc": "2.0", "id": asked.message["id"], "result": {"content": []}});
            let event = async move {
                waits.wait_for(|done| *done).await.unwrap();
                Ok::<_, std::io::Error>(format!("data: {answer}\n\n"))
            };
            sse_body(Body::from_stream(futures_util::stream::once(event)))
        })
    })
    .await;
    let world = World::new(vec![shared(http("up", upstream.addr))]).await;
    let client = world.ann().await;
    let slow = tokio::spawn({
        let client = client.clone();
        async move { client.call(1, "up__slow", json!({})).await }
    });
    until("the slow call", || upstream.count("tools/call") == 1).await;
    upstream.forget();
    assert!(client.call(2, "up__t", json!({})).await.get("result").is_some());
    assert_eq!(upstream.begun(), 2);
    done.send(true).unwrap();
    assert!(slow.await.unwrap().get("result").is_some());
    world.shutdown().await;
}

#[tokio::test]
async fn notification_is_sent_again_after_a_lost_session() {
    let upstream = Sessioned::new(|asked| (!asked.is_known).then(|| status(400))).await;
    let world = World::new(vec![http("up", upstream.addr)]).await;
    let client = world.ann().await;
    client.call(1, "up__t", json!({})).await;
    upstream.forget();
    let changed = "notifications/roots/list_changed";
    client.post(&json!({"jsonrpc": "2.0", "method": changed})).await;
    let seen = upstream.seen.lock().clone();
    assert!(seen.iter().any(|asked| asked.is(changed) && asked.is_known));
    assert_eq!(upstream.begun(), 2);
    world.shutdown().await;
}

#[tokio::test]
async fn subscriptions_are_restored_in_the_new_session() {
    let cut = tokio::sync::watch::Sender::new(false);
    let waits = cut.subscribe();
    let upstream = Sessioned::new(move |asked| {
        let mut waits = waits.clone();
        (asked.http == "GET" && asked.is_known).then(|| {
            let event = async move {
                waits.wait_for(|cut| *cut).await.unwrap();
                Ok::<_, std::io::Error>("retry: 1\n\n")
            };
            sse_body(Body::from_stream(futures_util::stream::once(event)))
        })
    })
    .await;
    let world = World::new(vec![http("up", upstream.addr)]).await;
    let client = world.ann().await;
    let watched = client.ask(1, "resources/subscribe", json!({"uri": "up+file:///a"})).await;
    assert_eq!(watched["error"], Value::Null);
    until("the listening stream", || upstream.seen.lock().iter().any(|asked| asked.http == "GET")).await;
    upstream.forget();
    cut.send(true).unwrap();
    until("the second subscription", || upstream.count("resources/subscribe") == 2).await;
    assert_eq!(upstream.begun(), 2);
    world.shutdown().await;
}
