//! Benchmark of SQL on a month of a large company: dashboard queries, full scans beside DuckDB, and what a scan does to
//! the latency of calls.
//!
//! `cargo xtask bench analytics [--calls N]`. Queries are timed through `ctl sql`, so each time includes two process
//! starts and a TLS handshake.

#![allow(
    clippy::unwrap_used,
    clippy::panic,
    clippy::indexing_slicing,
    clippy::disallowed_types,
    dead_code,
    unused_imports,
    reason = "a benchmark may fail loudly, measures real time, and shares more than it needs"
)]

mod calls;
#[path = "../common/mod.rs"]
mod common;
mod duckdb;
#[path = "../history/filled.rs"]
mod filled;
#[path = "../../src/dev/mcp_client.rs"]
mod mcp_client;
#[path = "../history/server.rs"]
mod server;
#[path = "../../../storage/history/sql/tests/it/specification.rs"]
mod specification;

use std::path::{Path, PathBuf};
use std::time::Instant;

use common::{Args, Table, temp_dir};
use filled::History;
use only1mcp_company::{TENANT, Workload};
use serde_json::Value;
use server::Server;

const DAYS: usize = 30;
const CALLS_PER_SESSION: usize = 25;
const REPETITIONS: usize = 5;
const QUERY_SECONDS_MAX: u64 = 600;
const REPORT_ATTEMPTS_MAX: usize = 30;
const DASHBOARD_QUERIES: [&str; 5] =
    ["total_spend_mtd", "spend_by_department", "trend_analysis", "team_spend", "model_usage"];
/// No summary answers these, so they read every row.
const SCANS: [(&str, &str); 2] = [
    (
        "scan by person",
        "SELECT user_id, max(total_cost) AS most, sum(input_tokens) AS tokens FROM cost_records GROUP BY 1 ORDER BY 1",
    ),
    (
        "scan with a filter",
        "SELECT backend_server, count(*) AS calls, sum(total_cost) AS cost FROM cost_records \
         WHERE input_tokens % 7 < 6 GROUP BY 1 ORDER BY 1",
    ),
];

fn sql(server: &Server<'_>, query: &str) -> Value {
    server.ctl_words(&["sql", "--tenant", TENANT, query], QUERY_SECONDS_MAX).unwrap()
}

/// Returns the median time of a query in milliseconds, and its rows.
fn timed(server: &Server<'_>, query: &str) -> (f64, Value) {
    let run = |_| {
        let (began, rows) = (Instant::now(), sql(server, query));
        (began.elapsed().as_secs_f64() * 1e3, rows)
    };
    let mut runs: Vec<(f64, Value)> = (0..REPETITIONS).map(run).collect();
    runs.sort_by(|left, right| left.0.total_cmp(&right.0));
    runs.swap_remove(REPETITIONS / 2)
}

/// Builds the daily totals, which the node would otherwise do during the measurements. Returns the seconds that it took.
fn build_totals(server: &Server<'_>) -> f64 {
    let began = Instant::now();
    for _ in 0..REPORT_ATTEMPTS_MAX {
        match server.ctl(&format!("cost report --tenant {TENANT} --by project,principal --period 40d")) {
            Ok(_) => return began.elapsed().as_secs_f64(),
            // The next request continues where this one timed out.
            Err(error) => assert!(error.contains("PERIOD_TOO_LONG"), "{error}"),
        }
    }
    panic!("the daily totals were not built after {REPORT_ATTEMPTS_MAX} requests");
}

fn main() {
    let args = Args::parse(
        "bench analytics: dashboard queries, full scans beside DuckDB, and call latency during a scan",
        &[
            ("--calls", "N", "the number of calls in 30 days (10000000)"),
            ("--cache", "DIR", "keep the filled data directory there, and reuse it in later runs"),
            ("--program", "FILE", "measure this build of only1mcp"),
        ],
    );
    let is_quick = args.measured.as_secs() == 0;
    let (calls, people, upstreams) = if is_quick { (3_000, 50, 20) } else { (10_000_000, 5_000, 500) };
    let calls: usize = args.own.get("--calls").map_or(Ok(calls), |text| text.parse()).unwrap_or_else(|_| {
        eprintln!("error: --calls takes a whole number");
        std::process::exit(2)
    });
    let sessions_per_day = calls.div_ceil(DAYS * CALLS_PER_SESSION);
    let workload = Workload { people, upstreams, sessions_per_day, calls_per_session: CALLS_PER_SESSION };
    let program =
        PathBuf::from(args.own.get("--program").map_or(env!("CARGO_BIN_EXE_only1mcp"), String::as_str));
    let (directory, cache) = (temp_dir(), args.own.get("--cache").map(Path::new));
    let History { site, filled, .. } = History::prepare(directory.path(), cache, workload, DAYS as u64);
    let server = Server::start(&program, &site, 1, &filled.operator_key).unwrap();
    // A cached directory may have an earlier feature level. Otherwise there is nothing to finish.
    let _ = server.ctl("cluster upgrade finish");

    let mut table = Table::new(&["", "Only1MCP", "DuckDB", "ratio", "goal"]);
    let mut row = |name: &str, ours: f64, theirs: Option<f64>, goal: &str| {
        eprintln!("{name}: {ours:.1} {theirs:?}");
        let compared = theirs.map(|theirs| [format!("{theirs:.0}"), format!("{:.2}", ours / theirs)]);
        let [theirs, ratio] = compared.unwrap_or_default();
        table.row(vec![name.to_owned(), format!("{ours:.1}"), theirs, ratio, goal.to_owned()]);
    };
    row("first cost report, which builds the daily totals, s", build_totals(&server), None, "");
    let began = Instant::now();
    sql(&server, "SELECT count(*) FROM cost_records");
    row("first query, which builds the columns, s", began.elapsed().as_secs_f64(), None, "");
    row("`SELECT 1`, ms", timed(&server, "SELECT 1").0, None, "");
    for name in DASHBOARD_QUERIES {
        // The company has no projects, so the dashboard of one project covers all calls.
        let query = specification::query(name).replace("= $project_id", "IS NULL");
        row(&format!("{name}, ms"), timed(&server, &query).0, None, "under 200");
    }

    let lake = duckdb::Lake::start(&server, &site);
    row("Parquet export of cost_records, s", lake.export(&server).as_secs_f64(), None, "");
    for (name, query) in SCANS {
        let ((ours_ms, ours), (theirs_ms, theirs)) = (timed(&server, query), lake.query(query));
        assert_eq!(ours.as_array().unwrap().len(), theirs, "{name}: the numbers of rows differ");
        row(&format!("{name}, ms"), ours_ms, Some(theirs_ms), "ratio at most 1.5");
    }
    drop(lake);

    let caller = calls::Caller::prepare(&program, &server);
    let measure = |query| caller.latencies(&server, args.measured * 2, query);
    for (name, query) in [("alone", None), ("during scans", Some(SCANS[0].1))] {
        let mut latencies = measure(query);
        row(&format!("call p50 {name}, ms"), latencies.at_ms(500), None, "");
        row(&format!("call p99 {name}, ms"), latencies.at_ms(990), None, "");
    }
    println!("{} calls in {DAYS} days, {people} people, {upstreams} upstreams; one node\n", filled.calls);
    table.print();
}
