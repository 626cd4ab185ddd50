//! P1 with a thousand concurrent callers on three nodes: the limit is used exactly, even when a node dies.

use only1mcp_domain::money::PicoUsd;
use serde_json::{Value, json};

use crate::audit::{Export, assert_same_chain};
use crate::cluster::{Cluster, eventually};
use crate::crowd::{Calls, Crowd, Reply, broken, receipts, refused};
use crate::gate::Gate;
use crate::ledger::{account, lift_quotas, wait_settled};

const CALLERS: usize = 1_000;
/// The number of calls that each limit here allows.
const LIMIT: usize = 100;
const BUDGET: &str = "hundred";
const NODES: [usize; 3] = [1, 2, 3];

/// The commands that set a limit of [`LIMIT`] calls of `gate__wait`.
struct Limit {
    commands: &'static [&'static str],
    /// Whether it counts money, so that cost records exist.
    in_money: bool,
}

const CALLS: Limit = Limit {
    commands: &["budget set hundred --amount 100calls --per-period total --tenant acme --wait"],
    in_money: false,
};

/// Each call costs one dollar and holds one dollar.
const MONEY: Limit = Limit {
    commands: &[
        "price set gate --tools gate__wait --line call=1 --tenant acme --wait",
        "price metering set gate --tools gate__wait --model gate/wait --usage call --bound call=1 --tenant acme --wait",
        "budget set hundred --amount 100USD --per-period total --tenant acme --wait",
    ],
    in_money: true,
};

/// Starts a cluster with that limit and an upstream that holds its calls.
async fn limited(number: u16, limit: &Limit) -> (Cluster, Gate) {
    let cluster = Cluster::start(number).await;
    let gate = Gate::start().await;
    gate.register(&cluster, "gate", &[]).await;
    lift_quotas(&cluster).await;
    for command in limit.commands {
        cluster.ctl(1, &command.split(' ').collect::<Vec<_>>()).await;
    }
    (cluster, gate)
}

/// Starts all calls and waits until each is in flight on its node.
async fn all_call(cluster: &Cluster, crowd: Crowd) -> Calls {
    let calls = crowd.call("gate__wait", &json!({}));
    eventually("every call is in flight at one time", async || {
        let mut in_flight = 0.0;
        for node in NODES {
            in_flight += cluster.metric(node, "only1mcp_requests_in_flight").await;
        }
        in_flight == CALLERS as f64
    })
    .await;
    calls
}

/// One call from each of `count` callers on these nodes.
async fn demand(cluster: &Cluster, nodes: &[usize], count: usize) -> Vec<Reply> {
    Crowd::gather(cluster, nodes, count).await.call("gate__wait", &json!({})).end().await
}

/// Asserts on every node that the cost records of a limit in money add up to the amount posted, which is the limit.
async fn records_add_up(cluster: &Cluster, limit: &Limit) {
    if !limit.in_money {
        return;
    }
    let usd = |value: &Value| PicoUsd::parse(value.as_str().unwrap()).unwrap();
    let sum = |amounts: &mut dyn Iterator<Item = PicoUsd>| {
        amounts.fold(PicoUsd::ZERO, |sum, amount| sum.checked_add(amount).unwrap())
    };
    for node in NODES {
        let exported = cluster.ctl(node, &["cost", "export", "--tenant", "acme"]).await;
        let text = exported.as_str().unwrap();
        let records: Vec<Value> = text.lines().map(|line| serde_json::from_str(line).unwrap()).collect();
        let shown = cluster.ctl(node, &["budget", "show", BUDGET, "--tenant", "acme"]).await;
        let posted = usd(&shown[0]["posted"]);
        assert_eq!(posted, PicoUsd::parse(&LIMIT.to_string()).unwrap(), "node {node}: {shown}");
        assert_eq!(sum(&mut records.iter().map(|record| usd(&record["cost_usd"]))), posted, "node {node}");
        let charges = records.iter().flat_map(|record| record["charges"].as_array().unwrap());
        let of_limit = charges.filter(|charge| charge["limit"] == "budget/hundred");
        assert_eq!(sum(&mut of_limit.map(|charge| usd(&charge["amount"]))), posted, "node {node}");
        assert!(records.iter().all(|record| record["kind"] == "call"), "node {node}");
        assert_eq!(records.len(), LIMIT, "node {node}: a record for each call");
    }
}

