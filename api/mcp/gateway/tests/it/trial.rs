//! Tests of the trial when an upstream is registered, and of its report.

use std::time::Duration;

use only1mcp_domain::model::{Transport, Upstream};
use only1mcp_gateway::{Health, Probe};
use serde_json::{Value, json};
use tokio::time::Instant;

use crate::real::serve;
use crate::scripted::{Scripted, status};
use crate::world::{World, hold_port, http, stdio, upstream};

async fn probe(world: &World, upstream: Upstream) -> Probe {
    world.gateway.probe(upstream, Instant::now() + Duration::from_secs(20)).await
}

/// Returns the trial's error and its advice.
async fn failure(world: &World, upstream: Upstream) -> (String, &'static str) {
    let failure = probe(world, upstream).await.tools.unwrap_err();
    (failure.error, failure.advice)
}

#[tokio::test]
async fn trial_lists_the_tools_of_a_working_server() {
    let (addr, seen) = serve().await;
    let world = World::new(Vec::new()).await;
    for upstream in [http("up", addr), stdio("program")] {
        let tools = probe(&world, upstream).await.tools.unwrap();
        assert_eq!(tools, ["echo", "progress", "slow", "ask", "fail", "touch"]);
    }
    assert_eq!(seen.sessions.load(std::sync::atomic::Ordering::SeqCst), 1);
    assert!(world.gateway.upstream_health().iter().all(|upstream| upstream.health == Health::Ok));
    world.shutdown().await;
}

#[tokio::test]
async fn failed_trial_names_the_cause_and_gives_advice() {
    let world = World::new(Vec::new()).await;
    let (_held, nobody) = hold_port();
    let (error, advice) = failure(&world, http("off", nobody)).await;
    assert!(error.contains("cannot be reached") && advice.contains("is running"), "{error}: {advice}");
    for (code, word) in [(401, "credentials"), (404, "path"), (500, "log")] {
        let refusing = axum::Router::new().fallback(move || async move { status(code) });
        let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
        let addr = listener.local_addr().unwrap();
        tokio::spawn(async move { axum::serve(listener, refusing).await });
        let (error, advice) = failure(&world, http(&format!("http-{code}"), addr)).await;
        assert!(advice.contains(word), "{error}: {advice}");
    }
    let program = |id: &str, command: &str| {
        upstream(id, Transport::Stdio { command: command.into(), args: Vec::new(), env: Default::default() })
    };
    let (error, advice) = failure(&world, program("quoted", "npx -y some-server")).await;
    assert!(advice.contains("each argument"), "{error}: {advice}");
    let (error, advice) = failure(&world, program("absent", "/no/such/program")).await;
    assert!(advice.contains("by hand"), "{error}: {advice}");
    let failing = |health: &Health| matches!(health, Health::Failing { .. });
    assert!(world.gateway.upstream_health().iter().all(|upstream| failing(&upstream.health)));
    world.shutdown().await;
}

#[tokio::test]
async fn trial_reports_a_server_that_answers_too_late() {
    let silent = Scripted::new(|_| Box::pin(std::future::pending())).await;
    let world = World::new(Vec::new()).await;
    let probe =
        world.gateway.probe(http("slow", silent.addr), Instant::now() + Duration::from_millis(300)).await;
    let failure = probe.tools.unwrap_err();
    assert_eq!(failure.error, "has not answered yet");
    world.shutdown().await;
}

/// Programs may take a minute to start. Their connection was only used for the trial, so the first client can take it
/// over.
#[tokio::test]
async fn first_suitable_client_takes_over_the_trials_connection() {
    let (addr, seen) = serve().await;
    let world = World::new(vec![http("up", addr)]).await;
    let sessions = || seen.sessions.load(std::sync::atomic::Ordering::SeqCst);
    let use_it = async |capabilities: Value| {
        let mut client = world.client("key-ann");
        client.initialize_with("2025-06-18", capabilities).await;
        assert!(client.names("tools/list", "tools").await.contains(&"up__echo".to_owned()));
        let answer = client.call(9, "up__echo", json!({"text": "here"})).await;
        assert!(answer["result"]["content"][0]["text"].is_string(), "{answer}");
    };
    probe(&world, http("up", addr)).await.tools.unwrap();
    use_it(json!({"sampling": {}})).await;
    // Other clients need one connection for their lists and one for their calls.
    assert_eq!(sessions(), 3, "a client with capabilities got the trial's connection");
    use_it(json!({})).await;
    assert_eq!(sessions(), 3);
    use_it(json!({})).await;
    assert_eq!(sessions(), 5, "two clients got the trial's connection");
    world.shutdown().await;
}

#[tokio::test]
async fn unsaved_trial_leaves_nothing_behind() {
    let ((addr, _), (_held, nobody)) = (serve().await, hold_port());
    let world = World::new(Vec::new()).await;
    probe(&world, http("up", addr)).await.tools.unwrap();
    let until = Instant::now() + Duration::from_secs(20);
    assert!(world.gateway.probe_unsaved(http("up", nobody), until).await.tools.is_err());
    assert_eq!(world.gateway.probe_unsaved(stdio("new"), until).await.tools.unwrap().len(), 6);
    let health: Vec<Health> =
        world.gateway.upstream_health().into_iter().map(|upstream| upstream.health).collect();
    assert_eq!(health, [Health::Ok]);
    world.shutdown().await;
}
