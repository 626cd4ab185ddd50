//! Benchmark of the gateway's overhead. First a realistic `tools/call` through nginx and one node; then a minimal one to
//! an echo server: direct, through nginx, through one node, and through three.
//!
//! `cargo xtask bench gateway -- --help` has the flags. Clients, echo server and gateway share the cores of this
//! machine, so the ratios mean more than the absolute numbers.

mod beside;
mod disk;
mod features;
pub mod paired;
mod perf;
mod production;
pub mod realistic;
mod relay;
mod rows;
mod sizes;
mod stages;

use std::net::SocketAddr;
use std::path::Path;
use std::process::ExitCode;

use beside::Beside;
use relay::Relay;
use rows::{BESIDE, Row, median, print};

use crate::common::cluster::{Cluster, Encryption};
use crate::common::load::Target;
use crate::common::nginx::Nginx;
use crate::common::{Args, Table, binary, echo, load, memory_mib, status_mib, temp_dir};

/// Ends the name of a row of the build of `--before`.
const BEFORE: &str = ", before";
/// A node allows a principal 256 sessions, and a production client has two: with a key and with a token.
const PRODUCTION_CLIENTS_MAX: usize = 128;

const FLAGS: [(&str, &str, &str); 13] = [
    ("--only", "PART", "realistic, echo, list or sink (all)"),
    ("--rows", "LIST", "realistic: of 2kb, 50kb, 1mb, 1mb-uninspected and 1mb-100-rules (all)"),
    ("--programs", "LIST", "realistic: the absolute paths of builds, which are compared with the first"),
    (
        "--perf",
        "FILE",
        "realistic: write a `perf` profile of the last build in one row to this absolute path",
    ),
    ("--idle", "N", "the idle sessions whose memory is measured (100000); 0 leaves out all large cases"),
    (
        "--beside",
        "COMMAND",
        "another gateway: a shell command that serves $UPSTREAM at http://127.0.0.1:$PORT/mcp to bearer $KEY",
    ),
    ("--program", "BINARY", "the build of only1mcp to measure, by its whole path (that of this profile)"),
    ("--before", "BINARY", "another build of only1mcp, by its whole path"),
    ("--rounds", "N", "measure each cluster N times, in turns with the others, and show the median (1)"),
    ("--production", "LIST", "the numbers of clients with TLS, tokens, a sink and so on (1,32); 0 for none"),
    ("--nodes", "LIST", "the sizes of clusters (1,3)"),
    ("--clients", "LIST", "the numbers of clients (realistic: 32; echo: 1,32,128)"),
    (
        "--stages",
        "LIST",
        "the numbers of clients for which a call is taken apart with `perf` (1,32); 0 for none",
    ),
];

#[tokio::main]
pub async fn main() -> ExitCode {
    if let [_, _, flag, upstream, file] = &std::env::args().collect::<Vec<_>>()[..]
        && flag == relay::FLAG
    {
        relay::serve(upstream, Path::new(file)).unwrap();
        return ExitCode::SUCCESS;
    }
    let about = "bench gateway: a realistic tools/call beside nginx, then a minimal one to an echo server";
    let mut run = Run {
        args: Args::parse(about, &FLAGS),
        rows: Vec::new(),
        idle_heaps: Vec::new(),
        tables: Vec::new(),
    };
    if run.production_clients().iter().any(|clients| *clients > PRODUCTION_CLIENTS_MAX) {
        eprintln!("error: --production takes at most {PRODUCTION_CLIENTS_MAX} clients");
        return ExitCode::from(2);
    }
    let only = run.args.own.get("--only").map(String::as_str);
    let plan = match only {
        Some("echo" | "list" | "sink") => Ok(None),
        Some("realistic") | None => {
            realistic::Plan::new(&run.args, run.numbers("--clients", "32"), run.numbers("--rounds", "1")[0])
                .map(Some)
        }
        Some(_) => Err("--only takes realistic, echo, list or sink".to_owned()),
    };
    match plan {
        Ok(Some(plan)) => tokio::select! {
            () = plan.run() => {}
            () = only1mcp_node::serve::signals::ended() => return ExitCode::FAILURE,
        },
        Ok(None) => {}
        Err(problem) => {
            eprintln!("error: {problem}");
            return ExitCode::from(2);
        }
    }
    if only == Some("realistic") {
        return ExitCode::SUCCESS;
    }
    let directory = temp_dir();
    tokio::select! {
        () = run.measure(directory.path()) => {}
        () = only1mcp_node::serve::signals::ended() => eprintln!("ended early"),
    }
    let has_failures = run.rows.iter().any(|row| row.sample.failed > 0);
    print(run.rows, &run.args);
    println!("Heap before the first call: {}.", run.idle_heaps.join("; "));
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
    args.own.get("--program").map_or(binary(), String::as_str)
}

