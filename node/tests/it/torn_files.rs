//! P6: a node whose files were torn by a crash logs what it cut off, starts again, and catches up.

use std::os::unix::fs::FileExt as _;
use std::path::{Path, PathBuf};

use crate::audit::assert_same_chain;
use crate::cluster::Cluster;
use crate::load::Load;

/// Writes the first bytes of a record, as a crash in the middle of a write would leave them.
fn write_partially(path: &Path, at: u64, bytes: &[u8]) {
    let file = std::fs::OpenOptions::new().write(true).open(path).unwrap();
    file.write_all_at(bytes, at).unwrap();
    file.sync_all().unwrap();
}

/// Returns where the records of a killed node's Raft log end: at the byte before the preallocated zeros.
pub fn records_end(log: &Path) -> usize {
    std::fs::read(log).unwrap().iter().rposition(|byte| *byte != 0).expect("something was written")
}

/// Appends a partial record to the Raft log. Every record begins with the same bytes as the first.
fn tear_log(path: &Path) {
    let content = std::fs::read(path).unwrap();
    write_partially(path, records_end(path) as u64, &content[..10]);
}

/// Adds a partial record to the journal, which is preallocated, so that zeros follow the last record.
fn tear_journal(path: &Path) {
    let content = std::fs::read(path).unwrap();
    let end = content.iter().rposition(|byte| *byte != 0).expect("something was written") + 1;
    write_partially(path, end as u64, b"O1JF");
}

/// The newest file in the directory whose name ends in `suffix`.
fn newest(directory: &Path, suffix: &str) -> PathBuf {
    let files = std::fs::read_dir(directory).unwrap().map(|entry| entry.unwrap().path());
    let named = files.filter(|path| path.to_str().unwrap().ends_with(suffix));
    named.max().unwrap_or_else(|| panic!("no *{suffix} in {}", directory.display()))
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn extended_node_with_torn_files_logs_them_and_catches_up() {
    let mut cluster = Cluster::start(18).await;
    let victim = cluster.leader().await % 3 + 1;
    let load = Load::start(&cluster, &[1, 2, 3], 2).await;
    load.more(60).await;
    cluster.kill(victim);
    let data = cluster.path(&format!("node-{victim}"));
    tear_log(&newest(&data.join("log/wal"), ".wal"));
    tear_journal(&newest(&data.join("journal"), ".log"));
    load.more(20).await;
    cluster.restart(victim).await;
    let log = cluster.log(&format!("node-{victim}.log"));
    assert_eq!(
        log.matches("truncated a torn write at startup").count(),
        2,
        "one line for the log and one for the journal:\n{log}"
    );
    load.more(20).await;
    let answers = load.end().await;
    assert_same_chain(&cluster, &[1, 2, 3], &answers.receipts).await;
    // The node votes again: with one other node it forms a majority.
    let other = cluster.leader().await;
    let other = if other == victim { victim % 3 + 1 } else { other };
    cluster.kill(other);
    let load = Load::start(&cluster, &[victim], 2).await;
    load.more(10).await;
    assert_eq!(load.end().await.refused, Vec::<String>::new());
}

/// Cuts acknowledged bytes off the file, as a failing disk might. They are more than the mark that follows synced
/// records.
fn truncate_synced(path: &Path) {
    let file = std::fs::OpenOptions::new().write(true).open(path).unwrap();
    file.set_len(records_end(path) as u64 - 200).unwrap();
    file.sync_all().unwrap();
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn extended_follower_with_a_truncated_log_stops_no_node() {
    let mut cluster = Cluster::start(23).await;
    let leader = cluster.leader().await;
    let victim = leader % 3 + 1;
    let load = Load::start(&cluster, &[1, 2, 3], 2).await;
    load.more(60).await;
    cluster.kill(victim);
    truncate_synced(&newest(&cluster.path(&format!("node-{victim}")).join("log/wal"), ".wal"));
    cluster.restart(victim).await;
    load.more(20).await;
    let answers = load.end().await;
    for number in 1..=3 {
        assert!(crate::cluster::is_alive(cluster.pid(number)), "node {number} ended");
        cluster.wait_ready(number).await;
    }
    assert_same_chain(&cluster, &[1, 2, 3], &answers.receipts).await;
}
