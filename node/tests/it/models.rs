//! The model APIs. The scripts in `peers/model_proxy/` play both the client and the provider.

use std::convert::Infallible;

use axum::Router;
use axum::body::Body;
use axum::routing::post;
use futures_util::stream::{StreamExt as _, iter, pending};
use hyper::Method;
use serde_json::{Value, json};
use tokio::net::TcpListener;
use tokio::time::{Duration, sleep};

use crate::cluster::{Cluster, eventually};
use crate::{http, scripts};

const BASE_PORT: u16 = 19_600;

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_model_answers_only_callers_with_the_permission() {
    let cluster = Cluster::start_at(BASE_PORT + 60, &["--nodes", "1", "--demo-model"], &[]).await;
    let url = format!("{}/v1/chat/completions", cluster.http_url(1));
    let body = r#"{"model":"echo","messages":[{"role":"user","content":"ping"}]}"#;
    for (role, status, text) in [("developer", 200, "You wrote: ping"), ("viewer", 403, "no_permission")] {
        let answer =
            http::send(Method::POST, &url, &[("x-api-key", &cluster.key(role))], body).await.unwrap();
        assert!(answer.status == status && answer.text().contains(text), "{role}: {}", answer.text());
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn extended_a_crash_charges_the_reported_input_and_the_streamed_output() {
    let usage = json!({"input_tokens": 500, "cache_read_input_tokens": 50_000, "output_tokens": 1});
    let events = [
        json!({"type": "message_start", "message": {"usage": usage}}),
        json!({"type": "content_block_delta", "delta": {"type": "text_delta", "text": "abc ".repeat(1_000)}}),
    ];
    let endless = move || async move {
        let events = iter(events).map(|event| Ok::<_, Infallible>(format!("data: {event}\n\n")));
        ([("content-type", "text/event-stream")], Body::from_stream(events.chain(pending())))
    };
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let provider = format!("http://{}/v1", listener.local_addr().unwrap());
    tokio::spawn(async { axum::serve(listener, Router::new().route("/v1/messages", post(endless))).await });
    let mut cluster = Cluster::start_at(BASE_PORT + 80, &["--nodes", "1"], &[]).await;
    for command in [
        "price set m --model p/m --line uncached_input=5/1M --line cache_read=0.5/1M --line output=25/1M",
        &format!("model provider add p --preset vllm --url {provider} --model m,price=p/m --no-test"),
        "budget set day --amount 25USD --per-period day --wait",
    ] {
        cluster.ctl_text(&format!("{command} --tenant acme")).await;
    }
    let messages = json!([{"role": "user", "content": "let x = 1;".repeat(8_000)}]);
    let body = json!({"model": "p/m", "max_tokens": 32_000, "stream": true, "messages": messages});
    let url = format!("{}/v1/messages", cluster.http_url(1));
    let stream = http::open(Method::POST, &url, &[("x-api-key", &cluster.key("admin"))], body.to_string())
        .await
        .unwrap();
    assert_eq!(stream.status(), 200);
    // Nothing outside the node shows when a checkpoint is written.
    sleep(Duration::from_secs(3)).await;
    cluster.kill(1);
    cluster.restart(1).await;
    let export = async || cluster.ctl_text("cost export --tenant acme --from 1h --output json").await;
    eventually("the call is charged", async || export().await.contains("cost_usd")).await;
    let exported = export().await;
    let record: Value =
        serde_json::from_str(exported.lines().find(|line| line.starts_with('{')).unwrap()).unwrap();
    assert_eq!((&record["cost_usd"], &record["basis"]), (&json!("0.0525"), &json!("estimated")));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn extended_model_apis_with_a_scripted_provider() {
    let mut cluster = Cluster::start_at(BASE_PORT, &[], &[]).await;
    let config = std::fs::read_to_string(cluster.path("node-3.yaml")).unwrap();
    let traces = format!("traces: {{ url: '{}/v1/traces' }}\n", cluster.http_url(4));
    std::fs::write(cluster.path("node-3.yaml"), config + &traces).unwrap();
    cluster.signal(3, "TERM");
    cluster.wait_ended(3).await;
    cluster.restart(3).await;
    // The last one stops a node.
    scripts::run(
        &cluster,
        "model_proxy",
        &[
            "requests",
            "fallbacks",
            "pools",
            "streams",
            "content",
            "codex",
            "limits",
            "holds",
            "scopes",
            "operator_limits",
            "stored",
            "items",
            "clients",
            "tools",
            "rates",
            "sessions",
            "runs",
            "stale",
            "nodes",
        ],
    )
    .await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn extended_a_pool_serves_fifty_agents_within_its_quotas() {
    scripts::run(&Cluster::start(65).await, "model_proxy", &["pool_load"]).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn extended_runs_serve_concurrent_calls_at_depth_three() {
    scripts::run(&Cluster::start_at(12_500, &[], &[]).await, "model_proxy", &["run_load"]).await;
}