/// One side of a comparison.
struct Gateway<'a> {
    route: &'a str,
    targets: Vec<Target>,
    pids: Vec<u32>,
    /// `None` for the relay and the gateway of `--beside`.
    cluster: Option<&'a Cluster>,
}

struct Run {
    args: Args,
    rows: Vec<Row>,
    /// The heap of each cluster's largest node before its first call, with the cluster's name.
    idle_heaps: Vec<String>,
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

    fn production_clients(&self) -> Vec<usize> {
        self.numbers("--production", "1,32")
    }

    async fn measure(&mut self, directory: &Path) {
        let (echo, only) = (echo::start().await, self.args.own.get("--only").cloned());
        let is_selected = |part: &str| only.as_ref().is_none_or(|only| only == part);
        if is_selected("echo") {
            Box::pin(self.measure_echo(directory, echo)).await;
        }
        if is_selected("list") {
            Box::pin(self.compare_lists(echo)).await;
        }
        if is_selected("sink") {
            Box::pin(self.compare_sink(echo)).await;
        }
    }

    /// Returns the builds to measure, each with the ending of its rows' names.
    fn builds(&self) -> Vec<(String, &'static str)> {
        let before = self.args.own.get("--before").map(|path| (path.clone(), BEFORE));
        before.into_iter().chain([(program(&self.args).to_owned(), "")]).collect()
    }

    async fn measure_echo(&mut self, directory: &Path, echo: SocketAddr) {
        let most = self.clients().into_iter().max().unwrap();
        let plain = |address| vec![Target::new(address, "echo"); most];
        self.add_rows("direct", &plain(echo), &[]).await;
        let nginx = Nginx::start(directory, echo).await;
        self.add_rows("nginx", &plain(nginx.address), &[nginx.pid()]).await;
        if let Some(idle @ 1..) = self.numbers("--idle", "100000").pop() {
            let table = Box::pin(sizes::measure(directory, echo, &nginx, idle, &self.args)).await;
            self.tables.push(("Large cases, on one node".to_owned(), table));
        }
        drop(nginx);
        let beside = match self.args.own.get("--beside") {
            Some(command) => Some(Beside::start(command, directory, echo).await),
            None => None,
        };
        for nodes in self.numbers("--nodes", "1,3") {
            self.measure_clusters(nodes, echo, most, beside.as_ref()).await;
        }
        drop(beside);
        let clients = self.production_clients();
        if !clients.contains(&0) {
            Box::pin(self.compare_credentials(echo, &clients)).await;
            let table = Box::pin(production::measure(temp_dir().path(), echo, &clients, &self.args)).await;
            self.tables.push((
                "As in production, on one node. Each row keeps what those above added.".to_owned(),
                table,
            ));
        }
    }

