//! A seeded run of metered calls with rejections, outages and a leader kill, compared with the upstream's own account.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering::SeqCst};

use axum::Router;
use axum::extract::State;
use axum::http::StatusCode;
use axum::response::{IntoResponse as _, Response};
use axum::routing::post;
use futures_util::future::join_all;
use only1mcp_domain::hash::Sha3;
use only1mcp_domain::money::PicoUsd;
use parking_lot::Mutex;
use serde_json::{Value, json};
use tokio::net::TcpListener;
use tokio::sync::oneshot;

use crate::audit::Export;
use crate::cluster::{Cluster, eventually};
use crate::ledger::lift_quotas;
use crate::mcp::{Client, VERSION};

const CLUSTER: u16 = 79;
const SEED: u64 = 1;
const CALLS: u64 = 10_000;
const CLIENTS: usize = 48;
const MICRO_USD: i128 = 1_000_000;
/// Both bounds at the prices of `large`.
const HOLD: i128 = (1_000 * 10 + 1_000 * 30) * MICRO_USD;
const SETUP: [&str; 7] = [
    "tenant update acme --tag-from-call n --quota max_tokens_per_day=unlimited",
    "price set small --tenant acme --model maker/small --line uncached_input=1/1M --line output=3/1M",
    "price set large --tenant acme --model maker/large --line uncached_input=10/1M --line output=30/1M",
    "price set huge --tenant acme --model maker/huge --line uncached_input=20/1M --line output=60/1M",
    "price metering set llm --tenant acme --tools llm__* --model maker/small --model maker/large --model-pointer /model \
     --usage uncached_input=/in --usage output=/out --total /total --bound uncached_input=1000 --bound output=1000",
    "budget set money --tenant acme --amount 10000USD --per-period total",
    "budget set tokens --tenant acme --amount 1000000000tokens --per-period total",
];

/// What the upstream bills for one call.
#[derive(Clone, Copy, Default)]
struct Billed {
    pico_usd: i128,
    tokens: u64,
    is_unreported: bool,
}

/// By the number of the call.
type Bill = Arc<Mutex<BTreeMap<u64, Billed>>>;

async fn respond(State(bill): State<Bill>, body: String) -> Response {
    let message: Value = serde_json::from_str(&body).unwrap();
    let reply = |member: &str, value: Value| {
        let text = json!({"jsonrpc": "2.0", "id": message["id"], member: value}).to_string();
        ([("content-type", "application/json")], text).into_response()
    };
    let n = match message["method"].as_str().unwrap() {
        "tools/call" => message["params"]["arguments"]["n"].as_u64().unwrap(),
        "tools/list" => {
            return reply("result", json!({"tools": [{"name": "ask", "inputSchema": {"type": "object"}}]}));
        }
        "initialize" => {
            let info = json!({"name": "llm", "version": "1"});
            return reply(
                "result",
                json!({"protocolVersion": VERSION, "capabilities": {"tools": {}}, "serverInfo": info}),
            );
        }
        "ping" => return reply("result", json!({})),
        _ => return StatusCode::ACCEPTED.into_response(),
    };
    let [fate, model, input, output, ..] = Sha3::digest(format!("{SEED} {n}").as_str()).0.map(u64::from);
    let (model, rate) = match model {
        0 => ("huge", 20),
        1..100 => ("maker/large-2026-01-31", 10),
        _ => ("small", 1),
    };
    let tokens = input + output;
    let usage = json!({"model": model, "in": input, "out": output, "total": tokens});
    let (response, is_unreported) = match fate {
        0..8 => return StatusCode::TOO_MANY_REQUESTS.into_response(),
        8..12 => return StatusCode::UNAUTHORIZED.into_response(),
        12..20 => return reply("error", json!({"code": -32602, "message": "invalid"})),
        20 => (StatusCode::INTERNAL_SERVER_ERROR.into_response(), true),
        21 => (reply("result", json!({"content": []})), true),
        22..30 => (reply("error", json!({"code": -32603, "message": "failed", "data": usage})), false),
        30..50 => {
            let partial = json!({"model": model, "in": input, "total": tokens});
            (reply("result", json!({"content": [], "structuredContent": partial})), false)
        }
        _ => (reply("result", json!({"content": [], "structuredContent": usage})), false),
    };
    let pico_usd = i128::from(input + 3 * output) * rate * MICRO_USD;
    bill.lock().insert(n, Billed { pico_usd, tokens, is_unreported });
    response
}

/// Starts the upstream. Returns a future that stops it.
async fn serve(address: SocketAddr, bill: Bill) -> impl Future<Output = ()> {
    let (stop, stopped) = oneshot::channel();
    let router = Router::new().route("/mcp", post(respond)).with_state(bill);
    let server = axum::serve(TcpListener::bind(address).await.unwrap(), router);
    let server =
        tokio::spawn(server.with_graceful_shutdown(async { stopped.await.unwrap_or(()) }).into_future());
    async move {
        stop.send(()).unwrap();
        server.await.unwrap().unwrap();
    }
}

#[derive(Default)]
struct Load {
    next: AtomicU64,
    /// The calls that were answered and not refused by the gateway.
    admitted: AtomicU64,
}

