//! The questions that are timed.

use std::time::Instant;

use only1mcp_company::TENANT;
use only1mcp_company::history::server::Server;
use only1mcp_test_support::specified_queries;
use serde_json::Value;

const REPETITIONS: usize = 5;
/// A slow question is repeated less often.
const REPEATING_SECONDS_MAX: u64 = 30;
const QUERY_SECONDS_MAX: u64 = 600;
const REPORT_ATTEMPTS_MAX: usize = 30;
pub const EMPTY_QUERY: &str = "SELECT 1";
const DASHBOARD_QUERIES: [&str; 5] =
    ["total_spend_mtd", "spend_by_department", "trend_analysis", "team_spend", "model_usage"];

pub struct Scan {
    pub name: &'static str,
    pub query: &'static str,
    /// False if the benchmark's own requests change the result.
    pub is_repeatable: bool,
}

/// No summary answers these, so they read every row.
pub const SCANS: [Scan; 4] = [
    Scan {
        name: "calls by tool",
        query: "SELECT tool_name, count(*) AS calls, max(duration_ms) AS longest FROM calls GROUP BY 1 ORDER BY 1",
        is_repeatable: true,
    },
    Scan {
        name: "audit_log by actor",
        query: "SELECT actor_id, count(*) FROM audit_log GROUP BY 1 ORDER BY 1",
        is_repeatable: false,
    },
    Scan {
        name: "cost_records by person",
        query: "SELECT user_id, max(total_cost) AS most, sum(input_tokens) AS tokens FROM cost_records GROUP BY 1 ORDER BY 1",
        is_repeatable: true,
    },
    Scan {
        name: "cost_records with a filter",
        query: "SELECT backend_server, count(*) AS calls, sum(total_cost) AS cost FROM cost_records \
                WHERE input_tokens % 7 < 6 GROUP BY 1 ORDER BY 1",
        is_repeatable: true,
    },
];

pub struct Timing {
    pub name: &'static str,
    pub first_ms: f64,
    /// The median.
    pub again_ms: f64,
    pub result: Value,
}

pub fn time_all(server: &Server<'_>) -> Vec<Timing> {
    let mut timings =
        vec![time(EMPTY_QUERY, || sql(server, EMPTY_QUERY)), time("cost report", || report(server))];
    timings.extend(SCANS.iter().map(|scan| time(scan.name, || sql(server, scan.query))));
    for name in DASHBOARD_QUERIES {
        // The company has no projects, so the dashboard of one project covers all calls.
        let query = specified_queries::query(name).replace("= $project_id", "IS NULL");
        timings.push(time(name, || sql(server, &query)));
    }
    timings
}

fn time(name: &'static str, ask: impl Fn() -> Value) -> Timing {
    let run = || {
        let (began, result) = (Instant::now(), ask());
        (began.elapsed().as_secs_f64() * 1e3, result)
    };
    let ((first_ms, result), began) = (run(), Instant::now());
    let repetitions = (0..REPETITIONS).take_while(|_| began.elapsed().as_secs() < REPEATING_SECONDS_MAX);
    let mut times: Vec<f64> = repetitions.map(|_| run().0).collect();
    times.sort_by(f64::total_cmp);
    let again_ms = times[times.len() / 2];
    eprintln!("{name}: {first_ms:.0} ms, then {again_ms:.0} ms");
    Timing { name, first_ms, again_ms, result }
}

pub fn sql(server: &Server<'_>, query: &str) -> Value {
    server.ctl_words(&["sql", "--tenant", TENANT, query], QUERY_SECONDS_MAX).unwrap()
}

fn report(server: &Server<'_>) -> Value {
    for _ in 0..REPORT_ATTEMPTS_MAX {
        match server.ctl(&format!("cost report --tenant {TENANT} --by project,principal --period 40d")) {
            Ok(report) => return report,
            // Older builds time out, and continue with the next request.
            Err(error) => assert!(error.contains("PERIOD_TOO_LONG"), "{error}"),
        }
    }
    panic!("the daily totals were not built after {REPORT_ATTEMPTS_MAX} requests");
}
