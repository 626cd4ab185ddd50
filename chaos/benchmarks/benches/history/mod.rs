//! Benchmark of a long history: what ten times as many past calls cost in disk, memory, restart, join, queries,
//! verification and backups.
//!
//! `cargo xtask bench history [--calls N,N]`. Each size gets a data directory that `only1mcp-company` fills through
//! `apply`, at the same number of calls a day. The real binary then serves it, and is measured through `ctl`.

mod recovery;

use std::path::{Path, PathBuf};

use only1mcp_company::Workload;
use only1mcp_company::history::figures::{self, Figures};
use only1mcp_company::history::measure::{self, MONTH_DAYS};

use crate::common::{Args, binary, temp_dir};

const CALLS_PER_SESSION: usize = 25;

pub fn main() {
    let args = Args::parse(
        "bench history: disk, memory, restart, join, queries, verification and backups by the length of the history",
        &[
            ("--calls", "N,N", "the numbers of past calls (1000000,10000000)"),
            ("--measure", "WHAT", "`growth`, or `recovery` after the loss of all nodes (growth)"),
            ("--people", "N", "the company's head count (5000)"),
            ("--upstreams", "N", "its upstreams (500)"),
            ("--cache", "DIR", "keep the filled data directories there, and reuse them in later runs"),
            (
                "--program",
                "FILE",
                "measure this build of only1mcp; it must support this build's feature level",
            ),
        ],
    );
    let quick = args.measured.as_secs() == 0;
    let numbers = |flag: &str, usual: &str, small: &str| -> Vec<usize> {
        let text = args.own.get(flag).map_or(if quick { small } else { usual }, String::as_str);
        let number = |word: &str| word.parse::<usize>().ok().filter(|number| *number > 0);
        text.split(',').map(number).collect::<Option<_>>().unwrap_or_else(|| {
            eprintln!("error: {flag} takes whole numbers above 0, not `{text}`");
            std::process::exit(2)
        })
    };
    let mut sizes = numbers("--calls", "1000000,10000000", "3000,30000");
    sizes.sort_unstable();
    let workload = Workload {
        people: numbers("--people", "5000", "50")[0],
        upstreams: numbers("--upstreams", "500", "20")[0],
        sessions_per_day: sizes[0].div_ceil(MONTH_DAYS * CALLS_PER_SESSION),
        calls_per_session: CALLS_PER_SESSION,
    };
    let program = PathBuf::from(args.own.get("--program").map_or(binary(), String::as_str));
    let cache = args.own.get("--cache").map(Path::new);
    let run = match args.own.get("--measure").map_or("growth", String::as_str) {
        "growth" => measure::run,
        "recovery" => recovery::run,
        other => {
            eprintln!("error: --measure takes `growth` or `recovery`, not `{other}`");
            std::process::exit(2)
        }
    };
    let all: Vec<Figures> = sizes
        .iter()
        .map(|calls| (calls * MONTH_DAYS).div_ceil(sizes[0]) as u64)
        .map(|days| run(&program, temp_dir().path(), cache, workload, days))
        .collect();
    println!(
        "{} people, {} upstreams, {} calls a day; one node, files in the page cache\n",
        workload.people,
        workload.upstreams,
        workload.sessions_per_day * CALLS_PER_SESSION
    );
    figures::print(&all);
}
