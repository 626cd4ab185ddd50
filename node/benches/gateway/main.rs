//! Benchmark of the gateway's overhead: `tools/call` to a local echo server, direct, through nginx, through one node,
//! and through three.
//!
//! `cargo xtask bench gateway -- --help` has the flags. Clients, echo server and gateway share the cores of this
//! machine, so the ratios mean more than the absolute numbers.

#![allow(
    clippy::unwrap_used,
    clippy::panic,
    clippy::indexing_slicing,
    clippy::disallowed_types,
    reason = "a benchmark may fail loudly, and measures real time"
)]

mod beside;
mod cluster;
#[path = "../common/mod.rs"]
mod common;
mod disk;
mod echo;
mod load;
mod nginx;
mod paired;
mod perf;
mod production;
mod sizes;
mod stages;

use std::net::SocketAddr;
use std::path::Path;
use std::process::ExitCode;

use beside::Beside;
use cluster::{BINARY, Cluster, Protection};
use common::process::status_mib;
use common::{Args, Table, memory_mib, temp_dir};
use load::{Sample, Target};
use nginx::Nginx;

const FLAGS: [(&str, &str, &str); 9] = [
    ("--idle", "N", "the idle sessions whose memory is measured (100000); 0 leaves out all large cases"),
    (
        "--beside",
        "COMMAND",
        "another gateway: a shell command that serves $UPSTREAM at http://127.0.0.1:$PORT/mcp",
    ),
    ("--program", "BINARY", "the build of only1mcp to measure, by its whole path (that of this profile)"),
    ("--before", "BINARY", "another build of only1mcp, by its whole path"),
    ("--rounds", "N", "measure each cluster N times, in turns with `--before`, and show the median (1)"),
    ("--production", "LIST", "the numbers of clients with TLS, tokens, a sink and so on (1,32); 0 for none"),
    ("--nodes", "LIST", "the sizes of clusters (1,3)"),
    ("--clients", "LIST", "the numbers of clients (1,32,128)"),
    (
        "--stages",
        "LIST",
        "the numbers of clients for which a call is taken apart with `perf` (1,32); 0 for none",
    ),
];
const BESIDE: &str = "beside";

/// The result of one route to the echo server with one number of clients.
struct Row {
    route: String,
    clients: usize,
    sample: Sample,
    servers: usize,
    memory_mib: Option<f64>,
    /// The part of that memory which no file backs.
    heap_mib: Option<f64>,
    /// The mean time of a commit, from the nodes' own metrics. Units: milliseconds.
    commit_ms: Option<f64>,
}

impl Row {
    fn per_second(&self) -> f64 {
        self.sample.calls() / self.sample.lasted.as_secs_f64()
    }

    /// Returns the servers' waits and written KiB for each of `calls`.
    #[expect(clippy::cast_precision_loss, reason = "counts of a few seconds are far below 2^53")]
    fn of_kernel(&self, calls: f64) -> (f64, f64) {
        let kernel = self.sample.kernel;
        (kernel.waits as f64 / calls, kernel.bytes_written as f64 / 1_024.0 / calls)
    }
}

#[tokio::main]
async fn main() -> ExitCode {
    let about = "bench gateway: tools/call direct, through nginx, through one node and through three";
    let mut run = Run { args: Args::parse(about, &FLAGS), rows: Vec::new(), tables: Vec::new() };
    let directory = temp_dir();
    tokio::select! {
        () = run.measure(directory.path()) => {}
        () = only1mcp_node::serve::signals::ended() => eprintln!("ended early"),
    }
    let has_failures = run.rows.iter().any(|row| row.sample.failed > 0);
    print(run.rows, &run.args);
    println!(
        "One write and sync of this disk takes {:.3} ms in the median.",
        disk::sync_ms(directory.path())
    );
    for (title, table) in run.tables {
        println!("\n{title}\n");
        table.print();
    }
    if has_failures { ExitCode::FAILURE } else { ExitCode::SUCCESS }
}

/// Returns the path of the build that is measured.
fn program(args: &Args) -> &str {
    args.own.get("--program").map_or(BINARY, String::as_str)
}

struct Run {
    args: Args,
    rows: Vec<Row>,
    /// Further tables, with their titles.
    tables: Vec<(String, Table)>,
}

