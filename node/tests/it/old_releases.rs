//! Starts nodes on the data directories of the releases before 0.36, whose level they must raise by themselves.
//!
//! `tests/fixtures/COMMIT-stopped.tar.gz` is that commit's `dev --nodes 1` with sample data, after a clean stop.

use only1mcp_domain::limits::{CLOCK_JUMP_MS, FEATURE_LEVEL_MAX, RELEASE_36};
use serde_json::json;
use tokio::net::TcpStream;

use crate::audit::{Export, assert_same_chain};
use crate::cluster::{Cluster, eventually, run};
use crate::joining::{is_voter, prepare};
use crate::upgrade::{finish, level};

const LEVEL_7: &str = "85187b8-stopped";
const LEVEL_17: &str = "12bccda9-stopped";
const LEVEL_35: &str = "26115ba4-stopped";
const AS_RELEASE_35: [(&str, &str); 1] = [("ONLY1MCP_TEST_FEATURE_LEVEL_MAX", "35")];

/// Returns the audit chain, in which the level must have been raised exactly once, and no further than a rollback allows.
async fn raised_chain(cluster: &Cluster) -> Export {
    assert_eq!(level(cluster).await, u64::from(RELEASE_36));
    let export = Export::of(cluster, 1).await;
    let events = export.events.iter().map(|line| &line["event"]);
    let raises: Vec<_> = events.filter(|event| event["request_id"] == "raised-at-startup").collect();
    let [raise] = raises[..] else { panic!("{raises:?}") };
    // The release was stopped weeks earlier, and log time with it.
    let [observed, logged] = ["observed_at_ms", "log_time_ms"].map(|name| raise[name].as_u64().unwrap());
    assert!(observed.abs_diff(logged) < CLOCK_JUMP_MS, "{raise}");
    export
}

async fn call(cluster: &Cluster) {
    let mut client = cluster.client(1, &cluster.key("developer")).await;
    client.call_until_sealed("demo__echo", json!({"text": "ok"})).await;
}

/// `number` is that of the ports with which the release ran, because its upstream is on one of them.
async fn opens_whole(number: u16, name: &str) {
    let mut cluster = Cluster::unpack(number, name).await;
    cluster.restart_demo().await;
    cluster.restart(1).await;
    // The first release had no pins. Taken only when a client lists, they would accept whatever had changed until then.
    let query = ["audit", "query", "--kind", "ServerModified"];
    eventually("the pins", async || cluster.ctl(1, &query).await.to_string().contains("tool_pin.see")).await;
    call(&cluster).await;
    let before = raised_chain(&cluster).await;
    assert!(before.completions().len() > 1, "the release's calls are in the chain");

    // Without rows, this version applies every entry of the release again, and must compute the same events.
    cluster.kill(1);
    std::fs::remove_dir_all(cluster.path("node-1/state")).unwrap();
    cluster.restart(1).await;
    let last = before.events.len() as u64;
    assert_eq!(raised_chain(&cluster).await.hash(last), before.hash(last));

    assert_eq!(finish(&cluster).await, u64::from(FEATURE_LEVEL_MAX));
    call(&cluster).await;
    Export::of(&cluster, 1).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn directory_of_85187b8_is_raised_and_replayed() {
    opens_whole(43, LEVEL_7).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn extended_directory_of_12bccda9_is_raised_and_replayed() {
    opens_whole(44, LEVEL_17).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn extended_directory_of_26115ba4_is_raised_and_replayed() {
    opens_whole(46, LEVEL_35).await;
}

/// The kills come when the entry is proposed, and when it is applied but not in the rows yet. INVARIANT: P6
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn extended_node_that_is_killed_while_it_raises_the_level_starts_again() {
    for name in [LEVEL_7, LEVEL_17, LEVEL_35] {
        for line in ["raising the feature level", "serving"] {
            let mut cluster = Cluster::unpack(42, name).await;
            cluster.spawn(1);
            eventually(line, async || cluster.log("node-1.log").contains(line)).await;
            cluster.kill(1);
            cluster.restart(1).await;
            raised_chain(&cluster).await;
        }
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn extended_restored_backups_are_raised() {
    for name in [LEVEL_17, LEVEL_35] {
        let mut cluster = Cluster::unpack(45, name).await;
        std::fs::remove_dir_all(cluster.path("node-1")).unwrap();
        let [from, config] = ["backup", "node-1.yaml"].map(|name| cluster.path(name).display().to_string());
        let (restored, output) = run(&["restore", "--from", &from, "--plaintext", "--config", &config]).await;
        assert!(restored, "{name}: {output}");
        cluster.restart(1).await;
        assert_eq!(level(&cluster).await, u64::from(RELEASE_36), "{name}");
        assert_eq!(cluster.ctl(1, &["audit", "verify"]).await["valid"], true, "{name}");
    }
}

async fn wait_for_reason(cluster: &Cluster, number: usize, reason: &str) {
    eventually(reason, async || cluster.log(&format!("node-{number}.log")).contains(reason)).await;
    let health = cluster.get(number, "/health/ready", None).await;
    assert!(health.status == 503 && health.text().contains("raise the feature level"), "{}", health.text());
    assert_eq!(cluster.get(number, "/mcp", Some(&cluster.key("developer"))).await.status, 503);
    let admin_port = u16::try_from(cluster.http_port(number) + 2).unwrap();
    assert!(TcpStream::connect(("127.0.0.1", admin_port)).await.is_err());
}

/// The old version is this binary with a lower highest level.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn extended_three_nodes_raise_the_level_once_every_voter_knows_it() {
    let mut cluster = Cluster::unpack(49, LEVEL_35).await;
    cluster.spawn_in(1, &AS_RELEASE_35);
    cluster.wait_ready(1).await;
    for number in [2, 3] {
        let (name, token) = (format!("node-{number}"), cluster.ctl(1, &["cluster", "join-token"]).await);
        prepare(&cluster, number, &name, "pki", token["token"].as_str().unwrap()).await;
        cluster.spawn_in(number, &AS_RELEASE_35);
        eventually("it votes", async || is_voter(&cluster, 1, &name).await).await;
    }
    (1..=3).for_each(|number| cluster.kill(number));

    cluster.spawn(1);
    wait_for_reason(&cluster, 1, "voter node-2 does not answer").await;
    cluster.spawn(2);
    wait_for_reason(&cluster, 2, "voter node-3 does not answer").await;
    cluster.spawn_in(3, &AS_RELEASE_35);
    wait_for_reason(&cluster, 1, "voter node-3 knows levels up to 35").await;
    cluster.kill(3);
    cluster.spawn(3);
    for number in 1..=3 {
        cluster.wait_ready(number).await;
    }
    raised_chain(&cluster).await;
    assert_same_chain(&cluster, &[1, 2, 3], &[]).await;
}
