//! The circuit breaker of an upstream with one URL.

use futures_util::future::join_all;
use only1mcp_domain::model::Upstream;
use only1mcp_gateway::Health;
use serde_json::json;

use super::server::*;
use crate::client::Client;
use crate::scripted::Scripted;
use crate::world::{http, until};

async fn time_out(client: &Client, tool: &str) {
    for answer in join_all((0..5).map(|id| client.call(id, tool, json!({})))).await {
        assert_eq!(answer["error"]["data"]["code"], "upstream_timeout", "{answer}");
    }
}

#[tokio::test]
async fn hung_upstream_fails_fast_and_recovers() {
    join_all([("sessions", "tools/call"), ("modern", "tools/call"), ("api", "GET")].map(
        async |(path, method)| {
            let servers = [Server::new()];
            let world =
                with_quick_checks(Upstream { call_timeout_ms: 1_500, ..over(&servers, path, false) }).await;
            let (client, health) = (world.ann().await, || world.gateway.upstream_health().remove(0));
            served_by(&servers, &client, "up__who").await;
            assert_eq!(servers[0].count("ping") + servers[0].count("OPTIONS"), 0, "no checks while it works");
            servers[0].hangs.send_replace(true);
            time_out(&client, "up__who").await;
            until("the open circuit", || health().is_circuit_open).await;
            let answer = world.ann().await.call(1, "up__who", json!({})).await;
            assert_eq!(answer["error"]["data"]["code"], "upstream_failed");
            assert_eq!(answer["error"]["data"]["circuit_open"], true);
            assert!(matches!(health().health, Health::Failing { .. }));
            assert_eq!(servers[0].count(method), 6);
            servers[0].hangs.send_replace(false);
            until("its recovery", || health().health == Health::Ok).await;
            served_by(&servers, &client, "up__who").await;
        },
    ))
    .await;
}

#[tokio::test]
async fn failures_of_one_caller_do_not_open_the_circuit() {
    let servers = [Server::new()];
    let world =
        with_quick_checks(Upstream { call_timeout_ms: 1_500, ..over(&servers, "sessions", true) }).await;
    let client = world.ann().await;
    time_out(&client, "up__slow").await;
    until("a check and a ping", || servers[0].count("ping") >= 2).await;
    assert_eq!(world.gateway.upstream_health()[0].health, Health::Ok);
    for status in [401, 429, 500, 502, 503, 504].repeat(5) {
        let answer = client.call(1, "up__status", json!({"status": status})).await;
        assert_eq!(answer["error"]["data"]["code"], "upstream_failed");
        assert!(answer["error"]["data"]["circuit_open"].is_null());
    }
    served_by(&servers, &world.ann().await, "up__who").await;
    assert_eq!(servers[0].count("initialize"), 1);
}

#[tokio::test]
async fn hung_session_of_a_responding_server_is_replaced() {
    let upstream = Scripted::new(|message| {
        Box::pin(async move {
            if message["id"] == "health-check" {
                crate::scripted::status(400)
            } else {
                std::future::pending().await
            }
        })
    })
    .await;
    let world = with_quick_checks(Upstream { call_timeout_ms: 1_000, ..http("up", upstream.addr) }).await;
    let client = world.ann().await;
    time_out(&client, "up__who").await;
    until("the failed ping", || world.gateway.upstream_health()[0].health != Health::Ok).await;
    error_code(&client, "up__who").await;
    assert_eq!(*upstream.initialized.lock(), 2);
}
