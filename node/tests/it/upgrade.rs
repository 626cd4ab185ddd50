//! Two versions in one cluster. The older version is this binary with a lower highest feature level, which alone
//! decides what a version can do.

use only1mcp_storage::DataDirectory;
use serde_json::Value;

use crate::audit::assert_same_chain;
use crate::cluster::{Cluster, eventually};
use crate::joining::{prepare, token};
use crate::load::Load;

const OLD: [(&str, &str); 1] = [("ONLY1MCP_TEST_FEATURE_LEVEL_MAX", "36")];

pub async fn level(cluster: &Cluster) -> u64 {
    cluster.ctl(1, &["cluster", "status"]).await["feature_level"].as_u64().unwrap()
}

/// Runs `cluster upgrade finish`. Returns the feature level.
pub async fn finish(cluster: &Cluster) -> u64 {
    cluster.ctl(1, &["cluster", "upgrade", "finish"]).await["feature_level"].as_u64().unwrap()
}

/// Stops one node and starts it again with these variables, which choose the version.
pub async fn restart_as(cluster: &mut Cluster, number: usize, variables: &[(&str, &str)]) {
    cluster.signal(number, "TERM");
    cluster.wait_ended(number).await;
    cluster.spawn_in(number, variables);
    cluster.wait_ready(number).await;
}

/// Upgrades and downgrades one node during calls. The feature level does not rise while an old node is left.
async fn upgrade_and_downgrade_one(cluster: &mut Cluster) {
    assert_eq!(level(cluster).await, 36);
    restart_as(cluster, 3, &[]).await;
    assert_eq!(finish(cluster).await, 36, "nodes of the old version are left");
    restart_as(cluster, 3, &OLD).await;
}

/// Asserts that only restarting nodes refused calls.
fn assert_refused_only_by_restarts(refused: &[String]) {
    let wait = |refusal: &String| refusal.contains("draining") || refusal.contains("session_closed");
    assert!(refused.iter().all(wait), "{refused:?}");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn extended_two_versions_serve_together_in_one_cluster() {
    let mut cluster = Cluster::start_in(117, &[], &OLD).await;
    let load = Load::start(&cluster, &[1, 2], 2).await;
    load.more(20).await;
    upgrade_and_downgrade_one(&mut cluster).await;
    load.more(20).await;
    let answers = load.end().await;
    assert_eq!(answers.refused, Vec::<String>::new());
    assert_same_chain(&cluster, &[1, 2, 3], &answers.receipts).await;

    // An older version must refuse the directory, or it would discard the rows that it cannot decode.
    cluster.keep_demo();
    for number in 1..=3 {
        restart_as(&mut cluster, number, &[]).await;
    }
    let format = |number: usize| {
        let directory = DataDirectory::unlocked(cluster.path(&format!("node-{number}")));
        serde_json::from_slice::<Value>(&directory.identity().unwrap().unwrap()).unwrap()["format"].clone()
    };
    assert_eq!([1, 2, 3].map(format), [36; 3]);
    eventually("the level is raised", async || finish(&cluster).await > 36).await;
    let newest = level(&cluster).await;
    eventually("every directory names the level", async || [1, 2, 3].map(format) == [newest; 3]).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "long: cargo xtask soak --faults"]
async fn faults_soak_rolling_upgrade_raises_the_feature_level() {
    let mut cluster = Cluster::start_in(114, &[], &OLD).await;
    // A restart closes a node's sessions, so the callers use a node that keeps running.
    let load = Load::start(&cluster, &[1], 3).await;
    load.more(20).await;
    upgrade_and_downgrade_one(&mut cluster).await;
    restart_as(&mut cluster, 3, &[]).await;
    restart_as(&mut cluster, 2, &[]).await;
    load.more(20).await;
    let first = load.end().await;
    let load = Load::start(&cluster, &[2], 3).await;
    load.more(20).await;
    cluster.keep_demo();
    restart_as(&mut cluster, 1, &[]).await;
    load.more(20).await;
    assert_eq!(level(&cluster).await, 36);
    let newest = u64::from(only1mcp_domain::limits::FEATURE_LEVEL_MAX);
    assert_eq!(finish(&cluster).await, newest);
    assert_eq!(level(&cluster).await, newest);
    load.more(20).await;

    // The feature level is final: old versions can neither start nor join.
    assert_eq!(cluster.end(3).await, Some(0));
    cluster.spawn_in(3, &OLD);
    assert_eq!(cluster.exit_code(3).await, Some(1));
    let log = cluster.log("node-3.log");
    assert!(log.contains("this version knows levels up to 36"), "{log}");
    cluster.restart(3).await;
    let fresh = token(&cluster).await;
    prepare(&cluster, 4, "node-4", "pki", &fresh).await;
    cluster.spawn_in(4, &OLD);
    assert_eq!(cluster.exit_code(4).await, Some(1));
    let log = cluster.log("node-4.log");
    assert!(log.contains("join with a newer one"), "{log}");

    let answers = load.end().await;
    assert_refused_only_by_restarts(&[first.refused, answers.refused].concat());
    assert_same_chain(&cluster, &[1, 2, 3], &[first.receipts, answers.receipts].concat()).await;
}
