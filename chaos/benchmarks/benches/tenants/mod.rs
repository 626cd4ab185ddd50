//! Benchmark of P7: one tenant's latency while another asks for ten times each of its quotas, and while it does not.
//!
//! `cargo xtask bench tenants [-- --seconds N | --quick]`. Both tenants share all three nodes.

mod abuse;

use abuse::{Abuse, Abuser};
use tokio::time::{Duration, Instant, sleep};

use crate::common::cluster::{Cluster, Encryption};
use crate::common::load::{Client, Target};
use crate::common::{Args, Latencies, Table, binary, echo, temp_dir};

const NEIGHBOUR_CLIENTS: usize = 3;
const NEIGHBOUR_PAUSE: Duration = Duration::from_millis(10);
/// Quiet and abused runs take turns, so that both meet the same moods of the machine.
const PAIRS: usize = 3;

#[tokio::main]
pub async fn main() {
    let args = Args::parse(
        "bench tenants: how much a tenant at ten times its quotas slows another",
        &[("--program", "FILE", "measure this build of only1mcp"), ("--only", "QUOTA", "this row alone")],
    );
    let directory = temp_dir();
    tokio::select! {
        () = measure(&args, directory.path()) => {}
        () = only1mcp_node::serve::signals::ended() => eprintln!("ended early"),
    }
}

async fn measure(args: &Args, directory: &std::path::Path) {
    let program = args.own.get("--program").map_or(binary(), String::as_str);
    let echo = echo::start().await;
    let cluster = Cluster::start_with(program, directory, 3, echo, NEIGHBOUR_CLIENTS, Encryption::On).await;
    cluster.set_limits();
    let mut table = Table::new(&[
        "ten times",
        "served",
        "refused",
        "p99 quiet, ms",
        "p99 abused, ms",
        "ratio",
        "ratio of p50",
    ]);
    for abuse in Abuse::ALL {
        if args.own.get("--only").is_some_and(|only| !abuse.quota().starts_with(only)) {
            continue;
        }
        eprintln!("{} …", abuse.quota());
        let abuser = Abuser::prepare(&cluster, abuse, program, args.warm_up + args.measured).await;
        let (mut quiet, mut abused) = (Latencies::default(), Latencies::default());
        for _ in 0..PAIRS {
            quiet.join(neighbour(&cluster.targets, args).await);
            abused.join(tokio::join!(neighbour(&cluster.targets, args), abuser.run()).0);
        }
        let median = abused.at_ms(500) / quiet.at_ms(500);
        let (quiet, abused, (served, refused)) = (quiet.at_ms(990), abused.at_ms(990), abuser.counts());
        let figures = [quiet, abused, abused / quiet, median].map(|figure| format!("{figure:.2}"));
        table.row(
            [&[abuse.quota().to_owned(), served.to_string(), refused.to_string()], &figures[..]].concat(),
        );
    }
    table.print();
}

/// The tenant that behaves. Each of its calls has to succeed.
async fn neighbour(targets: &[Target], args: &Args) -> Latencies {
    let from = Instant::now() + args.warm_up;
    let until = from + args.measured;
    let mut clients = tokio::task::JoinSet::new();
    for target in targets.iter().cloned() {
        clients.spawn(async move {
            let (mut client, mut latencies) = (Client::connect(target).await, Latencies::default());
            while Instant::now() < until {
                let began = Instant::now();
                client.call().await.unwrap();
                if began >= from {
                    latencies.add(began.elapsed());
                }
                sleep(NEIGHBOUR_PAUSE).await;
            }
            latencies
        });
    }
    let mut all = Latencies::default();
    clients.join_all().await.into_iter().for_each(|one| all.join(one));
    all
}
