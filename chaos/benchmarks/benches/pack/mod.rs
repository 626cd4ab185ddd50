//! Benchmark of an evidence pack over a year of calls: its time, the node's peak memory, and its verification.
//!
//! `cargo xtask bench pack [--calls N]`. The real binary serves a filled data directory, and is measured through `ctl`.

use std::path::Path;
use std::process::{Command, Stdio};
use std::time::{Duration, Instant};

use only1mcp_company::history::filled::History;
use only1mcp_company::history::server::Server;
use only1mcp_company::{TENANT, Workload};

use crate::common::{Args, Table, binary, status_mib, temp_dir};

const CALLS_PER_SESSION: usize = 25;
/// The history ends yesterday.
const PERIOD: &str = "last-year..this-month";
const MIB: f64 = 1_048_576.0;

pub fn main() {
    let args = Args::parse(
        "bench pack: time and peak memory of a year's evidence pack, and of its verification",
        &[
            ("--calls", "N", "the calls in the year (10000000)"),
            ("--days", "N", "the days of the history, at most 365 (365)"),
            ("--cache", "DIR", "keep the filled data directory there, and reuse it in later runs"),
            ("--program", "FILE", "measure this build of only1mcp"),
            (
                "--recompute",
                "yes|no",
                "also export the trail and recompute the tables; the export is large (no)",
            ),
        ],
    );
    let quick = args.measured.as_secs() == 0;
    let number = |flag: &str, usual: usize, small: usize| match args.own.get(flag) {
        None if quick => small,
        None => usual,
        Some(text) => text.parse().ok().filter(|number: &usize| *number > 0).unwrap_or_else(|| {
            eprintln!("error: {flag} takes a whole number above 0, not `{text}`");
            std::process::exit(2)
        }),
    };
    let days = number("--days", 365, 10).min(365);
    let (people, upstreams) = if quick { (50, 20) } else { (5_000, 500) };
    let sessions_per_day = number("--calls", 10_000_000, 3_000).div_ceil(days * CALLS_PER_SESSION);
    let workload = Workload { people, upstreams, sessions_per_day, calls_per_session: CALLS_PER_SESSION };
    let program = Path::new(args.own.get("--program").map_or(binary(), String::as_str));
    let directory = temp_dir();
    let History { site, filled, .. } =
        History::prepare(directory.path(), args.own.get("--cache").map(Path::new), workload, days as u64);
    let start = || Server::start(program, &site, 1, &filled.operator_key).unwrap();
    // The first start catches up from the end of the history to now, which would count as peak memory.
    start().ctl("cluster status").unwrap();
    let server = start();
    server.ctl("audit keys --file keys.json").unwrap();

    let mut table =
        Table::new(&["step", "rows", "size, MiB", "time, s", "memory before, MiB", "peak memory, MiB"]);
    for (step, name, flag) in [("export without calls", "small", " --without-calls"), ("export", "pack", "")]
    {
        // Resets the peak.
        std::fs::write(format!("/proc/{}/clear_refs", server.pid()), "5").unwrap();
        let (before, began) = (status_mib(server.pid(), "VmRSS:").unwrap(), Instant::now());
        let export = format!(
            "compliance export --tenant {TENANT} --framework soc2 --period {PERIOD} --dir {name}{flag}"
        );
        let (pack, seconds) = (server.ctl(&export).unwrap(), began.elapsed().as_secs_f64());
        let sizes =
            pack["manifest"]["files"].as_array().unwrap().iter().map(|file| file["bytes"].as_f64().unwrap());
        let figures =
            [sizes.sum::<f64>() / MIB, seconds, before, status_mib(server.pid(), "VmHWM:").unwrap()];
        let names = [format!("{step} (node)"), pack["rows"].to_string()];
        table.row(names.into_iter().chain(figures.map(|figure| format!("{figure:.1}"))).collect());
    }
    table.row(verify(program, site.root(), "verify", &[]));
    if quick || args.own.get("--recompute").is_some_and(|answer| answer == "yes") {
        server.ctl(&format!("audit export --tenant {TENANT} --file audit.jsonl")).unwrap();
        table.row(verify(program, site.root(), "verify and recompute", &["--file", "audit.jsonl"]));
    }
    println!(
        "{} calls and {} events in {days} days, {people} people; one node\n",
        filled.calls, filled.events
    );
    table.print();
}

/// Runs the verifier, and returns its row.
fn verify(program: &Path, directory: &Path, step: &str, more: &[&str]) -> Vec<String> {
    let mut command = Command::new(program);
    command.args(["audit", "verify", "--pack", "pack", "--keys", "keys.json"]).args(more);
    let began = Instant::now();
    let (mut child, mut peak) = (command.current_dir(directory).stdout(Stdio::null()).spawn().unwrap(), 0.0);
    while child.try_wait().unwrap().is_none() {
        peak = status_mib(child.id(), "VmHWM:").unwrap_or(peak);
        std::thread::sleep(Duration::from_millis(10));
    }
    assert!(child.wait().unwrap().success(), "the pack is not valid");
    let seconds = format!("{:.1}", began.elapsed().as_secs_f64());
    vec![step.to_owned(), String::new(), String::new(), seconds, String::new(), format!("{peak:.1}")]
}
