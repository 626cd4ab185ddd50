//! P1 on real clusters: a budget holds exactly over all nodes, even when one of them dies or loses its journal.

use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

use serde_json::{Value, json};
use tokio::task::JoinSet;

use crate::cluster::{Cluster, eventually};

const LIMIT: usize = 100;

/// The number of calls by result. `unknown` counts broken connections.
#[derive(Default)]
struct Counts {
    answered: AtomicUsize,
    exceeded: AtomicUsize,
    unavailable: AtomicUsize,
    unknown: AtomicUsize,
}

async fn budget(cluster: &Cluster) {
    let lifted = ["tenant", "update", "acme", "--quota", "max_requests_per_minute=unlimited"];
    cluster.ctl(1, &lifted).await;
    let amount = format!("{LIMIT}calls");
    let set = ["budget", "set", "hundred", "--amount", &amount, "--per-period", "total", "--tenant", "acme"];
    cluster.ctl(1, &[&set[..], &["--wait"]].concat()).await;
}

/// Starts `clients` on each of `nodes`. Each calls `calls` times.
async fn demand(cluster: &Cluster, nodes: &[usize], clients: usize, calls: usize, counts: &Arc<Counts>) {
    let mut tasks = JoinSet::new();
    for node in nodes {
        for _ in 0..clients {
            let mut client = cluster.client(*node, &cluster.key("admin")).await;
            let counts = counts.clone();
            tasks.spawn(async move {
                for _ in 0..calls {
                    let Ok(exchange) = client.try_call("demo__echo", json!({"text": "x"})).await else {
                        counts.unknown.fetch_add(1, Ordering::Relaxed);
                        return;
                    };
                    match exchange.refusal() {
                        None if exchange.receipt().is_some() => {
                            counts.answered.fetch_add(1, Ordering::Relaxed);
                        }
                        Some("budget_exceeded") => {
                            counts.exceeded.fetch_add(1, Ordering::Relaxed);
                            assert_eq!(exchange.answer["error"]["data"]["limit"], "budget/hundred");
                        }
                        Some("budget_unavailable") => {
                            counts.unavailable.fetch_add(1, Ordering::Relaxed);
                        }
                        _ => panic!("node: {} {}", exchange.status, exchange.answer),
                    }
                }
            });
        }
    }
    while let Some(ended) = tasks.join_next().await {
        ended.unwrap();
    }
}

/// The posted and the outstanding amount of the budget's only account, as a node reports them.
async fn account(cluster: &Cluster, node: usize) -> (usize, usize) {
    let shown = cluster.ctl(node, &["budget", "show", "hundred", "--tenant", "acme"]).await;
    let number = |name: &str| {
        let value: &Value = &shown[0][name];
        value.as_str().unwrap_or_else(|| panic!("no {name} in {shown}")).parse().unwrap()
    };
    (number("posted"), number("outstanding"))
}

