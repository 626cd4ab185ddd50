//! A call that uses more than the bound declared for its tool. It is charged in full, reported in the audit trail and
//! to a webhook, and raises the hold of later calls.

use only1mcp_domain::money::PicoUsd;
use serde_json::{Value, json};
use tokio::net::TcpListener;

use crate::audit::Export;
use crate::cluster::{Cluster, eventually};
use crate::webhooks::Receiver;

const TENANT: [&str; 2] = ["--tenant", "acme"];
/// The declared bound of a call. Units: bytes of its answer, each of which costs a dollar.
const BOUND: i128 = 200;
/// Above the bound, but within a node's allowance. Units: bytes.
const WITHIN: usize = 250;
/// Above any allowance of a node. Units: bytes.
const LONG: usize = 50_000;
const PICO: i128 = 1_000_000_000_000;

async fn set(cluster: &Cluster, command: &str) -> Value {
    let words: Vec<&str> = command.split(' ').collect();
    cluster.ctl(1, &[&words[..], &TENANT, &["--wait"]].concat()).await
}

async fn call(cluster: &Cluster, node: usize, bytes: usize) {
    let mut client = cluster.client(node, &cluster.key("admin")).await;
    let exchange = client.call("demo__echo", json!({"text": "x".repeat(bytes)})).await;
    assert!(exchange.receipt().is_some(), "{}", exchange.answer);
}

/// A field of the budget, as a node reports it. Units: dollars.
async fn posted(cluster: &Cluster, node: usize, field: &str) -> i128 {
    let shown = cluster.ctl(node, &[&["budget", "show", "money"][..], &TENANT].concat()).await;
    shown[0][field].as_str().map_or(0, |amount| PicoUsd::parse(amount).unwrap().0 / PICO)
}

/// The amounts in the details `name` of these events, in order. Units: dollars.
async fn details(cluster: &Cluster, action: &str, name: &str) -> Vec<i128> {
    let export = Export::of(cluster, 2).await;
    let of = export.events.iter().map(|line| &line["event"]).filter(|event| event["action"] == action);
    let details = of.flat_map(|event| event["details"].as_array().unwrap());
    let named = details.filter(|detail| detail[0].as_str().unwrap().starts_with(name));
    named.map(|detail| detail[1].as_str().unwrap().parse::<i128>().unwrap() / PICO).collect()
}

pub async fn usage_above_the_declared_bound_is_charged_and_reported(cluster: &Cluster) {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let url = format!("http://{}/overruns", listener.local_addr().unwrap());
    let receiver = Receiver::default();
    receiver.listen(listener);
    set(cluster, "price set echo --tools demo__echo --line byte=1").await;
    let metering = "price metering set echo --tools demo__echo --model demo/echo --usage byte --bound";
    set(cluster, &format!("{metering} byte={BOUND}")).await;
    set(cluster, "budget set money --amount 1000000USD --per-period total").await;
    let made = set(cluster, &format!("webhook set overruns --event overrun --url {url}")).await;
    let secret = made["secret"].as_str().unwrap().to_owned();

    // Calls on `node`, and returns the charge as seen on `next`, where the next call goes.
    let charged = async |node, bytes: usize, next| {
        let before = posted(cluster, next, "posted").await;
        call(cluster, node, bytes).await;
        let more = async || posted(cluster, next, "posted").await - before;
        eventually("the call is posted", async || more().await >= bytes as i128).await;
        more().await
    };
    let first = charged(1, 1, 2).await;
    assert!(first <= BOUND, "{first} bytes are within the bound");
    let second = charged(2, WITHIN, 2).await;
    assert!(
        second > BOUND && posted(cluster, 2, "overrun").await == 0,
        "{second}: the node's allowance covers it"
    );
    let third = charged(2, LONG, 3).await;
    // The rest of the node's allowance covers a part.
    let uncovered = posted(cluster, 3, "overrun").await;
    assert!(uncovered > 0 && uncovered < third - second, "{uncovered} of {third}");
    // A short call on a node that did not see the overrun holds the raised bound, too.
    charged(3, 1, 3).await;

    eventually("the webhook receives both overruns", async || receiver.count() > 1).await;
    let messages = receiver.messages(&secret);
    let beyond = [second - BOUND, third - second];
    assert_eq!(messages.len(), 2, "the last call was within its raised hold: {messages:?}");
    let sums = [first + second, first + second + third];
    for (message, (beyond, sum)) in messages.iter().zip(beyond.into_iter().zip(sums)) {
        assert_eq!((&message["type"], &message["kind"]), (&json!("budget.overrun"), &json!("overrun")));
        assert_eq!((&message["limit"], &message["measure"]), (&json!("budget/money"), &json!("cost")));
        let amount = |field: &str| PicoUsd::parse(message[field].as_str().unwrap()).unwrap().0 / PICO;
        assert_eq!((amount("overrun"), amount("posted")), (beyond, sum));
    }
    let held = "held acme budget/money";
    eventually("all are on record", async || details(cluster, "tools/call", held).await.len() == 4).await;
    assert_eq!(details(cluster, "tools/call", held).await, [BOUND, BOUND, second, third]);
    assert_eq!(details(cluster, "budget.overrun", "beyond_the_hold").await, beyond);
    assert_eq!(details(cluster, "budget.overrun", "beyond_what_was_lent").await, [0, uncovered]);
}