    /// Measures a cluster of each build, and the other gateway.
    async fn measure_clusters(
        &mut self,
        nodes: usize,
        echo: SocketAddr,
        most: usize,
        beside: Option<&Beside>,
    ) {
        let mut builds = Vec::new();
        for (program, label) in self.builds() {
            let (directory, size) = (temp_dir(), u16::try_from(nodes).unwrap());
            let cluster =
                Cluster::start_with(&program, directory.path(), size, echo, most, Encryption::On).await;
            cluster.set_limits();
            cluster.seal_mode("sealed").await;
            let route = format!("{nodes} node{}{label}", if nodes == 1 { "" } else { "s" });
            self.idle_heaps.extend(heap_mib(&cluster.pids()).map(|mib| format!("{route}: {mib:.0} MiB")));
            builds.push((route, cluster, directory));
        }
        let mut gateways = Vec::new();
        if let Some(beside) = beside {
            let targets = beside.targets(most).await;
            gateways.push(Gateway { route: BESIDE, targets, pids: beside.pids(), cluster: None });
        }
        gateways.extend(builds.iter().map(|(route, cluster, _)| Gateway {
            route,
            targets: cluster.targets.clone(),
            pids: cluster.pids(),
            cluster: Some(cluster),
        }));
        self.compare(&gateways, &self.clients()).await;
        if nodes == 1 && self.clients().contains(&1) {
            self.compare_with_relay(gateways, echo).await;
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

    /// Measures a lone call through each build relative to its lower bound.
    async fn compare_with_relay(&mut self, gateways: Vec<Gateway<'_>>, echo: SocketAddr) {
        let directory = temp_dir();
        let relay = Relay::start(directory.path(), echo);
        for build in gateways.into_iter().filter(|gateway| gateway.cluster.is_some()) {
            let targets = vec![Target::new(relay.address, "echo")];
            let relay = Gateway { route: "syncing relay", targets, pids: vec![relay.pid()], cluster: None };
            self.compare(&[relay, build], &[1]).await;
        }
    }

    /// Measures calls with a login token relative to calls with an API key, on one node.
    async fn compare_credentials(&mut self, echo: SocketAddr, clients: &[usize]) {
        let (directory, most) = (temp_dir(), clients.iter().copied().max().unwrap());
        let cluster = production::start(directory.path(), echo, most, &self.args).await;
        let with_key = production::clients_with_key(&cluster);
        let with_token = production::clients_with_token(&with_key).await;
        let gateways = [("API key", with_key), ("login token", with_token)].map(|(route, targets)| Gateway {
            route,
            targets,
            pids: cluster.pids(),
            cluster: Some(&cluster),
        });
        self.compare(&gateways, clients).await;
    }

    /// Measures the last gateway relative to the others. They take turns, so that a busy machine disturbs them alike.
    async fn compare(&mut self, gateways: &[Gateway<'_>], counts: &[usize]) {
        let (measured, others) = gateways.split_last().unwrap();
        let mut ratios: Vec<Table> = others.iter().map(|_| Table::new(&paired::HEAD)).collect();
        for &clients in counts {
            let mut rounds: Vec<Vec<Row>> = gateways.iter().map(|_| Vec::new()).collect();
            for _ in 0..self.numbers("--rounds", "1")[0].max(1) {
                for (Gateway { route, targets, pids, cluster }, rows) in gateways.iter().zip(&mut rounds) {
                    rows.push(self.row(route, &targets[..clients], pids, *cluster).await);
                }
            }
            let (measured_rounds, other_rounds) = rounds.split_last_mut().unwrap();
            for (table, rows) in ratios.iter_mut().zip(other_rounds) {
                table.row(paired::row(clients, rows, measured_rounds));
            }
            for row in rounds.into_iter().map(median) {
                // A gateway that is in several comparisons gets one row.
                let is_listed = self.rows.iter().any(|own| own.route == row.route && own.clients == clients);
                if !is_listed || row.sample.failed > 0 {
                    self.rows.push(row);
                }
            }
        }
        for (other, table) in others.iter().zip(ratios) {
            let route = measured.route;
            let other = if other.route.ends_with(BEFORE) { "before" } else { other.route };
            let title = format!("{route}, relative to {other}: the median of the rounds, and their range");
            self.tables.push((title, table));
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
        let leader = match cluster {
            Some(cluster) => cluster.leader().await,
            None => None,
        };
        Row {
            route: route.to_owned(),
            clients: targets.len(),
            sample,
            servers: pids.len(),
            memory_mib: pids.iter().filter_map(|pid| memory_mib(*pid)).reduce(f64::max),
            heap_mib: heap_mib(pids),
            commit_ms: (commits > 0.0).then(|| (after.1 - before.1) * 1_000.0 / commits),
            leader,
        }
    }
}

/// Returns the largest heap of these processes.
fn heap_mib(pids: &[u32]) -> Option<f64> {
    pids.iter().filter_map(|pid| status_mib(*pid, "RssAnon:")).reduce(f64::max)
}
