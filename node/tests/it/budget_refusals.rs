//! A call refused for a budget: what its caller, the audit trail and the metrics show.

use serde_json::{Value, json};
use tokio::task::JoinSet;
use tokio::time::Instant;

use crate::cluster::{Cluster, eventually};
use crate::gate::Gate;
use crate::ledger::{denials, wait_settled};
use crate::mcp::Client;

const BUDGET: &str = "daily";
const NODES: [usize; 3] = [1, 2, 3];
const CLIENTS: usize = 8;
const CALLS: usize = 60;
/// Events of one kind of refusal in a second: ten single ones, and one that counts the rest.
const EVENTS_PER_SECOND: u64 = 11;
/// Records that a node proposes without any call, such as its reports of settled calls.
const OTHERS_PER_SECOND: u64 = 2;

#[expect(clippy::disallowed_methods, reason = "the answer's time is compared with the caller's clock")]
fn now_ms() -> u64 {
    let since = std::time::SystemTime::now().duration_since(std::time::UNIX_EPOCH);
    u64::try_from(since.unwrap().as_millis()).unwrap()
}

async fn refused(client: &mut Client, code: &str) {
    let exchange = client.call("gate__wait", json!({})).await;
    assert_eq!(exchange.refusal(), Some(code), "{exchange:?}");
    let data = &exchange.answer["error"]["data"];
    assert_eq!(data["limit"], "budget/daily", "{data}");
    assert_eq!(data["retry"], code == "budget_unavailable", "{data}");
    let resets_at = data["resets_at_ms"].as_u64().unwrap_or_else(|| panic!("no time in {data}"));
    assert!(resets_at > now_ms(), "the reset lies in the past: {data}");
}

pub async fn exhausted_budget_is_refused_without_a_proposal(cluster: &Cluster, gate: &Gate) {
    let set = ["budget", "set", BUDGET, "--amount", "2calls", "--per-period", "day", "--tenant", "acme"];
    cluster.ctl(1, &[&set[..], &["--wait"]].concat()).await;

    let unavailable_before = denials(cluster, 2, "budget_unavailable").await;
    let exceeded_before = denials(cluster, 2, "budget_exceeded").await;
    let counted = async || {
        let unavailable = denials(cluster, 2, "budget_unavailable").await - unavailable_before;
        (unavailable, denials(cluster, 2, "budget_exceeded").await - exceeded_before)
    };
    // Both calls are open on one node. Their holds may still be returned, so the budget is not exceeded.
    let holder = cluster.client(1, &cluster.key("admin")).await;
    let mut open = JoinSet::new();
    for number in 0..2 {
        let mut client = holder.clone();
        client.next_id = 100 + number;
        open.spawn(async move { client.call("gate__wait", json!({})).await });
    }
    eventually("both calls are at the upstream", async || gate.held() == 2).await;
    let mut client = cluster.client(2, &cluster.key("admin")).await;
    refused(&mut client, "budget_unavailable").await;
    let denied = ["audit", "query", "--tenant", "acme", "--kind", "AccessDenied"];
    eventually("the event names the limit and its reset", async || {
        let events = cluster.ctl(1, &denied).await;
        let details = |event: &Value| event["event"]["details"].as_array().cloned().unwrap_or_default();
        let named = |wanted: &str, has: &dyn Fn(&str) -> bool| {
            let all = events.as_array().into_iter().flatten().flat_map(details);
            all.into_iter().any(|detail| detail[0] == wanted && has(detail[1].as_str().unwrap()))
        };
        named("limit", &|limit| limit.starts_with("acme budget/daily from "))
            && named("resets_at_ms", &|at| at.parse::<u64>().unwrap() > now_ms())
    })
    .await;
    assert_eq!(counted().await, (1, 0), "the metrics count the two reasons separately");
    gate.open();
    for exchange in open.join_all().await {
        assert!(exchange.receipt().is_some(), "{exchange:?}");
    }
    wait_settled(cluster, &NODES, BUDGET, 2).await;

    let mut clients = Vec::new();
    for _ in 0..CLIENTS {
        clients.push(cluster.client(2, &cluster.key("admin")).await);
    }
    let metric = async |name: &str| cluster.metric(2, name).await as u64;
    // This counts records instead of log entries, because a slow cluster proposes some batches several times.
    let began = Instant::now();
    let (records, events) =
        (metric("only1mcp_batch_records_sum").await, metric("only1mcp_audit_index").await);
    let mut calling = JoinSet::new();
    for mut client in clients {
        calling.spawn(async move {
            for _ in 0..CALLS {
                refused(&mut client, "budget_exceeded").await;
            }
        });
    }
    calling.join_all().await;
    let more_records = metric("only1mcp_batch_records_sum").await - records;
    let more_events = metric("only1mcp_audit_index").await - events;
    // The calls may span parts of further seconds.
    let seconds = began.elapsed().as_secs() + 3;
    eprintln!("{} refusals in {seconds} s: {more_records} records, {more_events} events", CLIENTS * CALLS);
    assert!(more_events <= EVENTS_PER_SECOND * seconds, "{more_events} events in {seconds} s");
    assert!(
        more_records <= (EVENTS_PER_SECOND + OTHERS_PER_SECOND) * seconds,
        "{more_records} records in {seconds} s: something was proposed for a refusal"
    );
    let all = (CLIENTS * CALLS) as u64;
    assert_eq!(counted().await, (1, all));
    wait_settled(cluster, &NODES, BUDGET, 2).await;
}
