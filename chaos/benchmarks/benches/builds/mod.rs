//! Compares builds of `only1mcp` on the work whose speed depends on the cargo profile: requests with an API key and with
//! a login token, and backups.
//!
//! `cargo xtask bench builds -- --programs FILE,FILE`. Each build runs one node, and the builds take turns, so that a
//! busy machine disturbs them alike.

use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::time::Instant;

use futures_util::future::join_all;
use tempfile::TempDir;
use tokio::task::block_in_place;

use crate::common::cluster::{Cluster, Encryption};
use crate::common::load::{Client, PING, Target};
use crate::common::{Args, Table, binary, echo, load, temp_dir};

const FLAGS: [(&str, &str, &str); 2] = [
    ("--programs", "LIST", "absolute paths of the builds; ratios are relative to the first (this build)"),
    ("--calls", "N", "the calls in the audit trail that is backed up (40000)"),
];
const CLIENTS: usize = 8;
const ROUNDS: usize = 5;
const BACKUP: &str = "backup, ms per MB";

/// One build, running.
struct Build {
    cluster: Cluster,
    /// The rows that measure requests: each name with its clients.
    workloads: Vec<(String, Vec<Target>)>,
    dir: TempDir,
}

#[tokio::main]
pub async fn main() {
    let args = Args::parse("bench builds: CPU time per request and backup time of several builds", &FLAGS);
    tokio::select! {
        () = compare(&args) => {}
        () = only1mcp_node::serve::signals::ended() => eprintln!("ended early"),
    }
}

async fn compare(args: &Args) {
    let programs: Vec<&str> =
        args.own.get("--programs").map_or(binary(), String::as_str).split(',').collect();
    let calls = args.own.get("--calls").map_or(Ok(40_000), |text| text.parse());
    let calls = calls.unwrap_or_else(|_| panic!("--calls takes a number"));
    let (upstream, mut builds) = (echo::start().await, Vec::new());
    for program in &programs {
        eprintln!("{program}: making {calls} calls to back up …");
        builds.push(Build::start(program, upstream, calls).await);
    }
    let mut table = Table::new(&[&["median of five rounds"], programs.as_slice()].concat());
    let sizes = programs.iter().map(|program| vec![megabytes(Path::new(program))]);
    table.row(row("binary, MB", sizes.collect()));
    // Backups come first, while the audit trails have the same length.
    table.row(measure(BACKUP, &builds, async |build| block_in_place(|| build.backup_ms_per_mb())).await);
    for (index, (name, _)) in builds[0].workloads.iter().enumerate() {
        table.row(measure(name, &builds, async |build| build.cpu_us_per_request(index, args).await).await);
    }
    table.print();
}

async fn measure(name: &str, builds: &[Build], sample: impl AsyncFn(&Build) -> f64) -> Vec<String> {
    eprintln!("{name} …");
    let mut samples = vec![Vec::new(); builds.len()];
    for _ in 0..ROUNDS {
        for (build, samples) in builds.iter().zip(&mut samples) {
            samples.push(sample(build).await);
        }
    }
    row(name, samples)
}

/// Formats the median of each build's samples, with its ratio to the first build's.
fn row(name: &str, samples: Vec<Vec<f64>>) -> Vec<String> {
    let median = |mut samples: Vec<f64>| {
        samples.sort_by(f64::total_cmp);
        samples[samples.len() / 2]
    };
    let medians: Vec<f64> = samples.into_iter().map(median).collect();
    let cells = medians.iter().map(|value| format!("{value:.1} ({:.2})", value / medians[0]));
    std::iter::once(name.to_owned()).chain(cells).collect()
}

/// Returns the size of a file, or of everything in a directory.
fn megabytes(path: &Path) -> f64 {
    match std::fs::read_dir(path) {
        Ok(entries) => entries.map(|entry| megabytes(&entry.unwrap().path())).sum(),
        Err(_) => path.metadata().unwrap().len() as f64 / 1e6,
    }
}

impl Build {
    async fn start(program: &str, upstream: SocketAddr, calls: usize) -> Self {
        let dir = temp_dir();
        let cluster = Cluster::start_with(program, dir.path(), 1, upstream, CLIENTS, Encryption::On).await;
        cluster.set_limits();
        join_all(cluster.targets.iter().map(|target| async move {
            let mut client = Client::connect(target.clone()).await;
            for _ in 0..calls / CLIENTS {
                client.call().await.unwrap();
            }
        }))
        .await;
        let with_key = Target { path: "/t/acme/mcp", session: None, ..cluster.targets[0].clone() };
        let with_token = Target { key: Some(with_key.login_token().await), ..with_key.clone() };
        let mut workloads = Vec::new();
        for (credential, target) in [("API key", with_key), ("login token", with_token)] {
            let mut sessions = vec![target.clone(); CLIENTS];
            for client in &mut sessions {
                client.session = Client::connect(target.clone()).await.initialize().await.unwrap();
            }
            for (request, tool) in [("ping", PING), ("call", target.tool)] {
                let clients = sessions.iter().map(|client| Target { tool, ..client.clone() }).collect();
                workloads.push((format!("{request} with {credential}, CPU µs"), clients));
            }
        }
        Self { cluster, workloads, dir }
    }

    async fn cpu_us_per_request(&self, workload: usize, args: &Args) -> f64 {
        let sample = load::run(&self.workloads[workload].1, args, &self.cluster.pids()).await;
        assert_eq!(sample.first_failure, None);
        sample.cpu_us_per_call()
    }

    /// Makes a full, encrypted backup with the build's own `ctl`.
    fn backup_ms_per_mb(&self) -> f64 {
        let to = tempfile::tempdir_in(self.dir.path()).unwrap();
        let keys: PathBuf = self.cluster.first_config();
        let [to_arg, keys_arg] = [to.path(), &keys].map(|path| path.to_str().unwrap());
        let began = Instant::now();
        self.cluster.ctl(&["backup", "create", "--to", to_arg, "--keys", keys_arg, "--timeout", "2m"]);
        began.elapsed().as_secs_f64() * 1e3 / megabytes(to.path())
    }
}
