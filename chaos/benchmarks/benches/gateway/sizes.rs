//! The large cases: a long result, and many sessions at work and at rest.

use std::net::SocketAddr;
use std::path::Path;

use crate::common::cluster::{Cluster, Encryption};
use crate::common::load::{self, Client, Target};
use crate::common::nginx::Nginx;
use crate::common::{Args, Table, memory_mib};

const AT_WORK: usize = 1_000;

pub async fn measure(directory: &Path, echo: SocketAddr, nginx: &Nginx, idle: usize, args: &Args) -> Table {
    let cluster = Cluster::start_with(super::program(args), directory, 1, echo, 1, Encryption::On).await;
    cluster.set_limits();
    cluster.ctl(&["tenant", "update", "acme", "--quota", "max_connections=unlimited"]);
    cluster.ctl(&["upstream", "remove", "demo"]);
    let most = idle + 2 * AT_WORK;
    let limits = ["sessions_max", "sessions_per_principal_max"].map(|name| ("http", name, most.into()));
    let cluster = cluster.restart_with(&limits).await;
    let (pids, own) = (cluster.pids(), |tool| vec![Target { tool, ..cluster.targets[0].clone() }]);
    let mut table =
        Table::new(&["", "a second", "p50 ms", "p99 ms", "CPU µs each", "x nginx", "MiB", "failed"]);
    let memory = || memory_mib(pids[0]).unwrap();
    let mut row = async |name: &str, targets: Vec<Target>| {
        eprintln!("{name} …");
        let plain = Target::new(nginx.address, targets[0].tool.trim_start_matches("bench__"));
        let beside = load::run(&vec![plain; targets.len()], args, &[]).await;
        let mut sample = load::run(&targets, args, &pids).await;
        let [theirs, count] =
            [&beside, &sample].map(|sample| f64::from(u32::try_from(sample.latencies.count()).unwrap()));
        sample.first_failure.iter().chain(&beside.first_failure).for_each(|why| eprintln!("failed: {why}"));
        table.row(vec![
            name.to_owned(),
            format!("{:.0}", count / sample.lasted.as_secs_f64()),
            format!("{:.2}", sample.latencies.at_ms(500)),
            format!("{:.2}", sample.latencies.at_ms(990)),
            format!("{:.0}", sample.cpu.as_secs_f64() * 1e6 / count),
            format!("{:.2}", count / theirs),
            format!("{:.0}", memory()),
            sample.failed.to_string(),
        ]);
    };
    row("a result of 10 MB", own("bench__large")).await;
    row("1,000 sessions at work", cluster.sessions_of(0, AT_WORK).await).await;

    eprintln!("{idle} idle sessions …");
    let (before, mut client) = (memory(), Client::connect(cluster.targets[0].clone()).await);
    for _ in 0..idle {
        client.initialize().await.unwrap();
    }
    row(&format!("one client beside {idle} idle sessions ({before:.0} MiB before)"), own("bench__echo"))
        .await;

    table
}
