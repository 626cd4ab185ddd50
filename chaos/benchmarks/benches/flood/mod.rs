//! Benchmark of network rules: a logged-in client's latency while another loopback address floods its node.
//!
//! `cargo xtask bench flood [-- --rate N | --seconds N | --quick]`. It needs Linux, where all of 127.0.0.0/8 is local.

mod flooder;

use std::path::Path;

use flooder::Outcomes;
use tokio::time::{Duration, Instant, sleep};

use crate::common::cluster::Cluster;
use crate::common::load::{Client, Target};
use crate::common::{Args, Latencies, Table, echo, temp_dir};

const RATE_DEFAULT: u32 = 5_000;
const RATE_MAX: u32 = 50_000;
/// Keeps the client below the lowest flood threshold.
const CLIENT_PAUSE: Duration = Duration::from_millis(12);
/// Quiet and flooded runs alternate, so that both see the same background load.
const PAIRS: usize = 3;

/// The specification's values, except that the limits do not count the client, which would exceed them, and that its one
/// connection is kept.
const RULES: &str = "
network_rules:
  - {id: limits, limits: [100/minute, 1000/hour, 10000/day], unauthenticated_only: true}
  - id: floods
    delay_above: 100/second
    refuse_above: 500/second
    close_above: 1000/second
    connection_rate: 1000/second
    connections_max: 100
";

#[tokio::main]
pub async fn main() {
    let args = Args::parse(
        "bench flood: how much a flood from one address slows a logged-in client at another",
        &[("--rate", "N", "the flood's attempts per second (5000; at most 50000)")],
    );
    let rate = args.own.get("--rate").map_or(RATE_DEFAULT, |text| text.parse().unwrap());
    assert!((1..=RATE_MAX).contains(&rate), "--rate takes a number from 1 to {RATE_MAX}");
    let directory = temp_dir();
    tokio::select! {
        () = measure(&args, rate, directory.path()) => {}
        () = only1mcp_node::serve::signals::ended() => eprintln!("ended early"),
    }
}

async fn measure(args: &Args, rate: u32, directory: &Path) {
    let cluster = Cluster::start(directory, 1, echo::start().await, 1).await;
    cluster.set_limits();
    let target = &cluster.targets[0];
    let mut table = Table::new(&[
        "",
        "p99 quiet, ms",
        "p99 flooded, ms",
        "ratio",
        "ratio of p50",
        "flood: 401",
        "429",
        "closed",
        "audit events",
    ]);
    for (row, rules) in [("no rules", None), ("network rules", Some(RULES))] {
        eprintln!("{row} …");
        if let Some(rules) = rules {
            let file = directory.join("rules.yaml");
            std::fs::write(&file, rules).unwrap();
            cluster.ctl(&["apply", "--yes", "--wait", "-f", file.to_str().unwrap()]);
        }
        let (mut quiet, mut flooded) = (Latencies::default(), Latencies::default());
        let mut outcomes = Outcomes::default();
        for _ in 0..PAIRS {
            quiet.join(client(target, args).await);
            let flood = flooder::run(target.address, rate, args.warm_up + args.measured);
            let (latencies, more) = tokio::join!(client(target, args), flood);
            flooded.join(latencies);
            outcomes.add(more);
        }
        // Without the client, every event is the flood's.
        sleep(Duration::from_secs(2)).await;
        let before = cluster.metric("only1mcp_audit_index").await;
        flooder::run(target.address, rate, args.measured).await;
        sleep(Duration::from_secs(2)).await;
        let events = cluster.metric("only1mcp_audit_index").await - before;

        let median = flooded.at_ms(500) / quiet.at_ms(500);
        let (quiet, flooded) = (quiet.at_ms(990), flooded.at_ms(990));
        let mut cells = vec![row.to_owned()];
        cells.extend([quiet, flooded, flooded / quiet, median].map(|figure| format!("{figure:.2}")));
        cells.extend(
            [outcomes.unauthorized, outcomes.throttled, outcomes.closed].map(|count| count.to_string()),
        );
        cells.push(events.to_string());
        table.row(cells);
    }
    table.print();
}

/// The logged-in client. Each of its calls has to succeed.
async fn client(target: &Target, args: &Args) -> Latencies {
    let from = Instant::now() + args.warm_up;
    let until = from + args.measured;
    let (mut client, mut latencies) = (Client::connect(target.clone()).await, Latencies::default());
    while Instant::now() < until {
        let began = Instant::now();
        client.call().await.unwrap();
        if began >= from {
            latencies.add(began.elapsed());
        }
        sleep(CLIENT_PAUSE).await;
    }
    latencies
}