impl Run {
    fn numbers(&self, flag: &str, default: &str) -> Vec<usize> {
        let list = self.args.own.get(flag).map_or(default, String::as_str).split(',');
        let numbers: Result<_, _> = list.map(|number| number.trim().parse()).collect();
        numbers.unwrap_or_else(|_| panic!("{flag} takes numbers, such as {default}"))
    }

    fn clients(&self) -> Vec<usize> {
        self.numbers("--clients", "1,32,128")
    }

    async fn measure(&mut self, directory: &Path) {
        let (echo, most) = (echo::start().await, self.clients().into_iter().max().unwrap());
        let plain = |address| vec![Target::new(address, "echo"); most];
        self.add_rows("direct", &plain(echo), &[]).await;
        let nginx = Nginx::start(directory, echo).await;
        self.add_rows("nginx", &plain(nginx.address), &[nginx.pid()]).await;
        if let Some(idle @ 1..) = self.numbers("--idle", "100000").pop() {
            let table = Box::pin(sizes::measure(directory, echo, &nginx, idle, &self.args)).await;
            self.tables.push(("Large cases, on one node".to_owned(), table));
        }
        drop(nginx);
        if let Some(command) = self.args.own.get("--beside") {
            let beside = Beside::start(command, directory, echo).await;
            self.add_rows(BESIDE, &beside.targets(most).await, &beside.pids()).await;
        }
        for nodes in self.numbers("--nodes", "1,3") {
            self.measure_clusters(nodes, echo, most).await;
        }
        let clients = self.numbers("--production", "1,32");
        if !clients.contains(&0) {
            let table = Box::pin(production::measure(temp_dir().path(), echo, &clients, &self.args)).await;
            self.tables.push((
                "As in production, on one node. Each row keeps what those above added.".to_owned(),
                table,
            ));
        }
    }

    /// Measures a cluster of each build. They take turns, so that a busy machine disturbs them alike.
    async fn measure_clusters(&mut self, nodes: usize, echo: SocketAddr, most: usize) {
        let before = self.args.own.get("--before").map(|path| (path.as_str(), ", before"));
        let mut builds = Vec::new();
        for (program, label) in before.into_iter().chain([(program(&self.args), "")]) {
            let (directory, size) = (temp_dir(), u16::try_from(nodes).unwrap());
            let cluster =
                Cluster::start_with(program, directory.path(), size, echo, most, Protection::All).await;
            cluster.set_limits();
            cluster.seal_mode("sealed").await;
            builds.push((
                format!("{nodes} node{}{label}", if nodes == 1 { "" } else { "s" }),
                cluster,
                directory,
            ));
        }
        let mut ratios = Table::new(&paired::HEAD);
        for clients in self.clients() {
            let mut rounds: Vec<Vec<Row>> = builds.iter().map(|_| Vec::new()).collect();
            for _ in 0..self.numbers("--rounds", "1")[0].max(1) {
                for ((route, cluster, _), rows) in builds.iter().zip(&mut rounds) {
                    rows.push(
                        self.row(route, &cluster.targets[..clients], &cluster.pids(), Some(cluster)).await,
                    );
                }
            }
            if let [before, after] = rounds.as_mut_slice() {
                ratios.row(paired::row(clients, before, after));
            }
            self.rows.extend(rounds.into_iter().map(median));
        }
        if let [_, (route, ..)] = builds.as_slice() {
            let title = format!("{route}, relative to before: the median of the rounds, and their range");
            self.tables.push((title, ratios));
        }
        let staged = self.numbers("--stages", "1,32");
        for (route, cluster, directory) in &builds {
            for clients in self.clients().into_iter().filter(|clients| staged.contains(clients)) {
                eprintln!("{route}, {clients} clients, by stage …");
                let (targets, pids) = (&cluster.targets[..clients], cluster.pids());
                let table = stages::measure(targets, &pids, &self.args, directory.path()).await;
                let title = format!(
                    "{route}, {clients} clients, while `perf` samples. A wake-up is one thread waking another."
                );
                self.tables.push((title, table));
            }
        }
    }

    async fn add_rows(&mut self, route: &str, targets: &[Target], pids: &[u32]) {
        for clients in self.clients() {
            self.rows.push(self.row(route, &targets[..clients], pids, None).await);
        }
    }

