//! Measures a new data key for a node with much stored data: the time to encrypt everything again, and the latency of
//! calls meanwhile.

use std::net::SocketAddr;
use std::path::Path;
use std::time::Duration;

use tokio::time::{Instant, sleep};

use crate::common::cluster::Cluster;
use crate::common::{Args, Latencies, load};

const FILLERS: usize = 32;
const CALLERS: usize = 4;
/// How long to send calls before the size of the trail is checked again.
const FILL_STEP: Duration = Duration::from_secs(10);

/// Fills the audit trail up to `mebibytes` in closed segments, then changes the key.
pub async fn measure(directory: &Path, echo: SocketAddr, args: &Args, mebibytes: u64) {
    let directory = directory.join("rotation");
    std::fs::create_dir(&directory).unwrap();
    let cluster = Cluster::start(&directory, 1, echo, FILLERS).await;
    cluster.set_limits();
    cluster.seal_mode("sealed").await;
    let config = cluster.first_config();
    let filling =
        Args { measured: FILL_STEP.min(args.measured * 4), warm_up: Duration::ZERO, ..args.clone() };
    loop {
        let stored = size(&config.with_file_name("node-1").join("segments"));
        eprintln!("{} of {mebibytes} MiB are stored …", stored >> 20);
        if stored >> 20 >= mebibytes {
            break;
        }
        let sample = load::run(&cluster.targets, &filling, &cluster.pids()).await;
        assert!(sample.latencies.count() > 0, "no call fills the trail: {:?}", sample.first_failure);
    }
    let mut before = callers(&cluster, args, async || true).await;
    cluster.run_command(&["keys", "rotate", "--config", config.to_str().unwrap()]);
    let (began, rounds) = (Instant::now(), "only1mcp_reseal_rounds_total");
    let mut during = callers(&cluster, args, async || cluster.metric(rounds).await > 0.0).await;
    let took = began.elapsed().as_secs();
    let sealed = cluster.metric("only1mcp_resealed_bytes_total").await / f64::from(1 << 20);
    println!("\na new data key over {mebibytes} MiB of trail, one node, {CALLERS} callers");
    println!("  re-encrypted      {sealed:.0} MiB in {took} s, {:.1} MiB/s", sealed / took as f64);
    for (when, of) in [("before", &mut before), ("meanwhile", &mut during)] {
        println!(
            "  {when:<10} p50 {:.2} ms, p99 {:.2} ms, {} calls",
            of.at_ms(500),
            of.at_ms(990),
            of.count()
        );
    }
}

/// Measures calls until `done`, but at least for a minimum time.
async fn callers(cluster: &Cluster, args: &Args, done: impl AsyncFn() -> bool) -> Latencies {
    let mut all = Latencies::default();
    let least = Instant::now() + args.measured * 4;
    while Instant::now() < least || !done().await {
        let sample = load::run(&cluster.targets[..CALLERS], args, &cluster.pids()).await;
        assert_eq!(sample.failed, 0, "{:?}", sample.first_failure);
        all.join(sample.latencies);
        sleep(Duration::from_millis(1)).await;
    }
    all
}

/// Returns the size of all files in a directory. Units: bytes.
fn size(directory: &Path) -> u64 {
    let Ok(files) = std::fs::read_dir(directory) else { return 0 };
    files.flatten().filter_map(|file| file.metadata().ok()).map(|about| about.len()).sum()
}
