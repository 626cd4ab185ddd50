//! The main table: one row for each route and number of clients.

use crate::common::load::Sample;
use crate::common::threads::KINDS;
use crate::common::{Args, Table};

/// The name of the rows of the gateway in `--beside`.
pub const BESIDE: &str = "beside";

/// The result of one route to the echo server with one number of clients.
pub struct Row {
    pub route: String,
    pub clients: usize,
    pub sample: Sample,
    pub servers: usize,
    pub memory_mib: Option<f64>,
    /// The part of that memory which no file backs.
    pub heap_mib: Option<f64>,
    /// The mean time of a commit, from the nodes' own metrics. Units: milliseconds.
    pub commit_ms: Option<f64>,
    /// The position of the leader among the servers.
    pub leader: Option<usize>,
}

impl Row {
    pub fn per_second(&self) -> f64 {
        self.sample.calls() / self.sample.lasted.as_secs_f64()
    }

    /// Returns the servers' waits and written KiB for each of `calls`.
    #[expect(clippy::cast_precision_loss, reason = "counts of a few seconds are far below 2^53")]
    fn of_kernel(&self, calls: f64) -> (f64, f64) {
        let kernel = self.sample.kernel;
        (kernel.waits as f64 / calls, kernel.bytes_written as f64 / 1_024.0 / calls)
    }
}

/// Returns the round with the median CPU time per call, or one in which calls failed. Memory is the highest of all.
pub fn median(mut rounds: Vec<Row>) -> Row {
    let highest = |mib: fn(&Row) -> Option<f64>| rounds.iter().filter_map(mib).reduce(f64::max);
    let (memory_mib, heap_mib) = (highest(|row| row.memory_mib), highest(|row| row.heap_mib));
    rounds.sort_by(|a, b| a.sample.cpu_us_per_call().total_cmp(&b.sample.cpu_us_per_call()));
    let position = rounds.iter().position(|row| row.sample.failed > 0).unwrap_or(rounds.len() / 2);
    Row { memory_mib, heap_mib, ..rounds.swap_remove(position) }
}

pub fn print(mut rows: Vec<Row>, args: &Args) {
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
    print_threads(&rows);
    for row in &rows {
        if let Some(why) = &row.sample.first_failure {
            println!(
                "{}, {} clients: {} calls failed, the first with {why}",
                row.route, row.clients, row.sample.failed
            );
        }
    }
}

fn print_threads(rows: &[Row]) {
    println!("\nCPU µs of one node for each call of the whole cluster, by kind of thread\n");
    let mut table = Table::new(&[&["", "clients"], KINDS.map(|(kind, _)| kind).as_slice()].concat());
    for row in rows {
        let Some(leader) = row.leader else { continue };
        let follower = (row.servers > 1).then(|| ("a follower", (leader + 1) % row.servers));
        for (role, node) in [("the leader", leader)].into_iter().chain(follower) {
            let per_call = row.sample.threads[node].map(|time| time.as_secs_f64() * 1e6 / row.sample.calls());
            let names = [format!("{}: {role}", row.route), row.clients.to_string()];
            table.row(names.into_iter().chain(per_call.map(|us| format!("{us:.1}"))).collect());
        }
    }
    table.print();
}
