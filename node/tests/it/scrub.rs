//! P6: damaged files are found before they are needed. A node fetches a damaged segment of the audit trail again. When
//! it finds damage in its Raft log it stops for good, and is replaced by a node with another id.

use std::path::{Path, PathBuf};

use crate::audit::assert_same_chain;
use crate::cluster::{Cluster, eventually, run};
use crate::doctor::is_segment;
use crate::joining::{is_voter, prepare};
use crate::load::Load;

/// Small segments, because full ones take thousands of calls.
const SMALL_SEGMENTS: [(&str, &str); 1] = [("ONLY1MCP_TEST_SEGMENT_EVENTS", "8")];
const VICTIM: usize = 3;

fn files(directory: &Path) -> Vec<PathBuf> {
    let files = std::fs::read_dir(directory).unwrap().map(|entry| entry.unwrap().path());
    let mut files: Vec<PathBuf> = files.filter(|path| path.is_file()).collect();
    files.sort();
    files
}

fn flip(path: &Path, at: usize) {
    let mut content = std::fs::read(path).unwrap();
    content[at] ^= 4;
    // Write in place, so that a running node keeps the same file open.
    let file = std::fs::OpenOptions::new().write(true).open(path).unwrap();
    std::os::unix::fs::FileExt::write_all_at(&file, &content[at..=at], at as u64).unwrap();
}

async fn doctor(cluster: &Cluster) -> (bool, String) {
    let (directory, config) = (cluster.path("node-3"), cluster.path("node-3.yaml"));
    run(&["doctor", directory.to_str().unwrap(), "--config", config.to_str().unwrap()]).await
}

/// Sets how fast node 3 reads its files to find damage.
fn set_scrub_speed(cluster: &Cluster, bytes_per_second: u64) {
    let config = cluster.path("node-3.yaml");
    let mut yaml: serde_norway::Value =
        serde_norway::from_str(&std::fs::read_to_string(&config).unwrap()).unwrap();
    yaml["scrub_bytes_per_second"] = bytes_per_second.into();
    std::fs::write(&config, serde_norway::to_string(&yaml).unwrap()).unwrap();
}

/// A run of retention checks every closed segment and drops nothing, because all events are new.
async fn retention(cluster: &Cluster) {
    cluster.ctl(1, &["audit", "retention", "set", "authentication=30", "--allow-shorter-retention"]).await;
    let shown = cluster.ctl(2, &["audit", "retention", "show"]).await;
    assert_eq!((&shown["authentication"], &shown["compliance"]), (&30.into(), &3_650.into()), "{shown}");
    let due = cluster.ctl(1, &["audit", "retention", "run", "--dry-run"]).await;
    assert_eq!(due.as_array().map(Vec::len), Some(0), "{due}");
    cluster.ctl(1, &["audit", "retention", "run"]).await;
    eventually("a run has ended", async || {
        let shown = cluster.ctl(3, &["audit", "retention", "show"]).await;
        shown["run_under_way"] == false && shown["last_run"].is_string() && shown["payloads_dropped"] == 0
    })
    .await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn extended_damaged_segment_is_refetched_and_damaged_log_stops_node() {
    let mut cluster = Cluster::start_in(116, &[], &SMALL_SEGMENTS).await;
    let load = Load::start(&cluster, &[1], 2).await;
    load.more(40).await;
    let mut answers = load.end().await;
    let segments = cluster.path("node-3/segments");
    retention(&cluster).await;
    let closed = || Vec::from_iter(files(&segments).into_iter().filter(|path| is_segment(path)));
    eventually("segments are closed", async || closed().len() > 3).await;
    cluster.signal(VICTIM, "TERM");
    cluster.wait_ended(VICTIM).await;
    let damaged = closed().swap_remove(1);
    flip(&damaged, std::fs::metadata(&damaged).unwrap().len() as usize / 2);
    let (sound, output) = doctor(&cluster).await;
    let name = damaged.file_name().unwrap().to_str().unwrap();
    assert!(!sound && output.contains(name), "{output}");
    set_scrub_speed(&cluster, 10_000_000);
    cluster.spawn_in(VICTIM, &SMALL_SEGMENTS);
    cluster.wait_ready(VICTIM).await;
    eventually("it is fetched again", async || {
        cluster.metric(VICTIM, "only1mcp_audit_segments_lacking").await == 0.0
    })
    .await;
    let fetched = format!("was fetched segment={name}");
    assert!(cluster.log("node-3.log").contains(&fetched), "not fetched: {name}");
    assert_eq!(cluster.end(VICTIM).await, Some(0));
    let (sound, output) = doctor(&cluster).await;
    assert!(sound, "{output}");

    // With a damaged key ring the node does not start.
    let ring = cluster.path("node-3/key-ring");
    let good = std::fs::read(&ring).unwrap();
    flip(&ring, good.len() / 2);
    let (sound, output) = doctor(&cluster).await;
    assert!(!sound && output.contains("key-ring"), "{output}");
    cluster.spawn_in(VICTIM, &SMALL_SEGMENTS);
    assert_eq!(cluster.exit_code(VICTIM).await, Some(1));
    let output = cluster.log("node-3.log");
    assert!(output.contains("key-ring is corrupt") && output.contains("only1mcp doctor"), "{output}");
    std::fs::write(&ring, good).unwrap();

    // Damage the log of the running node. It reads slowly, so that it finds the damage later.
    set_scrub_speed(&cluster, 20_000);
    cluster.spawn_in(VICTIM, &SMALL_SEGMENTS);
    cluster.wait_ready(VICTIM).await;
    let log = files(&cluster.path("node-3/log/wal")).into_iter().rfind(|path| path.extension().is_some());
    let log = log.expect("a file of the log");
    flip(&log, crate::torn_files::records_end(&log) / 3);
    assert_eq!(cluster.exit_code(VICTIM).await, Some(1));
    let output = cluster.log("node-3.log");
    assert!(output.contains("LOG_DAMAGED") && output.contains("do not start it again"), "{output}");
    cluster.spawn_in(VICTIM, &SMALL_SEGMENTS);
    assert_eq!(cluster.exit_code(VICTIM).await, Some(1), "it does not vote with a damaged log");
    assert!(cluster.log("node-3.log").contains("only1mcp doctor"));
    let replaced = cluster.ctl(1, &["cluster", "replace", "3"]).await;
    prepare(&cluster, 4, "node-4", "pki", replaced["token"].as_str().unwrap()).await;
    cluster.spawn_in(4, &SMALL_SEGMENTS);
    cluster.wait_ready(4).await;
    eventually("node 4 votes", async || is_voter(&cluster, 1, "node-4").await).await;
    let load = Load::start(&cluster, &[1, 4], 1).await;
    load.more(20).await;
    let again = load.end().await;
    assert_eq!([answers.refused, again.refused].concat(), Vec::<String>::new());
    answers.receipts.extend(again.receipts);
    assert_same_chain(&cluster, &[1, 2, 4], &answers.receipts).await;
}
