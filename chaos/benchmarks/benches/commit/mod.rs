//! Benchmark of one commit: three members of this product append 256 bytes, and three members of etcd put them.
//!
//! `cargo xtask bench commit [-- --seconds N --rounds N]`. The same client sends the same gRPC call to both leaders.
//! Both write to the same disk and sync before they answer. Members use plain TCP among themselves.

mod etcd;
mod etcd_api;
mod members;
mod plain_tcp;
mod records;
mod server;

use std::path::Path;
use std::time::{Duration, Instant};

use etcd_api::Client;

use crate::common::{Args, Latencies, Table, cpu, memory_mib, temp_dir};

const FLAGS: [(&str, &str, &str); 1] =
    [("--rounds", "N", "measure both N times, in turns, and show the pair with the median ratio (1)")];
const CLIENTS: [u32; 3] = [1, 32, 128];
const BYTES: usize = 256;
/// The number of keys, which are overwritten again and again, so that only the history of their values grows.
const KEYS: u64 = 1_000;

struct Row {
    server_name: &'static str,
    clients: u32,
    latencies: Latencies,
    lasted: Duration,
    cpu: Duration,
    memory_mib: f64,
    failed: Option<String>,
}

impl Row {
    #[expect(clippy::cast_precision_loss, reason = "counts of commits are far below 2^53")]
    fn per_second(&self) -> f64 {
        self.latencies.count() as f64 / self.lasted.as_secs_f64()
    }
}

#[tokio::main]
pub async fn main() {
    let mut words = std::env::args().skip(2);
    if words.next().as_deref() == Some("--serve") {
        let directory = words.next().unwrap();
        return server::serve(Path::new(&directory)).await;
    }
    let args = Args::parse("bench commit: one 256-byte append for each request, ours against etcd's", &FLAGS);
    let directory = temp_dir();
    tokio::select! {
        rows = measure(&args, directory.path()) => print(rows, &args),
        () = only1mcp_node::serve::signals::ended() => eprintln!("ended early"),
    }
}

async fn measure(args: &Args, directory: &Path) -> Vec<Row> {
    let rounds = args.own.get("--rounds").map_or(Ok(1), |rounds| rounds.parse::<usize>());
    let rounds = rounds.unwrap_or_else(|_| panic!("--rounds takes a number")).max(1);
    let mut etcd = etcd::Etcd::start(directory);
    let (process, address) = server::start(directory);
    let mut rows = Vec::new();
    for clients in CLIENTS {
        let mut pairs = Vec::new();
        for _ in 0..rounds {
            let leader = etcd.leader().await;
            pairs.push([
                run("etcd", &leader, clients, args, &etcd.pids()).await,
                run("only1mcp", &address, clients, args, &[process.pid()]).await,
            ]);
        }
        let ratio = |[etcd, ours]: &[Row; 2]| ours.per_second() / etcd.per_second();
        pairs.sort_by(|a, b| ratio(a).total_cmp(&ratio(b)));
        eprintln!("{clients} clients: {:.2} to {:.2} of etcd", ratio(&pairs[0]), ratio(&pairs[rounds - 1]));
        let failed = pairs.iter().position(|pair| pair.iter().any(|row| row.failed.is_some()));
        rows.extend(pairs.swap_remove(failed.unwrap_or(rounds / 2)));
    }
    rows
}

async fn run(server_name: &'static str, address: &str, clients: u32, args: &Args, pids: &[u32]) -> Row {
    eprintln!("{server_name}, {clients} clients …");
    let from = Instant::now() + args.warm_up;
    let until = from + args.measured;
    let mut tasks = tokio::task::JoinSet::new();
    for number in 0..clients {
        let address = address.to_owned();
        tasks.spawn(async move {
            let mut client = Client::connect(&address).await.unwrap();
            let (mut latencies, mut failed, mut count) = (Latencies::default(), None, u64::from(number));
            while Instant::now() < until {
                let key = format!("audit/{:08}", count % KEYS).into_bytes();
                count += u64::from(clients);
                let began = Instant::now();
                match client.put(key, vec![b'x'; BYTES]).await {
                    Ok(()) if began >= from => latencies.add(began.elapsed()),
                    Ok(()) => {}
                    Err(status) => {
                        failed = Some(status.to_string());
                        tokio::time::sleep(Duration::from_millis(20)).await;
                    }
                }
            }
            (latencies, failed)
        });
    }
    tokio::time::sleep_until(from.into()).await;
    let before = cpu(pids);
    tokio::time::sleep_until(until.into()).await;
    let (lasted, after) = (from.elapsed(), cpu(pids));
    let memory_mib = pids.iter().filter_map(|pid| memory_mib(*pid)).sum();
    let cpu = after.saturating_sub(before);
    let mut row =
        Row { server_name, clients, latencies: Latencies::default(), lasted, cpu, memory_mib, failed: None };
    while let Some(done) = tasks.join_next().await {
        let (latencies, failed) = done.unwrap();
        row.latencies.join(latencies);
        row.failed = row.failed.or(failed);
    }
    row
}

fn print(mut rows: Vec<Row>, args: &Args) {
    let cores = std::thread::available_parallelism().map_or(0, usize::from);
    println!(
        "\n{BYTES}-byte commits on three members, {:?} a row, {cores} cores shared by clients and members\n",
        args.measured
    );
    let head = [
        "",
        "clients",
        "commits/s",
        "p50 ms",
        "p99 ms",
        "p99.9 ms",
        "CPU µs/commit",
        "MiB",
        "x etcd",
        "p50 / etcd",
    ];
    let mut table = Table::new(&head);
    let etcd: Vec<(u32, f64, f64)> = rows
        .iter_mut()
        .filter(|row| row.server_name == "etcd")
        .map(|row| (row.clients, row.per_second(), row.latencies.at_ms(500)))
        .collect();
    rows.sort_by_key(|row| row.clients);
    for row in &mut rows {
        let per_second = row.per_second();
        let (_, rate, p50) = etcd.iter().find(|(clients, ..)| *clients == row.clients).unwrap();
        table.row(vec![
            row.server_name.to_owned(),
            row.clients.to_string(),
            format!("{per_second:.0}"),
            format!("{:.3}", row.latencies.at_ms(500)),
            format!("{:.3}", row.latencies.at_ms(990)),
            format!("{:.3}", row.latencies.at_ms(999)),
            format!("{:.0}", row.cpu.as_secs_f64() * 1e6 / (per_second * row.lasted.as_secs_f64())),
            format!("{:.1}", row.memory_mib),
            format!("{:.2}", per_second / rate),
            format!("{:.2}", row.latencies.at_ms(500) / p50),
        ]);
    }
    table.print();
    println!(
        "\netcd is three processes, ours are three members in one process; CPU and MiB are of all three together. For each"
    );
    println!(
        "put of ours a call is decided, its admission journaled on the leader, committed and applied, and, unlike at etcd,"
    );
    println!("a second record, its completion, is written after the answer.");
    for row in rows.iter().filter(|row| row.failed.is_some()) {
        println!(
            "{}, {} clients: some failed, the last with {}",
            row.server_name,
            row.clients,
            row.failed.as_deref().unwrap_or("")
        );
    }
}