    async fn row(&self, route: &str, targets: &[Target], pids: &[u32], cluster: Option<&Cluster>) -> Row {
        let commits = async || match cluster {
            Some(cluster) => cluster.commits().await,
            None => (0.0, 0.0),
        };
        eprintln!("{route}, {} clients …", targets.len());
        let before = commits().await;
        let sample = load::run(targets, &self.args, pids).await;
        let after = commits().await;
        let commits = after.0 - before.0;
        Row {
            route: route.to_owned(),
            clients: targets.len(),
            sample,
            servers: pids.len(),
            memory_mib: pids.iter().filter_map(|pid| memory_mib(*pid)).reduce(f64::max),
            heap_mib: pids.iter().filter_map(|pid| status_mib(*pid, "RssAnon:")).reduce(f64::max),
            commit_ms: (commits > 0.0).then(|| (after.1 - before.1) * 1_000.0 / commits),
        }
    }
}

/// Returns the round with the median CPU time per call, or one in which calls failed. Memory is the highest of all.
fn median(mut rounds: Vec<Row>) -> Row {
    let highest = |mib: fn(&Row) -> Option<f64>| rounds.iter().filter_map(mib).reduce(f64::max);
    let (memory_mib, heap_mib) = (highest(|row| row.memory_mib), highest(|row| row.heap_mib));
    rounds.sort_by(|a, b| a.sample.cpu_us_per_call().total_cmp(&b.sample.cpu_us_per_call()));
    let position = rounds.iter().position(|row| row.sample.failed > 0).unwrap_or(rounds.len() / 2);
    Row { memory_mib, heap_mib, ..rounds.swap_remove(position) }
}

fn print(mut rows: Vec<Row>, args: &Args) {
    let cores = std::thread::available_parallelism().map_or(0, usize::from);
    println!(
        "\ntools/call, {:?} a row, {cores} cores shared by clients, echo server and gateway\n",
        args.measured
    );
    let head = [
        "",
        "clients",
        "calls/s",
        "p50 ms",
        "p99 ms",
        "p99.9 ms",
        "CPU µs/call",
        "waits/call",
        "KiB written/call",
        "MiB/server",
        "heap MiB",
        "commit ms",
        "x nginx",
        "x beside",
        "x direct",
        "failed",
    ];
    let mut table = Table::new(&head);
    let rates: Vec<(String, usize, f64)> =
        rows.iter().map(|row| (row.route.clone(), row.clients, row.per_second())).collect();
    let rate = |route: &str, clients: usize| {
        rates.iter().find(|(w, c, _)| *w == route && *c == clients).map(|(_, _, rate)| *rate)
    };
    rows.sort_by_key(|row| row.clients);
    for row in &mut rows {
        let per_second = row.per_second();
        let cpu = row.sample.cpu_us_per_call();
        let (waits, kib) = row.of_kernel(row.sample.calls());
        let or_dash =
            |value: Option<f64>, digits: usize| value.map_or("-".to_owned(), |v| format!("{v:.digits$}"));
        table.row(vec![
            row.route.clone(),
            row.clients.to_string(),
            format!("{per_second:.0}"),
            format!("{:.3}", row.sample.latencies.at_ms(500)),
            format!("{:.3}", row.sample.latencies.at_ms(990)),
            format!("{:.3}", row.sample.latencies.at_ms(999)),
            or_dash((row.servers > 0).then_some(cpu), 0),
            or_dash((row.servers > 0).then_some(waits), 1),
            or_dash((row.servers > 0).then_some(kib), 1),
            or_dash(row.memory_mib, 1),
            or_dash(row.heap_mib, 1),
            or_dash(row.commit_ms, 3),
            or_dash(rate("nginx", row.clients).map(|rate| per_second / rate), 2),
            or_dash(rate(BESIDE, row.clients).map(|rate| per_second / rate), 2),
            or_dash(rate("direct", row.clients).map(|rate| per_second / rate), 2),
            row.sample.failed.to_string(),
        ]);
    }
    table.print();
    println!(
        "\nNodes answer `sealed`, encrypt, sign, keep proofs and hold on three accounts. CPU, waits and bytes are those of all\
\nprocesses together, MiB the largest one's. A wait is a thread asleep: for the network, a disk or another thread."
    );
    println!("commit ms is the nodes' own mean from an admission until the answer may leave.");
    for row in &rows {
        if let Some(why) = &row.sample.first_failure {
            println!(
                "{}, {} clients: {} calls failed, the first with {why}",
                row.route, row.clients, row.sample.failed
            );
        }
    }
}
