//! Bounds the syncs and the bytes that calls cost the real Raft log and journal. The number of entries depends on timing,
//! so `raft/enforcer` bounds it on a paused clock, and the bounds here are for each entry and call.

use serde_json::json;

use crate::cluster::Cluster;
use crate::preload::build_library;

const CALLS: usize = 200;
const LAST_INDEX: &str = "only1mcp_raft_last_log_index";

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn extended_entry_takes_one_sync_of_each_store_and_call_few_bytes() {
    let mut cluster = Cluster::start_at(18_800, &[], &[]).await;
    let trace = cluster.path("trace");
    let library = build_library(include_str!("disk_counts.c"), trace.to_str().unwrap());
    cluster.kill(3);
    cluster.spawn_in(3, &[("LD_PRELOAD", &library)]);
    cluster.wait_ready(3).await;
    cluster
        .ctl(1, &["tenant", "update", "acme", "--quota", "max_requests_per_minute=unlimited", "--wait"])
        .await;
    let mut client = cluster.client(3, &cluster.key("admin")).await;
    client.call_until_sealed("demo__echo", json!({"text": "x"})).await;

    let first = cluster.metric(3, LAST_INDEX).await;
    std::fs::write(&trace, "").unwrap();
    for _ in 0..CALLS {
        assert!(client.call("demo__echo", json!({"text": "x"})).await.receipt().is_some());
    }
    let lines = cluster.log("trace");
    let entries: usize = (cluster.metric(3, LAST_INDEX).await - first).to_string().parse().unwrap();
    let [log, journal] = ["/log/", "/journal/"].map(|store| {
        let lines = lines.lines().filter(|line| line.contains(store));
        let sizes =
            Vec::from_iter(lines.map(|line| line.split(' ').next().unwrap().parse::<usize>().unwrap()));
        (sizes.iter().filter(|bytes| **bytes == 0).count(), sizes.iter().sum::<usize>())
    });
    let counts =
        format!("{entries} entries; syncs and bytes of the log {log:?}, and of the journal {journal:?}");
    for (syncs, _) in [log, journal] {
        assert!((CALLS..=entries + entries / 20).contains(&syncs), "{counts}");
    }
    assert!(log.1 <= 560 * CALLS + 480 * entries, "{counts}");
    assert!(journal.1 <= 550 * CALLS + 80 * entries, "{counts}");
}
