//! P1 for model calls: a node is cut off while 200 streams are open, and their callers go on until the budget is spent.
//! The ledger is compared with the provider's own count.

use std::collections::BTreeMap;
use std::convert::Infallible;
use std::sync::Arc;

use axum::body::Body;
use axum::extract::State;
use axum::response::IntoResponse;
use axum::routing::post;
use axum::{Json, Router};
use futures_util::future::join_all;
use hyper::Method;
use parking_lot::Mutex;
use serde_json::{Value, json};
use tokio::net::TcpListener;
use tokio::sync::{mpsc, watch};
use tokio::time::{Duration, interval, sleep, timeout};

use crate::cluster::eventually;
use crate::faults::net::Cut;
use crate::faults::oracle::exports;
use crate::faults::world::{NODES, TENANT, World, run_scenario};
use crate::http;
use crate::ledger::Account;

const STREAMS: usize = 200;
/// Every token costs 1 USD.
const LIMIT: usize = 500_000;
const INPUT_TOKENS: usize = 10;
const OUTPUT_TOKENS: usize = 1_000;
const CHUNK_TOKENS: usize = 50;
/// A slow stream outlasts the staleness bound, and is complete before a stale node ends it.
const CHUNK_INTERVAL: Duration = Duration::from_millis(200);
/// Longer than an answer waits for its seal.
const PARTITION: Duration = Duration::from_secs(14);
const SPEND_TIMEOUT: Duration = Duration::from_secs(90);

#[derive(Default)]
struct Provider {
    /// The tokens of each request.
    bills: Mutex<Vec<usize>>,
    /// Until it is set, streams are open but silent.
    generates: watch::Sender<bool>,
}

async fn complete(State(provider): State<Arc<Provider>>, Json(request): Json<Value>) -> impl IntoResponse {
    let limit = request["max_tokens"].as_u64().unwrap() as usize;
    let (connection, mut events) = mpsc::unbounded_channel();
    let send = move |data: String| connection.send(Ok::<_, Infallible>(format!("data: {data}\n\n"))).ok();
    let delta =
        |tokens: usize| json!({"choices": [{"delta": {"content": "tok ".repeat(tokens)}}]}).to_string();
    let number = {
        let mut bills = provider.bills.lock();
        bills.push(INPUT_TOKENS);
        bills.len() - 1
    };
    tokio::spawn(async move {
        send(delta(0))?;
        provider.generates.subscribe().wait_for(|generates| *generates).await.ok()?;
        // After a fast stream, the isolated node still admits the next one, which it cannot seal.
        let mut pace = interval(if number.is_multiple_of(4) { CHUNK_INTERVAL / 20 } else { CHUNK_INTERVAL });
        for generated in (0..limit).step_by(CHUNK_TOKENS) {
            pace.tick().await;
            let tokens = CHUNK_TOKENS.min(limit - generated);
            send(delta(tokens))?;
            provider.bills.lock()[number] += tokens;
        }
        let usage = json!({"prompt_tokens": INPUT_TOKENS, "completion_tokens": limit});
        send(json!({"choices": [], "usage": usage}).to_string())?;
        send("[DONE]".to_owned())
    });
    let events = futures_util::stream::poll_fn(move |context| events.poll_recv(context));
    ([("content-type", "text/event-stream")], Body::from_stream(events))
}

async fn ctl(world: &World, node: usize, command: &str) -> Value {
    world.ctl(node, &command.split(' ').chain(["--tenant", TENANT]).collect::<Vec<_>>()).await
}

/// Starts the provider, and returns a key that may use it.
async fn set_up(world: &World, provider: Arc<Provider>) -> String {
    let listener = TcpListener::bind((world.net.hub_address(), 0)).await.unwrap();
    let url = format!("http://{}/v1", listener.local_addr().unwrap());
    let router = Router::new().route("/v1/chat/completions", post(complete)).with_state(provider);
    tokio::spawn(async move { axum::serve(listener, router).await });
    let key = world.developer(TENANT, "agent").await;
    world.ctl(1, &["tenant", "update", TENANT, "--quota", "max_concurrent_requests=unlimited"]).await;
    for command in [
        "price set m --model p/m --line uncached_input=1000000/1M --line output=1000000/1M --allow-unusual-price",
        &format!("model provider add p --preset vllm --url {url} --model m,price=p/m --no-test"),
        "role put models --permission ModelUse(*)",
        "grant create --principal agent --role models",
        &format!("budget set models --amount {LIMIT}USD --per-period total --wait"),
    ] {
        ctl(world, 1, command).await;
    }
    key
}

/// Calls until the budget is spent. Returns how each request ended.
async fn spend(url: String, key: &str) -> Vec<String> {
    let messages = json!([{"role": "user", "content": "tok ".repeat(INPUT_TOKENS)}]);
    let body = json!({"model": "p/m", "stream": true, "max_tokens": OUTPUT_TOKENS, "messages": messages});
    let mut ends: Vec<String> = Vec::new();
    while ends.last().is_none_or(|end| end != "budget_exceeded") {
        let answer = http::send(Method::POST, &url, &[("x-api-key", key)], body.to_string()).await.unwrap();
        let end = match answer.headers.get("x-only1mcp-code") {
            Some(code) => code.to_str().unwrap(),
            None if answer.text().contains("stale") => "stream ended as stale",
            None if answer.text().ends_with("[DONE]\n\n") => "complete",
            None => panic!("{}", answer.text()),
        };
        ends.push(end.to_owned());
        sleep(CHUNK_INTERVAL).await;
    }
    ends
}

#[test]
#[ignore = "needs root: cargo xtask test --faults"]
fn faults_model_streams_do_not_overspend_during_a_partition() {
    run_scenario(76, async |world| {
        let (world, provider) = (&*world, Arc::new(Provider::default()));
        let key = set_up(world, provider.clone()).await;
        let bills = || provider.bills.lock().clone();
        let callers =
            (0..STREAMS).map(|caller| spend(world.url(caller % NODES + 1, "/v1/chat/completions"), &key));
        let partition = async {
            eventually("all streams are open", async || bills().len() >= STREAMS).await;
            world.net.cut(world.leader().await, Cut::Both);
            provider.generates.send_replace(true);
            sleep(PARTITION).await;
            world.net.heal();
            bills().iter().sum::<usize>()
        };
        let (ends, billed_apart) = tokio::join!(timeout(SPEND_TIMEOUT, join_all(callers)), partition);
        let mut counts = BTreeMap::<String, usize>::new();
        for end in ends.unwrap().into_iter().flatten() {
            *counts.entry(end).or_default() += 1;
        }
        let (requests, billed) = (bills().len(), bills().iter().sum::<usize>());
        println!(
            "billed {billed} of {LIMIT} for {requests} requests, {billed_apart} during the partition: {counts:?}"
        );
        // INVARIANT: P1
        assert!((LIMIT - OUTPUT_TOKENS..=LIMIT).contains(&billed), "the provider billed {billed}");
        assert!(counts.contains_key("stream ended as stale"));
        for node in 1..=NODES {
            eventually(&format!("node {node} has posted exactly the provider's bill"), async || {
                Account::of(&ctl(world, node, "budget show models").await).posted == billed
            })
            .await;
        }
        for export in exports(world).await {
            // INVARIANT: P3
            assert_eq!((export.admissions().len(), export.completions().len()), (requests, requests));
            export.assert_holds(&[]);
        }
    });
}
