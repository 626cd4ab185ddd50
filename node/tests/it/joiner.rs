//! P6: a joining node is killed several times while it fetches segments. It keeps the segments it has, fetches only the
//! missing ones, and the other nodes serve meanwhile.

use std::collections::BTreeMap;
use std::os::unix::fs::MetadataExt as _;
use std::path::Path;

use tokio::time::{Duration, Instant, sleep};

use crate::audit::assert_same_chain;
use crate::cluster::{Cluster, PATIENCE, eventually};
use crate::joining::{is_voter, prepare, token};
use crate::load::Load;

/// Small segments, so that few calls fill many of them, and early snapshots, so that the joiner needs one.
const SMALL: [(&str, &str); 2] =
    [("ONLY1MCP_TEST_SEGMENT_EVENTS", "4"), ("ONLY1MCP_TEST_SNAPSHOT_ENTRIES", "50")];
const JOINER: usize = 4;
const KILLS: usize = 3;
/// A hundred segments need two hundred calls. Each step has a deadline of its own.
const SEGMENTS_MIN: usize = 100;
const LOAD_STEPS: usize = 12;
const POLL: Duration = Duration::from_millis(1);

/// The complete segments of the directory by name, each with its inode.
fn complete_segments(directory: &Path) -> BTreeMap<String, u64> {
    let Ok(files) = std::fs::read_dir(directory) else { return BTreeMap::new() };
    let named = files.flatten().filter_map(|file| {
        let name = file.file_name().into_string().unwrap();
        // Shorter names are those of partial files.
        (name.len() == 64).then_some((name, file.metadata().ok()?.ino()))
    });
    named.collect()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "long: cargo xtask soak --faults"]
async fn faults_soak_killed_joiner_resumes_fetching_segments() {
    let mut cluster = Cluster::start_in(118, &[], &SMALL).await;
    let load = Load::start(&cluster, &[1, 2], 4).await;
    for _ in 0..LOAD_STEPS {
        load.more(25).await;
    }
    let past = cluster.path("node-1/segments");
    eventually("the segments are closed", async || complete_segments(&past).len() > SEGMENTS_MIN).await;
    let fresh = token(&cluster).await;
    prepare(&cluster, JOINER, "node-4", "pki", &fresh).await;
    let here = cluster.path("data-4/segments");
    let mut had = BTreeMap::new();
    for kill in 1..=KILLS {
        cluster.spawn_in(JOINER, &SMALL);
        let until = Instant::now() + PATIENCE;
        while complete_segments(&here).len() < had.len() + 10 {
            assert!(Instant::now() < until, "it fetches no segment:\n{}", cluster.log("node-4.log"));
            sleep(POLL).await;
        }
        cluster.kill(JOINER);
        let now = complete_segments(&here);
        assert!(
            now.len() < complete_segments(&past).len(),
            "it had all {} segments before kill {kill}",
            now.len()
        );
        eprintln!("kill {kill}: {} of {} segments were there", now.len(), complete_segments(&past).len());
        // INVARIANT: P6 (a fetched segment is still the same file, so it was not fetched again)
        assert!(had.iter().all(|(name, file)| now.get(name) == Some(file)));
        had = now;
        load.more(5).await;
    }
    cluster.spawn_in(JOINER, &SMALL);
    cluster.wait_ready(JOINER).await;
    eventually("it has all segments", async || {
        cluster.metric(JOINER, "only1mcp_audit_segments_lacking").await == 0.0
    })
    .await;
    eventually("it votes", async || is_voter(&cluster, 1, "node-4").await).await;
    let now = complete_segments(&here);
    assert!(had.iter().all(|(name, file)| now.get(name) == Some(file)));
    let answers = load.end().await;
    assert_eq!(answers.refused, Vec::<String>::new(), "a joining node must not disturb callers");
    assert_same_chain(&cluster, &[1, 2, 3, JOINER], &answers.receipts).await;
}