pub async fn budget_holds_exactly_over_three_nodes(cluster: &Cluster) {
    budget(cluster).await;
    let counts = Arc::new(Counts::default());
    demand(cluster, &[1, 2, 3], 20, 6, &counts).await;
    let answered = counts.answered.load(Ordering::Relaxed);
    assert_eq!(answered, LIMIT, "of 360 calls exactly as many as the limit allows");
    // A call that waited too long while others held the rest is refused as `budget_unavailable`.
    let refused = counts.exceeded.load(Ordering::Relaxed) + counts.unavailable.load(Ordering::Relaxed);
    assert_eq!(refused, 360 - LIMIT, "every other call is refused for the budget");
    for node in 1..=3 {
        eventually("every call is posted", async || account(cluster, node).await == (LIMIT, 0)).await;
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn extended_dead_node_withholds_only_its_allowance_until_restart() {
    let mut cluster = Cluster::start(31).await;
    budget(&cluster).await;
    let counts = Arc::new(Counts::default());
    demand(&cluster, &[1, 2, 3], 4, 2, &counts).await;
    let victim = cluster.leader().await % 3 + 1;
    let survivors: Vec<usize> = (1..=3).filter(|number| *number != victim).collect();
    cluster.kill(victim);
    demand(&cluster, &survivors, 10, 8, &counts).await;
    let answered = counts.answered.load(Ordering::Relaxed);
    assert!(answered <= LIMIT, "{answered} calls under a limit of {LIMIT}");
    let (posted, outstanding) = account(&cluster, survivors[0]).await;
    assert_eq!(counts.unknown.load(Ordering::Relaxed), 0);
    assert!(posted + outstanding <= LIMIT, "{posted} posted, {outstanding} with the dead node");
    assert!(
        posted + outstanding == LIMIT,
        "the others can spend everything except the dead node's allowance"
    );
    cluster.restart(victim).await;
    demand(&cluster, &[1, 2, 3], 8, 5, &counts).await;
    eventually("its allowance is spent, too", async || account(&cluster, victim).await == (LIMIT, 0)).await;
    assert_eq!(
        counts.answered.load(Ordering::Relaxed),
        LIMIT,
        "exactly the limit is answered after the restart"
    );
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn extended_force_close_counts_a_lost_allowance_as_spent() {
    let mut cluster = Cluster::start(32).await;
    budget(&cluster).await;
    let counts = Arc::new(Counts::default());
    demand(&cluster, &[1, 2, 3], 4, 2, &counts).await;
    let victim = cluster.leader().await % 3 + 1;
    let asked = victim % 3 + 1;
    cluster.kill(victim);
    let (_, outstanding) = account(&cluster, asked).await;
    let node = victim.to_string();
    eventually("its allowance is shown as unreachable", async || {
        let shown = cluster.ctl(asked, &["budget", "show", "hundred", "--tenant", "acme"]).await;
        let lent = shown[0]["lent"].as_array().unwrap();
        let held = lent.iter().position(|lent| lent["node"] == victim).unwrap();
        let expected =
            format!("node {victim}: {} (unreachable)", lent[held]["outstanding"].as_str().unwrap());
        let others = lent.iter().filter(|lent| lent["node"] != victim);
        lent[held]["reachable"] == false
            && shown[0]["lent_text"][held] == expected.as_str()
            && others.into_iter().all(|lent| lent["reachable"] == true)
    })
    .await;
    // Without a terminal the command cannot ask, so it needs `--yes`.
    let close = ["budget", "force-close", "--node", &node];
    let stopped = cluster.try_ctl(asked, &cluster.root_key(), &close).await.unwrap_err();
    assert!(stopped.contains("will count as spent") && stopped.contains("--yes"), "{stopped}");
    assert_eq!(account(&cluster, asked).await.1, outstanding, "nothing was changed");
    cluster.ctl(asked, &["budget", "force-close", "--node", &node, "--yes"]).await;
    let survivors: Vec<usize> = (1..=3).filter(|number| *number != victim).collect();
    demand(&cluster, &survivors, 10, 10, &counts).await;
    eventually("all of it is posted", async || account(&cluster, asked).await == (LIMIT, 0)).await;
    let answered = counts.answered.load(Ordering::Relaxed);
    assert!(
        answered <= LIMIT && answered + outstanding >= LIMIT,
        "{answered} answered, {outstanding} were lent"
    );
}

fn copy_files(from: &Path, to: &Path) {
    std::fs::create_dir_all(to).unwrap();
    for entry in std::fs::read_dir(from).unwrap() {
        let entry = entry.unwrap();
        std::fs::copy(entry.path(), to.join(entry.file_name())).unwrap();
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn extended_node_with_an_old_journal_has_spent_its_allowance() {
    let mut cluster = Cluster::start(33).await;
    budget(&cluster).await;
    let counts = Arc::new(Counts::default());
    let victim = cluster.leader().await % 3 + 1;
    let asked = victim % 3 + 1;
    demand(&cluster, &[victim], 2, 2, &counts).await;
    cluster.kill(victim);
    let journal = cluster.path(&format!("node-{victim}")).join("journal");
    let copy = cluster.path("older-journal");
    copy_files(&journal, &copy);
    cluster.restart(victim).await;
    demand(&cluster, &[victim], 2, 3, &counts).await;
    // No call is under way, so everything outstanding is that node's allowance.
    eventually("all calls are posted", async || account(&cluster, asked).await.0 == 10).await;
    cluster.kill(victim);
    std::fs::remove_dir_all(&journal).unwrap();
    copy_files(&copy, &journal);
    let (posted, outstanding) = account(&cluster, asked).await;
    assert!(outstanding > 0, "it has an allowance");
    cluster.restart(victim).await;
    let forfeited = (posted + outstanding, 0);
    eventually("all of it counts as spent", async || account(&cluster, asked).await == forfeited).await;
    let query = ["audit", "query", "--tenant", "system", "--kind", "AnomalyDetected"];
    let events = cluster.ctl(asked, &query).await;
    assert!(events.to_string().contains("unattributed_restart"), "{events}");
}