impl Load {
    /// Returns whether the call had a result; `None` if its node is gone.
    async fn call(&self, client: &mut Client) -> Option<bool> {
        let n = self.next.fetch_add(1, SeqCst);
        let params = json!({"name": "llm__ask", "arguments": {"n": n}, "_meta": {"only1mcp/tags": {"n": n.to_string()}}});
        let exchange = client.try_request("tools/call", params).await.ok()?;
        let is_admitted =
            exchange.status == 200 && matches!(exchange.refusal(), None | Some("upstream_failed"));
        self.admitted.fetch_add(u64::from(is_admitted), SeqCst);
        assert!(n < 3 * CALLS, "most calls are refused: {}", exchange.answer);
        Some(exchange.receipt().is_some())
    }

    async fn run_to(&self, count: u64, clients: &mut [Client]) {
        join_all(clients.iter_mut().map(|client| async move {
            while self.admitted.load(SeqCst) < count && self.call(client).await.is_some() {}
        }))
        .await;
    }
}

fn usd(value: &Value) -> i128 {
    PicoUsd::parse(value.as_str().unwrap()).unwrap().0
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn extended_known_outcomes_match_the_upstreams_account_and_others_are_marked() {
    let mut cluster = Cluster::start(CLUSTER).await;
    let (bill, load) = (Bill::default(), Load::default());
    let address = SocketAddr::from(([127, 0, 0, 1], 20_098 + 100 * CLUSTER));
    let mut stop = serve(address, bill.clone()).await;
    lift_quotas(&cluster).await;
    let add = format!(
        "upstream add llm --tenant acme --url http://{address}/mcp --shared-stateless --concurrency 100"
    );
    for command in [add.as_str()].into_iter().chain(SETUP) {
        cluster.ctl(1, &command.split(' ').chain(["--wait"]).collect::<Vec<_>>()).await;
    }
    let mut clients = Vec::new();
    for n in 0..CLIENTS {
        clients.push(cluster.client(n % 3 + 1, &cluster.key("admin")).await);
    }
    for outage_at in [2_000, 4_000] {
        load.run_to(outage_at, &mut clients).await;
        stop.await;
        load.run_to(outage_at + 200, &mut clients).await;
        stop = serve(address, bill.clone()).await;
        for client in &mut clients[..3] {
            eventually("the upstream is used again", async || load.call(client).await == Some(true)).await;
        }
    }
    let leader = cluster.leader().await;
    tokio::join!(load.run_to(CALLS, &mut clients), async {
        eventually("the run goes on", async || load.admitted.load(SeqCst) > 6_000).await;
        cluster.kill(leader);
    });
    cluster.restart(leader).await;
    stop.await;

    let bill = bill.lock().clone();
    let number = |record: &Value| record["tags"]["n"].as_str().unwrap().parse::<u64>().unwrap();
    let mut records = BTreeMap::new();
    eventually("every billed call has a record", async || {
        let exported = cluster.ctl(1, &["cost", "export", "--tenant", "acme"]).await;
        records.clear();
        for line in exported.as_str().unwrap().lines() {
            let record: Value = serde_json::from_str(line).unwrap();
            assert!(records.insert(number(&record), record).is_none(), "charged twice: {line}");
        }
        records.len() as u64 >= CALLS && bill.keys().all(|n| records.contains_key(n))
    })
    .await;
    let (mut exact, mut free, mut unreported, mut interrupted) = (0, 0, 0, 0);
    for (n, record) in &records {
        let billed = bill.get(n).copied().unwrap_or_default();
        let charge =
            record["charges"].as_array().unwrap().iter().find(|charge| charge["limit"] == "budget/tokens");
        let tokens: u64 = charge.map_or(0, |charge| charge["amount"].as_str().unwrap().parse().unwrap());
        let charged = (record["basis"].as_str().unwrap(), usd(&record["cost_usd"]), tokens);
        if billed.is_unreported || (charged.0 == "hold" && record["node"] == leader) {
            assert_eq!(charged, ("hold", HOLD, 2_000), "{record}");
            *(if billed.is_unreported { &mut unreported } else { &mut interrupted }) += 1;
        } else {
            assert_eq!(charged, ("reported", billed.pico_usd, billed.tokens), "{record}");
            *(if bill.contains_key(n) { &mut exact } else { &mut free }) += 1;
        }
    }
    println!(
        "{exact} exact, {free} rejected or not sent, {unreported} unreported, {interrupted} interrupted"
    );
    assert!(exact > 7_000 && free > 1_000 && unreported > 0 && interrupted <= 2 * CLIENTS);
    let budget = cluster.ctl(1, &["budget", "show", "money", "--tenant", "acme"]).await;
    assert_eq!(
        usd(&budget[0]["posted"]),
        records.values().map(|record| usd(&record["cost_usd"])).sum::<i128>()
    );
    let export = Export::of(&cluster, 1).await;
    let overruns =
        export.events.iter().map(|line| &line["event"]).filter(|event| event["action"] == "budget.overrun");
    let named = overruns
        .filter(|event| event["details"].as_array().unwrap().contains(&json!(["overrun_model", "huge"])));
    let undeclared = records.values().filter(|record| record["model"] == "huge").count();
    assert!(undeclared > 0);
    assert_eq!(named.count(), undeclared);
}
