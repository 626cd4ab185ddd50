//! Which replica gets a call, and what happens when it fails.

use std::collections::BTreeSet;

use only1mcp_gateway::Health;
use serde_json::json;

use super::server::*;
use crate::world::{World, until};

#[tokio::test]
async fn load_is_spread_and_sessions_stay_until_their_replica_dies() {
    for path in ["sessions", "modern", "api"] {
        for is_shared in [false, true] {
            let mut servers = Server::three();
            // Only the first health check runs, so the calls themselves find the dead replica.
            let up = vec![over(&servers, path, is_shared)];
            let world = World::with(1, up, |config| config.health_check_interval_ms = 600_000).await;
            let (clients, mut all) =
                ([world.ann().await, world.ann().await, world.ann().await], BTreeSet::new());
            for client in &clients {
                let mut own = BTreeSet::new();
                for _ in 0..3 {
                    own.insert(served_by(&servers, client, "up__who").await);
                }
                assert_eq!(own.len(), if is_shared { 3 } else { 1 }, "{path}");
                all.extend(own);
            }
            assert_eq!(all.len(), 3, "{path}");
            servers[0].kill();
            for client in &clients {
                client.ask(2, "ping", json!({})).await;
                assert_ne!(served_by(&servers, client, "up__who").await, 0);
                assert_eq!(client.names("tools/list", "tools").await, ["up__who"]);
            }
            assert_eq!(world.fake.admitted.lock().len(), 12, "one admission for each call");
            assert!(matches!(replica_health(&world, 0), Health::Failing { .. }));
            assert_eq!(world.gateway.upstream_health()[0].health, Health::Ok);
        }
    }
}

#[tokio::test]
async fn call_that_was_received_is_never_repeated() {
    let mut servers = Server::three();
    let world = World::new(vec![over(&servers, "sessions", true)]).await;
    let client = world.ann().await;
    let kill = async {
        until("the call", || servers.iter().any(|server| server.count("tools/call") == 1)).await;
        servers.iter_mut().find(|server| server.count("tools/call") == 1).unwrap().kill();
    };
    assert_eq!(tokio::join!(error_code(&client, "up__slow"), kill).0, "upstream_failed");
    for status in [500, 502, 503, 504] {
        let answer = client.call(1, "up__status", json!({"status": status})).await;
        assert_eq!(answer["error"]["message"], format!("upstream up answered HTTP {status}"));
    }
    assert_eq!(servers.iter().map(|server| server.count("tools/call")).sum::<usize>(), 5);
}

#[tokio::test]
async fn handshake_leaves_a_hung_replica_which_returns_later() {
    let servers = Server::three();
    servers[0].hangs.send_replace(true);
    let world = with_quick_checks(over(&servers, "sessions", false)).await;
    assert_ne!(served_by(&servers, &world.ann().await, "up__who").await, 0);
    assert_eq!(servers[0].count("initialize"), 1);
    servers[0].hangs.send_replace(false);
    until("its return", || replica_health(&world, 0) == Health::Ok).await;
}

#[tokio::test]
async fn subscriptions_move_and_lost_state_is_reported() {
    let mut servers = Server::three();
    let mut up = over(&servers, "sessions", false);
    up.handling.stateful = true;
    let world = with_quick_checks(up).await;
    let client = world.ann().await;
    client.ask(1, "resources/subscribe", json!({"uri": "up+file:///a"})).await;
    assert_eq!(served_by(&servers, &client, "up__who").await, 0);
    servers[0].kill();
    until("the subscription", || servers[1..].iter().any(|server| server.count("resources/subscribe") > 0))
        .await;
    assert_eq!(error_code(&client, "up__who").await, "upstream_state_lost");
}

#[tokio::test]
async fn tasks_and_rounds_stay_at_their_replica() {
    let servers = Server::three();
    for is_shared in [false, true] {
        assert_tasks_are_found(over(&servers, "sessions", is_shared), false).await;
        assert_tasks_are_found(over(&servers, "modern", is_shared), true).await;
    }
    let world = World::new(vec![over(&servers, "modern", true)]).await;
    assert_eq!(served_by(&servers, &world.ann().await, "up__rounds").await, 0);
}

#[tokio::test]
async fn checks_end_while_a_superseded_state_is_still_held() {
    let servers = Server::three();
    let mut up = over(&servers, "sessions", true);
    let world = with_quick_checks(up.clone()).await;
    served_by(&servers, &world.ann().await, "up__who").await;
    until("a check", || servers[2].count("ping") > 1 && replica_health(&world, 2) == Health::Ok).await;
    // The change is not announced, so the pool keeps the former state.
    up.description = "changed".to_owned();
    *world.fake.upstreams.lock() = vec![up.into()];
    until("the end", || replica_health(&world, 2) == Health::Unknown).await;
}

#[tokio::test]
async fn health_becomes_unknown_when_checks_end() {
    let servers = Server::three();
    let world = World::with(1, vec![over(&servers, "sessions", true)], |config| {
        (config.health_check_interval_ms, config.health_check_idle_ms) = (20, 200);
    })
    .await;
    served_by(&servers, &world.ann().await, "up__who").await;
    until("the end", || servers[2].count("ping") > 1 && replica_health(&world, 2) == Health::Unknown).await;
}
