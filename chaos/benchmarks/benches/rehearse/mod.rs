//! What a rehearsal costs the calls that are made meanwhile, in runs with and without one by turns.
//!
//! `cargo xtask bench rehearse`. The change alters every decision on record, which is the most work.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use futures_util::future::join_all;
use tokio::task::block_in_place;
use tokio::time::{Duration, Instant, sleep};

use crate::common::cluster::Cluster;
use crate::common::load::{Client, Target};
use crate::common::{Args, Latencies, Table, echo, temp_dir};

const NODES: u16 = 3;
/// So many clients make so many calls each, to fill the trail.
const PAST: (usize, usize) = (30, 1_000);
const PAIRS: usize = 6;
const PAUSE: Duration = Duration::from_millis(10);
const CHANGE: &str = "denies: [{id: no-echo, tools: bench__echo, subject: everyone}]\n";

#[tokio::main]
pub async fn main() {
    let args = Args::parse("bench rehearse: calls on three nodes, with and without a rehearsal", &[]);
    let directory = temp_dir();
    tokio::select! {
        () = measure(&args, directory.path()) => {}
        () = only1mcp_node::serve::signals::ended() => eprintln!("ended early"),
    }
}

async fn measure(args: &Args, directory: &std::path::Path) {
    let cluster = Cluster::start(directory, NODES, echo::start().await, PAST.0).await;
    cluster.set_limits();
    eprintln!("making {} calls to rehearse …", PAST.0 * PAST.1);
    join_all(cluster.targets.iter().map(|target| async move {
        let mut client = Client::connect(target.clone()).await;
        for _ in 0..PAST.1 {
            client.call().await.unwrap();
        }
    }))
    .await;
    let (tenant, file) = (cluster.about["tenants"][0]["id"].as_str().unwrap(), directory.join("change.yaml"));
    std::fs::write(&file, CHANGE).unwrap();
    let rehearse = ["policy", "rehearse", "--tenant", tenant, "--summary", "-f", file.to_str().unwrap()];

    let (mut rows, mut rehearsals) = ([Latencies::default(), Latencies::default()], Latencies::default());
    for run in 0..PAIRS * 2 {
        eprintln!("run {} of {} …", run + 1, PAIRS * 2);
        let (done, until) = (Arc::new(AtomicBool::new(false)), Instant::now() + args.measured);
        let targets = cluster.targets.iter().take(NODES.into()).cloned();
        let clients: Vec<_> = targets.map(|target| tokio::spawn(call_until(target, done.clone()))).collect();
        while run % 2 == 1 && Instant::now() < until {
            let began = Instant::now();
            block_in_place(|| cluster.ctl(&rehearse));
            rehearsals.add(began.elapsed());
        }
        tokio::time::sleep_until(until).await;
        done.store(true, Ordering::Relaxed);
        for latencies in join_all(clients).await {
            rows[run % 2].join(latencies.unwrap());
        }
    }

    let mut table = Table::new(&["", "calls", "p50, ms", "p99, ms"]);
    for (name, latencies) in ["without a rehearsal", "during one"].into_iter().zip(&mut rows) {
        let [p50, p99] = [500, 990].map(|thousandths| format!("{:.2}", latencies.at_ms(thousandths)));
        table.row(vec![name.to_owned(), latencies.count().to_string(), p50, p99]);
    }
    table.print();
    println!("a rehearsal took {:.1} s in the median", rehearsals.at_ms(500) / 1e3);
}

async fn call_until(target: Target, done: Arc<AtomicBool>) -> Latencies {
    let (mut client, mut latencies) = (Client::connect(target).await, Latencies::default());
    while !done.load(Ordering::Relaxed) {
        let began = Instant::now();
        client.call().await.unwrap();
        latencies.add(began.elapsed());
        sleep(PAUSE).await;
    }
    latencies
}
