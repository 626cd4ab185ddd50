//! Benchmark of SQL on a month of a large company: dashboard queries, full scans beside DuckDB, and what a scan does to
//! the latency of calls.
//!
//! `cargo xtask bench analytics [--calls N]`. Queries are timed through `ctl sql`, so each time includes its start
//! and a TLS handshake.

mod calls;
mod duckdb;
mod queries;

use std::path::{Path, PathBuf};
use std::time::Instant;

use only1mcp_company::Workload;
use only1mcp_company::history::filled::History;
use only1mcp_company::history::server::Server;
use queries::{EMPTY_QUERY, SCANS, Timing};

use crate::common::{Args, Table, binary, temp_dir};

const DAYS: usize = 30;
const CALLS_PER_SESSION: usize = 25;

pub fn main() {
    let args = Args::parse(
        "bench analytics: dashboard queries, full scans beside DuckDB, and call latency during a scan",
        &[
            ("--calls", "N", "the number of calls in 30 days (4000000)"),
            ("--cache", "DIR", "keep the filled data directory there, and reuse it in later runs"),
            ("--program", "FILE", "measure this build of only1mcp"),
            (
                "--baseline",
                "FILE",
                "compare with this build; if its feature level is lower, fill --cache from its checkout",
            ),
        ],
    );
    let is_quick = args.measured.as_secs() == 0;
    let (calls, people, upstreams) = if is_quick { (3_000, 50, 20) } else { (4_000_000, 5_000, 500) };
    let calls: usize = args.own.get("--calls").map_or(Ok(calls), |text| text.parse()).unwrap_or_else(|_| {
        eprintln!("error: --calls takes a whole number");
        std::process::exit(2)
    });
    let sessions_per_day = calls.div_ceil(DAYS * CALLS_PER_SESSION);
    let workload = Workload { people, upstreams, sessions_per_day, calls_per_session: CALLS_PER_SESSION };
    let program = PathBuf::from(args.own.get("--program").map_or(binary(), String::as_str));
    let (directory, own_cache) = (temp_dir(), temp_dir());
    // Both builds get a copy of the same directory.
    let cache =
        args.own.get("--cache").map(Path::new).or(args.own.get("--baseline").map(|_| own_cache.path()));
    let mut figures = Table::new(&["", ""]);
    let mut row = |name: &str, value: f64| figures.row(vec![name.to_owned(), format!("{value:.1}")]);

    let baseline = args.own.get("--baseline").map(|program| {
        let directory = temp_dir();
        let History { site, filled, .. } = History::prepare(directory.path(), cache, workload, DAYS as u64);
        let server = Server::start(Path::new(program), &site, 1, &filled.operator_key).unwrap();
        let timings = queries::time_all(&server);
        row("disk use of the baseline, bytes a call", disk_bytes(site.root()) / filled.calls as f64);
        timings
    });

    let History { site, filled, .. } = History::prepare(directory.path(), cache, workload, DAYS as u64);
    let mut server = Server::start(&program, &site, 1, &filled.operator_key).unwrap();
    let began = Instant::now();
    // A cached directory may have an earlier feature level. Otherwise there is nothing to finish.
    let _ = server.ctl("cluster upgrade finish");
    server.wait_until("its derived data is built", Server::has_caught_up).unwrap();
    row("building the derived data, s", began.elapsed().as_secs_f64());
    let timings = queries::time_all(&server);
    row("disk use, bytes a call", disk_bytes(site.root()) / filled.calls as f64);

    let caller = calls::Caller::prepare(&program, &server);
    for (name, query) in [("alone", None), ("during scans", Some(SCANS[0].query))] {
        let mut latencies = caller.latencies(&server, args.measured * 2, query);
        row(&format!("call p50 {name}, ms"), latencies.at_ms(500));
        row(&format!("call p99 {name}, ms"), latencies.at_ms(990));
    }

    let lake = duckdb::Lake::start(&server, &site);
    row("Parquet export of the three tables, s", lake.export(&server).as_secs_f64());
    println!("{} calls in {DAYS} days, {people} people, {upstreams} upstreams; one node\n", filled.calls);
    compare(&timings, &baseline.unwrap_or_default(), &lake).print();
    println!();
    figures.print();
}

/// Also checks that the results of the scans agree.
fn compare(timings: &[Timing], baseline: &[Timing], lake: &duckdb::Lake) -> Table {
    let mut table = Table::new(&[
        "ms",
        "first",
        "again",
        "DuckDB",
        "ratio without the start",
        "baseline first",
        "baseline again",
        "speedup",
    ]);
    let start_ms = timings.iter().find(|timing| timing.name == EMPTY_QUERY).unwrap().again_ms;
    for Timing { name, first_ms, again_ms, result } in timings {
        let scan = SCANS.iter().find(|scan| scan.name == *name);
        let must_agree = scan.is_some_and(|scan| scan.is_repeatable);
        let peer = scan.map(|scan| lake.query(scan.query)).map(|(peer_ms, rows)| {
            assert!(
                !must_agree || result.as_array().unwrap().len() == rows,
                "{name}: DuckDB has {rows} rows"
            );
            [format!("{peer_ms:.0}"), format!("{:.2}", (again_ms - start_ms) / peer_ms)]
        });
        let before = baseline.iter().find(|old| old.name == *name).map(|old| {
            assert!(!must_agree || old.result == *result, "{name}: the baseline has other rows");
            [
                format!("{:.0}", old.first_ms),
                format!("{:.0}", old.again_ms),
                format!("{:.1}", old.again_ms / again_ms),
            ]
        });
        let own = [(*name).to_owned(), format!("{first_ms:.0}"), format!("{again_ms:.0}")];
        table
            .row(own.into_iter().chain(peer.unwrap_or_default()).chain(before.unwrap_or_default()).collect());
    }
    table
}

fn disk_bytes(path: &Path) -> f64 {
    match path.read_dir() {
        Ok(entries) => entries.flatten().map(|entry| disk_bytes(&entry.path())).sum(),
        // The node may have removed the file meanwhile.
        Err(_) => path.metadata().map_or(0.0, |file| file.len() as f64),
    }
}
