//! However a call ends, it is charged once and its hold ends. A limit of N allows exactly N calls, even if they are
//! cancelled, time out, lose their caller, or are broken off by their upstream.

use hyper::Method;
use serde_json::json;
use tokio::task::JoinSet;
use tokio::time::{Duration, sleep};

use crate::cluster::{BINARY, Cluster, eventually, is_alive};
use crate::gate::Gate;
use crate::http;
use crate::ledger::{account, denials, lift_quotas, wait_posted, wait_settled};
use crate::mcp::{Client, Exchange};

const BUDGET: &str = "scarce";
const NODES: [usize; 3] = [1, 2, 3];
/// The number of calls for each way to end.
const ROUNDS: usize = 8;
/// Six ways to end, and the calls that show that a broken upstream works again.
const LIMIT: usize = 6 * ROUNDS + 2 * ROUNDS;

struct World<'a> {
    cluster: &'a Cluster,
    gate: &'a Gate,
    /// A client on each node.
    clients: Vec<Client>,
    charged: usize,
}

impl World<'_> {
    fn client(&self, round: usize) -> Client {
        self.clients[round % NODES.len()].clone()
    }

    async fn at_the_gate(&self, calls: usize) {
        eventually(&format!("{calls} calls are at the upstream"), async || self.gate.held() == calls).await;
    }

    /// Waits until every node reports `calls` more as charged, and checks that nothing stays held.
    async fn assert_charged(&mut self, calls: usize) {
        self.charged += calls;
        wait_posted(self.cluster, &NODES, BUDGET, self.charged).await;
        for node in NODES {
            let seen = account(self.cluster, node, BUDGET).await;
            assert_eq!(seen.posted + seen.outstanding + seen.available, LIMIT, "node {node}: {seen:?}");
        }
    }
}

fn calling(mut client: Client, tool: &'static str) -> tokio::task::JoinHandle<Exchange> {
    tokio::spawn(async move { client.call(tool, json!({"ms": 60_000})).await })
}

async fn cancelled(world: &mut World<'_>) {
    for round in 0..ROUNDS {
        let client = world.client(round);
        let call = calling(client.clone(), "gate__wait");
        world.at_the_gate(1).await;
        let cancel = json!({"jsonrpc": "2.0", "method": "notifications/cancelled",
                            "params": {"requestId": client.next_id + 1}});
        assert_eq!(client.post(&cancel.to_string()).await.unwrap().status, 202);
        let exchange = call.await.unwrap();
        assert_eq!(exchange.answer.get("id"), None, "{exchange:?}");
        world.at_the_gate(0).await;
        world.assert_charged(1).await;
    }
}

async fn timed_out(world: &mut World<'_>) {
    let mut calls = JoinSet::new();
    for round in 0..ROUNDS {
        let mut client = world.client(round);
        // Calls of one session run at the same time, so each needs an id of its own.
        client.next_id = 500 + round as u64;
        calls.spawn(async move { client.call("brief__wait", json!({})).await });
    }
    for exchange in calls.join_all().await {
        assert_eq!(exchange.refusal(), Some("upstream_timeout"), "{exchange:?}");
    }
    world.at_the_gate(0).await;
    world.assert_charged(ROUNDS).await;
}

async fn disconnected(world: &mut World<'_>) {
    for round in 0..ROUNDS {
        let client = world.client(round);
        let node = round % NODES.len() + 1;
        let (url, key, session) = (client.url.clone(), client.key.clone(), client.session.clone().unwrap());
        let waiting = tokio::spawn(async move {
            let bearer = format!("Bearer {key}");
            let headers = [
                ("authorization", bearer.as_str()),
                ("content-type", "application/json"),
                ("accept", "application/json, text/event-stream"),
                ("mcp-session-id", session.as_str()),
            ];
            let body = json!({"jsonrpc": "2.0", "id": 700 + round, "method": "tools/call",
                              "params": {"name": "gate__wait", "arguments": {}}});
            http::open(Method::POST, &url, &headers, body.to_string()).await.map(drop)
        });
        world.at_the_gate(1).await;
        // This closes the connection.
        waiting.abort();
        assert!(waiting.await.unwrap_err().is_cancelled());
        // A disconnect is not a cancellation, so the call goes on.
        assert_eq!(world.cluster.metric(node, "only1mcp_requests_in_flight").await, 1.0);
        world.gate.open();
        world.at_the_gate(0).await;
        world.assert_charged(1).await;
        world.gate.close();
    }
}

async fn broken_off(world: &mut World<'_>) {
    for round in 0..ROUNDS {
        let mut client = world.client(round);
        let call = calling(client.clone(), "gate__wait");
        world.at_the_gate(1).await;
        world.gate.break_off();
        let exchange = call.await.unwrap();
        assert_eq!(exchange.refusal(), Some("upstream_failed"), "{exchange:?}");
        world.assert_charged(1).await;
        // The upstream must answer in between. Otherwise the gateway would stop sending calls to it.
        world.gate.open();
        assert!(client.call("gate__wait", json!({})).await.receipt().is_some());
        world.gate.close();
        world.assert_charged(1).await;
    }
}