async fn a_crowd_gets_exactly_the_limit(number: u16, limit: &Limit) {
    let (cluster, gate) = limited(number, limit).await;
    let crowd = Crowd::gather(&cluster, &NODES, CALLERS).await;
    let calls = all_call(&cluster, crowd).await;
    eventually("what fits the limit is let through", async || gate.held() == LIMIT).await;
    gate.open();
    let replies = calls.end().await;
    assert_eq!(receipts(&replies).len(), LIMIT, "exactly as many answers as the limit allows");
    // A call that waited too long while others held the limit is refused as `budget_unavailable`, not as exceeded. On a
    // slow machine there are many.
    let (exceeded, unavailable) =
        (refused(&replies, "budget_exceeded"), refused(&replies, "budget_unavailable"));
    assert_eq!(
        exceeded + unavailable,
        CALLERS - LIMIT,
        "every other call is refused for the budget: {exceeded} exceeded"
    );
    wait_settled(&cluster, &NODES, BUDGET, LIMIT).await;
    // INVARIANT: P3 (folded refusals come at the end of their second).
    eventually("every refusal is recorded", async || {
        Export::of(&cluster, 1).await.refusals("budget_exceeded") == exceeded as u64
    })
    .await;
    assert_same_chain(&cluster, &NODES, &receipts(&replies)).await;
    let export = Export::of(&cluster, 2).await;
    assert_eq!((export.admissions().len(), export.completions().len()), (LIMIT, LIMIT));
    records_add_up(&cluster, limit).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn extended_concurrent_calls_use_exactly_the_call_budget() {
    a_crowd_gets_exactly_the_limit(80, &CALLS).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn extended_concurrent_priced_calls_use_exactly_the_money_budget() {
    a_crowd_gets_exactly_the_limit(86, &MONEY).await;
}

/// What the killed node still has after its restart.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Memory {
    Kept,
    /// Its journal is lost, so its allowances count as spent.
    Lost,
}

async fn a_node_dies_in_the_middle(number: u16, limit: &Limit, leads: bool, memory: Memory) {
    let (mut cluster, gate) = limited(number, limit).await;
    let leader = cluster.leader().await;
    let victim = if leads { leader } else { leader % 3 + 1 };
    let survivors: Vec<usize> = NODES.into_iter().filter(|node| *node != victim).collect();
    let crowd = Crowd::gather(&cluster, &NODES, CALLERS).await;
    let calls = all_call(&cluster, crowd).await;
    eventually("half of what fits is let through", async || gate.held() >= LIMIT / 2).await;
    cluster.kill(victim);
    gate.open();
    let mut replies = calls.end().await;
    assert!(
        broken(&replies).iter().all(|node| *node == victim),
        "only connections to the dead node may break"
    );
    // Some calls may have timed out during an election, so ask again.
    replies.extend(demand(&cluster, &survivors, LIMIT).await);
    let mut seen = account(&cluster, survivors[0], BUDGET).await;
    eventually("nothing is under way", async || {
        seen = account(&cluster, survivors[0], BUDGET).await;
        seen.lent.keys().all(|node| *node == victim)
    })
    .await;
    let answered = receipts(&replies).len();
    assert_eq!(
        seen.posted + seen.outstanding,
        LIMIT,
        "the others could spend what the dead node does not hold"
    );
    assert!(answered <= LIMIT && answered + seen.outstanding >= LIMIT, "{answered} answered, {seen:?}");
    // The limit is not reported as exceeded while the dead node holds part of it. Calls may be refused as stale only
    // during an election.
    let others = replies.len() - answered - broken(&replies).len();
    let count = |code| refused(&replies, code);
    let stale = if leads { count("stale") } else { 0 };
    let exceeded = if seen.outstanding == 0 { count("budget_exceeded") } else { 0 };
    assert_eq!(others, count("budget_unavailable") + stale + exceeded, "{seen:?}");
    // The dead node's allowance stays reserved while it is away.
    let before = Export::of(&cluster, survivors[1]).await;
    assert!(before.admissions().len() <= LIMIT, "{} admitted", before.admissions().len());

    if memory == Memory::Lost {
        std::fs::remove_dir_all(cluster.path(&format!("node-{victim}")).join("journal")).unwrap();
    }
    cluster.restart(victim).await;
    replies.extend(demand(&cluster, &NODES, LIMIT + 50).await);
    wait_settled(&cluster, &NODES, BUDGET, LIMIT).await;
    assert_same_chain(&cluster, &NODES, &receipts(&replies)).await;
    let export = Export::of(&cluster, victim).await;
    let (admitted, completed) = (export.admissions().len(), export.completions().len());
    let unattributed = export.unattributed("budget/hundred");
    assert!(receipts(&replies).len() <= admitted && admitted <= LIMIT, "{admitted} admitted");
    assert_eq!(completed + unattributed, LIMIT, "{completed} completed, {unattributed} are not known");
    match memory {
        Memory::Kept => assert_eq!((admitted, unattributed), (LIMIT, 0), "it accounts for each of its calls"),
        Memory::Lost => assert_eq!(unattributed, seen.outstanding, "its whole allowance counts as spent"),
    }
    if memory == Memory::Kept {
        records_add_up(&cluster, limit).await;
    }
    // With nothing held by a node, the limit is reported as exceeded.
    assert_eq!(refused(&demand(&cluster, &NODES, 30).await, "budget_exceeded"), 30);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "long, and similar to the leader's death: runs with `cargo xtask soak --faults`"]
async fn faults_soak_follower_death_keeps_the_call_budget_exact() {
    a_node_dies_in_the_middle(81, &CALLS, false, Memory::Kept).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn extended_leader_death_keeps_the_call_budget_exact() {
    a_node_dies_in_the_middle(82, &CALLS, true, Memory::Kept).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn extended_follower_death_keeps_the_money_budget_exact() {
    a_node_dies_in_the_middle(87, &MONEY, false, Memory::Kept).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn extended_node_without_its_journal_has_spent_its_allowance() {
    a_node_dies_in_the_middle(83, &CALLS, false, Memory::Lost).await;
}
