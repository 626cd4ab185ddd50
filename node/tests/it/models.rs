//! The model APIs. The scripts in `peers/model_proxy/` play both the client and the provider.

use hyper::Method;

use crate::cluster::Cluster;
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
