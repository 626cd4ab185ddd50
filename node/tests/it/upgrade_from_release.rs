//! A rolling upgrade under load from the binary of the last release, whose calls have prices and count against a budget.

use only1mcp_domain::limits::FEATURE_LEVEL_MAX;

use crate::audit::{Export, assert_same_chain};
use crate::cluster::{BINARY, Cluster};
use crate::costs::{export, groups, posted, priced, report, sum, usd};
use crate::load::Load;
use crate::upgrade::{finish, level};

/// The path of the released binary.
const RELEASE: &str = "ONLY1MCP_RELEASE_BIN";
/// With two events a call, they fill more than one audit segment.
const HISTORY_CALLS: u64 = 10_000;
const CALLS_PER_STEP: u64 = 500;
const NODES: [usize; 3] = [1, 2, 3];

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs a released binary: cargo xtask soak --upgrade-from BINARY"]
async fn rolling_upgrade_keeps_every_call_and_cost() {
    let release = std::env::var(RELEASE).unwrap_or_else(|_| panic!("set {RELEASE} to a released binary"));
    let mut cluster = Cluster::start_release(114, &release).await;
    cluster.keep_demo();
    let old_level = level(&cluster).await;
    assert!(old_level < u64::from(FEATURE_LEVEL_MAX), "{release} is not an older version");
    priced(&cluster).await;
    let load = Load::start(&cluster, &NODES, 2).await;
    for _ in 0..HISTORY_CALLS / CALLS_PER_STEP {
        load.more(CALLS_PER_STEP).await;
    }
    let mut answers = vec![load.end().await];
    let old_records = export(&cluster, 1).await;

    // Node 2 is rolled back after all have run the new version, and then upgraded again.
    for (restarted, program) in [(3, BINARY), (2, BINARY), (1, BINARY), (2, &release), (2, BINARY)] {
        // A restart closes the node's sessions, so the callers use the other two.
        let others: Vec<usize> = NODES.into_iter().filter(|node| *node != restarted).collect();
        let load = Load::start(&cluster, &others, 2).await;
        load.more(CALLS_PER_STEP).await;
        cluster.signal(restarted, "TERM");
        cluster.wait_ended(restarted).await;
        cluster.spawn_program(program, restarted, &[]);
        cluster.wait_ready(restarted).await;
        load.more(CALLS_PER_STEP).await;
        answers.push(load.end().await);
        if program == release {
            assert_eq!(finish(&cluster).await, old_level, "the level rose although a node was rolled back");
            let load = Load::start(&cluster, &[restarted], 2).await;
            load.more(CALLS_PER_STEP).await;
            answers.push(load.end().await);
        }
    }
    let load = Load::start(&cluster, &NODES, 2).await;
    assert_eq!(level(&cluster).await, old_level);
    assert_eq!(finish(&cluster).await, u64::from(FEATURE_LEVEL_MAX));
    load.more(CALLS_PER_STEP).await;
    answers.push(load.end().await);

    let refused: Vec<&String> = answers.iter().flat_map(|step| &step.refused).collect();
    assert!(refused.is_empty(), "{refused:?}");
    let receipts: Vec<_> = answers.into_iter().flat_map(|step| step.receipts).collect();
    assert_same_chain(&cluster, &NODES, &receipts).await;
    let completed = Export::of(&cluster, 1).await.completions().len();
    for node in NODES {
        let records = export(&cluster, node).await;
        assert_eq!(records.len(), completed, "cost records on node {node}");
        // A newer version may add fields.
        for (old, new) in old_records.iter().zip(&records) {
            let is_kept = old.as_object().unwrap().iter().all(|(name, value)| new[name] == *value);
            assert!(is_kept, "node {node} changed {old} to {new}");
        }
        let total = sum(records.iter().map(|record| usd(&record["cost_usd"])));
        let reported = groups(&report(&cluster, node, "principal").await);
        assert_eq!(sum(reported.into_iter().map(|(_, cost)| cost)), total, "the report of node {node}");
        assert_eq!(posted(&cluster, node).await, total, "the budget on node {node}");
    }
    println!(
        "upgrade: level {old_level} to {FEATURE_LEVEL_MAX}: {} answered calls, none refused; {} cost records of the \
         release unchanged",
        receipts.len(),
        old_records.len()
    );
}