/// Calls whose upstream is a child process that is killed during the call.
async fn killed(world: &mut World<'_>) {
    let pids = world.cluster.path("children");
    let script = format!("echo $$ >> {}; exec {BINARY} demo --stdio", pids.display());
    let add = ["upstream", "add", "--tenant", "acme", "child", "--command", "/bin/sh"];
    std::fs::write(&pids, "").unwrap();
    let sandbox = ["--allow-read", BINARY, "--allow-write", pids.to_str().unwrap()];
    let add = [&add[..], &sandbox, &["--arg", "-c", "--arg", &script, "--wait"]].concat();
    world.cluster.ctl(1, &add).await;
    for round in 0..ROUNDS {
        let node = round % NODES.len() + 1;
        let mut client = world.client(round);
        let answer = client.call("child__echo", json!({"text": "here"})).await;
        assert!(answer.receipt().is_some(), "{answer:?}");
        let call = calling(client, "child__slow");
        eventually("the call is under way", async || {
            world.cluster.metric(node, "only1mcp_requests_in_flight").await == 1.0
        })
        .await;
        // A process killed before it got the call is started again, and killed again.
        eventually("the call is over", async || {
            sleep(Duration::from_millis(100)).await;
            let pid = std::fs::read_to_string(&pids).unwrap().lines().last().unwrap().to_owned();
            if !call.is_finished() && is_alive(pid.parse().unwrap()) {
                std::process::Command::new("kill").args(["-KILL", &pid]).status().unwrap();
            }
            call.is_finished()
        })
        .await;
        let exchange = call.await.unwrap();
        assert_eq!(exchange.refusal(), Some("upstream_failed"), "{exchange:?}");
        world.assert_charged(2).await;
    }
}

/// Calls that wait for a limit held by others, and whose callers disconnect.
async fn disconnected_while_waiting(world: &mut World<'_>) {
    // All that is left is held by calls at the upstream, so every further call waits.
    let left = LIMIT - world.charged;
    assert_eq!(left, ROUNDS);
    let mut holding = JoinSet::new();
    for number in 0..left {
        let mut client = world.client(number);
        client.next_id = 800 + number as u64;
        holding.spawn(async move { client.call("gate__wait", json!({})).await });
    }
    world.at_the_gate(left).await;
    let withdrawn = async || {
        let mut sum = 0;
        for node in NODES {
            sum += denials(world.cluster, node, "withdrawn").await;
        }
        sum
    };
    let withdrawn_before = withdrawn().await;
    for round in 0..ROUNDS {
        let mut client = world.client(round);
        client.next_id = 900 + round as u64;
        let node = round % NODES.len() + 1;
        let before = world.cluster.metric(node, "only1mcp_requests_in_flight").await;
        let waiting = tokio::spawn(async move { client.try_call("gate__wait", json!({})).await.map(drop) });
        eventually("the call waits", async || {
            world.cluster.metric(node, "only1mcp_requests_in_flight").await > before
        })
        .await;
        waiting.abort();
        let _ = waiting.await;
        eventually("it left the queue", async || {
            world.cluster.metric(node, "only1mcp_requests_in_flight").await == before
        })
        .await;
    }
    let left_in_time = withdrawn().await - withdrawn_before;
    assert_eq!(left_in_time, ROUNDS as u64, "each left the queue before its time was up");
    world.gate.open();
    for exchange in holding.join_all().await {
        assert!(exchange.receipt().is_some(), "{exchange:?}");
    }
    world.assert_charged(left).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn extended_each_call_is_charged_once_however_it_ends() {
    let (cluster, gate) = (&Cluster::start(85).await, &Gate::start().await);
    gate.register(cluster, "gate", &[]).await;
    lift_quotas(cluster).await;
    gate.register(cluster, "brief", &["--call-timeout", "2s"]).await;
    let amount = format!("{LIMIT}calls");
    let set = ["budget", "set", BUDGET, "--amount", &amount, "--per-period", "total", "--tenant", "acme"];
    cluster.ctl(1, &[&set[..], &["--wait"]].concat()).await;
    let mut clients = Vec::new();
    for node in NODES {
        clients.push(cluster.client(node, &cluster.key("admin")).await);
    }
    let mut world = World { cluster, gate, clients, charged: 0 };
    cancelled(&mut world).await;
    timed_out(&mut world).await;
    disconnected(&mut world).await;
    broken_off(&mut world).await;
    killed(&mut world).await;
    disconnected_while_waiting(&mut world).await;
    // All of them were admitted, so none took more than its share. Nothing is left for another call.
    assert_eq!(world.charged, LIMIT);
    wait_settled(world.cluster, &NODES, BUDGET, LIMIT).await;
    for round in 0..NODES.len() {
        let refused = world.client(round + 100).call("gate__wait", json!({})).await;
        assert_eq!(refused.refusal(), Some("budget_exceeded"), "{refused:?}");
    }
}
