//! Measures the loss of one of three replicas under load, with the default health checks and concurrency.

use std::cell::Cell;

use futures_util::future::join_all;
use only1mcp_domain::model::Upstream;
use only1mcp_gateway::Health;
use serde_json::json;
use tokio::time::{Duration, Instant, sleep};

use super::server::*;
use crate::world::{World, until};

async fn measure(hangs: bool, is_shared: bool, callers: usize) {
    let mut servers = Server::three();
    let up =
        Upstream { concurrency_max: 64, call_timeout_ms: 8_000, ..over(&servers, "sessions", is_shared) };
    let world = World::with(1, vec![up], |config| config.sessions_per_principal_max = callers).await;
    let clients = join_all((0..callers).map(|_| world.ann())).await;
    let (is_over, victim) = (Cell::new(false), servers[0].addr.to_string());
    let load = join_all(clients.iter().map(async |client| {
        let mut answers = Vec::new();
        while !is_over.get() {
            answers.push(client.call(1, "up__work", json!({})).await);
        }
        answers
    }));
    let fault = async {
        while servers[0].count("tools/call") <= callers {
            sleep(Duration::from_millis(10)).await;
        }
        let began = Instant::now();
        if hangs {
            servers[0].hangs.send_replace(true);
        } else {
            servers[0].kill();
        }
        until("the failure", || matches!(replica_health(&world, 0), Health::Failing { .. })).await;
        let took = began.elapsed();
        sleep(Duration::from_secs(1)).await;
        is_over.set(true);
        took
    };
    let (answers, took) = tokio::join!(load, fault);
    let (failed, answered): (Vec<_>, Vec<_>) =
        answers.iter().flatten().partition(|answer| answer["result"].is_null());
    let by_victim = answered.iter().filter(|answer| answer["result"]["content"][0]["text"] == victim).count();
    let unanswered = servers[0].count("tools/call") - by_victim;
    println!(
        "{}, {}, {callers} callers: {} answered, {} failed, {unanswered} read by it and not answered, out after {took:.2?}",
        if hangs { "hung" } else { "killed" },
        if is_shared { "shared" } else { "per session" },
        answered.len(),
        failed.len(),
    );
    let elsewhere = servers[1].count("tools/call") + servers[2].count("tools/call");
    assert_eq!(elsewhere, answered.len() - by_victim, "a call failed at a working replica, or ran twice");
    if hangs {
        assert_eq!(failed.len(), unanswered, "{:?}", failed.last());
    } else {
        // A killed server does not read the calls that were already written to its sockets.
        assert!(failed.len() >= unanswered);
        assert!(failed.iter().all(|answer| answer.to_string().contains("connection broke")), "{failed:?}");
    }
    world.shutdown().await;
}

#[tokio::test]
async fn extended_only_calls_sent_to_a_lost_replica_fail() {
    for hangs in [false, true] {
        for (is_shared, callers) in [(false, 24), (true, 24), (false, 240), (true, 240)] {
            Box::pin(measure(hangs, is_shared, callers)).await;
        }
    }
}
