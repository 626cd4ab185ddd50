//! A call that is cancelled while it waits for a permit leaves the queue and is recorded as withdrawn. The permit goes
//! to the next waiting call.

use hyper::Method;
use serde_json::json;
use tokio::task::JoinHandle;

use crate::audit::Export;
use crate::cluster::{Cluster, eventually};
use crate::gate::Gate;
use crate::http;
use crate::ledger::denials;
use crate::mcp::{Client, Exchange};

fn calling(client: &Client) -> JoinHandle<Exchange> {
    let mut client = client.clone();
    tokio::spawn(async move { client.call("gate__wait", json!({})).await })
}

/// Waits until the node has this many calls in flight.
async fn wait_in_flight(cluster: &Cluster, node: usize, count: f64) {
    eventually(&format!("{count} calls are in flight on node {node}"), async || {
        cluster.metric(node, "only1mcp_requests_in_flight").await == count
    })
    .await;
}

pub async fn cancelled_waiting_call_leaves_the_queue(cluster: &Cluster, gate: &Gate) {
    let one = ["tenant", "update", "acme", "--quota", "max_concurrent_requests=1", "--wait"];
    cluster.ctl(1, &one).await;
    let holder = cluster.client(1, &cluster.key("admin")).await;
    let waiter = cluster.client(2, &cluster.key("admin")).await;
    let home = cluster.client(3, &cluster.key("admin")).await;
    let holding = calling(&holder);
    eventually("the permit is in use", async || gate.held() == 1).await;

    // Cancelled by a message, on the node where the call waits and through another node.
    for through in [waiter.clone(), waiter.at(&cluster.mcp_url(3))] {
        let waiting = calling(&waiter);
        wait_in_flight(cluster, 2, 1.0).await;
        let cancel = json!({"jsonrpc": "2.0", "method": "notifications/cancelled",
                            "params": {"requestId": waiter.next_id + 1}});
        assert_eq!(through.post(&cancel.to_string()).await.unwrap().status, 202);
        let exchange = waiting.await.unwrap();
        assert_eq!(exchange.answer.get("id"), None, "{}", exchange.answer);
        wait_in_flight(cluster, 2, 0.0).await;
    }
    // Cancelled by a disconnect, on the session's home node and on another node.
    for client in [home.clone(), home.at(&cluster.mcp_url(1))] {
        let (url, bearer) = (client.url.clone(), client.bearer());
        let session = client.session.clone().unwrap();
        let leaving = tokio::spawn(async move {
            let headers = [
                ("authorization", bearer.as_str()),
                ("content-type", "application/json"),
                ("accept", "application/json, text/event-stream"),
                ("mcp-session-id", session.as_str()),
            ];
            let body = json!({"jsonrpc": "2.0", "id": 700, "method": "tools/call",
                              "params": {"name": "gate__wait", "arguments": {}}});
            http::open(Method::POST, &url, &headers, body.to_string()).await.map(drop)
        });
        let at = if client.url == home.url { 3 } else { 1 };
        let before = if at == 1 { 1.0 } else { 0.0 };
        // A call to a shared upstream runs on the node that received it.
        wait_in_flight(cluster, at, before + 1.0).await;
        leaving.abort();
        assert!(leaving.await.unwrap_err().is_cancelled());
        wait_in_flight(cluster, at, before).await;
    }
    assert_eq!(gate.held(), 1, "none of them was sent");
    let mut withdrawn = 0;
    for node in 1..=3 {
        withdrawn += denials(cluster, node, "withdrawn").await;
        assert_eq!(
            denials(cluster, node, "concurrency_exceeded").await,
            0,
            "no call may wait until its time is up"
        );
    }
    assert_eq!(withdrawn, 4);

    // A call that keeps waiting gets the permit.
    let last = calling(&waiter);
    wait_in_flight(cluster, 2, 1.0).await;
    gate.open();
    for call in [holding, last] {
        let exchange = call.await.unwrap();
        assert!(exchange.receipt().is_some(), "{}", exchange.answer);
    }
    eventually("the chain has each withdrawal", async || {
        let export = Export::of(cluster, 2).await;
        export.refusals("withdrawn") == 4 && export.admissions().len() == 2 && export.completions().len() == 2
    })
    .await;
}
