//! Fills one data directory and measures the binary on it.

use std::path::Path;
use std::process::Command;
use std::time::{Duration, Instant};

use only1mcp_domain::time::{DAY_MS, HOUR_MS};
use only1mcp_keys::KeyFile;
use only1mcp_test_support::process::{cpu, status_mib};
use serde_json::Value;

use super::figures::Figures;
use super::filled::History;
use super::server::Server;
use crate::{Filled, RARE_PERSON, Site, TENANT, Workload};

/// The smallest history has this many days, so that its monthly report covers as much as the others'.
pub const MONTH_DAYS: usize = 30;
const FLAT: &str = "ratio at most 1.5";
/// The allocator returns what the start has freed only after a delay.
const SETTLE: Duration = Duration::from_secs(3);
const MIB: f64 = 1_048_576.0;

/// Fills `directory` with `days` of history, and measures `program` on it.
pub fn run(program: &Path, directory: &Path, cache: Option<&Path>, workload: Workload, days: u64) -> Figures {
    let History { site, filled, cpu_seconds } = History::prepare(directory, cache, workload, days);
    let mut figures = Figures::default();
    figures.add("days", "", Ok(days as f64));
    figures.add("calls", "", Ok(filled.calls as f64));
    figures.add("events", "", Ok(filled.events as f64));
    figures.add("fill: CPU time a call, µs", "", Ok(cpu_seconds * 1e6 / filled.calls as f64));
    serve(program, &site, &filled, &mut figures);
    figures
}

fn serve(program: &Path, site: &Site, filled: &Filled, figures: &mut Figures) {
    // So that the measurements do not wait for the fill's writes.
    assert!(Command::new("sync").status().unwrap().success());
    let start = |number| Server::start(program, site, number, &filled.operator_key);
    // The first start catches up from the end of the history to now, and is not a usual restart.
    let first = start(1).unwrap();
    first.ctl("cluster status").unwrap();
    drop(first);
    disk(&site.root().join("node-1"), filled, figures);

    let began = Instant::now();
    let server = start(1).unwrap();
    figures.add("restart, s", FLAT, Ok(began.elapsed().as_secs_f64()));
    figures.add("  CPU time, s", "", Ok(cpu(&[server.pid()]).as_secs_f64()));
    let memory = |field| status_mib(server.pid(), field).ok_or_else(|| "the node ended".to_owned());
    figures.add("peak memory of the restart, MiB", FLAT, memory("VmHWM:"));
    std::thread::sleep(SETTLE);
    figures.add("memory after the restart, MiB", FLAT, memory("VmRSS:"));
    reads(&server, filled, figures);
    backups(&server, site, figures);
    figures.add("memory after reads and backups, MiB", FLAT, memory("VmRSS:"));

    site.add_node(2).unwrap();
    let token = server.ctl("cluster join-token").unwrap();
    let token_file = site.root().join("node-2.token");
    std::fs::write(token_file, token["token"].as_str().unwrap()).unwrap();
    let segments = server.metric("only1mcp_audit_segments").unwrap();
    let began = Instant::now();
    let joined = start(2);
    let seconds = || began.elapsed().as_secs_f64();
    figures.add("join until ready, s", FLAT, joined.as_ref().map(|_| seconds()).map_err(String::clone));
    let has_all = |joiner: &Server<'_>| {
        joiner.metric("only1mcp_audit_segments") >= Some(segments)
            && joiner.metric("only1mcp_audit_segments_lacking") == Some(0.0)
    };
    let copied =
        joined.and_then(|mut joiner| joiner.wait_until("it has all segments", has_all).map(|()| seconds()));
    figures.add("join until all segments are copied, s", "", copied);
}

fn disk(directory: &Path, filled: &Filled, figures: &mut Figures) {
    let (all, segments) = (bytes_in(directory), bytes_in(&directory.join("segments")));
    figures.add("disk, bytes a call", "at most 500", Ok(all / filled.calls as f64));
    figures.add("  in segments, bytes a call", "", Ok(segments / filled.calls as f64));
    let rows = bytes_in(&directory.join("state"));
    figures.add("  rows, MiB", "", Ok(rows / MIB));
    figures.add("  log, journal and other files, MiB", "", Ok((all - segments - rows) / MIB));
}

fn reads(server: &Server<'_>, filled: &Filled, figures: &mut Figures) {
    let month = format!("{}..{}", date(filled.end.0 - MONTH_DAYS as u64 * DAY_MS), date(filled.end.0));
    let report = format!("cost report --tenant {TENANT} --by principal --period {month}");
    // The fill builds no totals. A node that has been running has them already.
    let _ = timed(server, figures, ("monthly cost report that builds its totals, s", FLAT), &report);
    let _ = timed(server, figures, ("monthly cost report, s", FLAT), &report);

    let query = format!("audit query --tenant {TENANT}");
    let rare = format!("{query} --principal {RARE_PERSON}");
    let found = timed(server, figures, ("a rare person's events, s", "under 1"), &rare);
    figures.add("  events found", "", found.map(|(events, _)| count(&events)));
    let (from, to) = (time(filled.first_hour.0), time(filled.first_hour.0 + HOUR_MS));
    let hour = format!("{query} --from {from} --to {to}");
    let found = timed(server, figures, ("a page of the oldest hour, s", ""), &hour);
    figures.add("  events found", "", found.map(|(events, _)| count(&events)));

    let verified = timed(server, figures, ("verification, s", ""), "audit verify");
    let rate = verified.map(|(_, seconds)| filled.events as f64 / seconds);
    figures.add("  events a second", "at least 500000", rate);
}

fn backups(server: &Server<'_>, site: &Site, figures: &mut Figures) {
    KeyFile::create(&site.root().join("backup.keys")).unwrap();
    std::fs::write(site.root().join("backup-keys.yaml"), "keys: { file: backup.keys }").unwrap();
    let (place, mut before) = (site.root().join("backups"), 0.0);
    for name in ["first backup, s", "second backup, s"] {
        let made = timed(server, figures, (name, ""), "backup create --to backups --keys backup-keys.yaml");
        let after = bytes_in(&place);
        figures.add("  written, MiB", "", made.map(|_| (after - before) / MIB));
        before = after;
    }
    // For comparison with the first backup.
    let (began, mut copy) = (Instant::now(), Command::new("sh"));
    copy.args(["-c", "cp -R backups copy && sync -f copy"]).current_dir(site.root());
    let copied = copy.status().unwrap().success().then(|| began.elapsed().as_secs_f64());
    figures.add("`cp` and `sync` of both backups, s", "", copied.ok_or_else(|| "cp failed".to_owned()));
    let _ = std::fs::remove_dir_all(site.root().join("copy"));
    // The join needs as much space again.
    let _ = std::fs::remove_dir_all(place);
}

/// Runs a `ctl` command, and adds its elapsed time and the node's CPU time. Returns its output and elapsed seconds.
fn timed(
    server: &Server<'_>,
    figures: &mut Figures,
    (name, goal): (&str, &'static str),
    line: &str,
) -> Result<(Value, f64), String> {
    let (began, cpu_before) = (Instant::now(), cpu(&[server.pid()]));
    let output = server.ctl(line);
    let (seconds, worked) = (began.elapsed().as_secs_f64(), cpu(&[server.pid()]).saturating_sub(cpu_before));
    let if_done = |value: f64| output.as_ref().map(|_| value).map_err(String::clone);
    figures.add(name, goal, if_done(seconds));
    figures.add("  the node's CPU time, s", "", if_done(worked.as_secs_f64()));
    output.map(|output| (output, seconds))
}

fn count(events: &Value) -> f64 {
    events.as_array().map_or(0, Vec::len) as f64
}

fn time(ms: u64) -> String {
    jiff::Timestamp::from_millisecond(i64::try_from(ms).unwrap()).unwrap().to_string()
}

fn date(ms: u64) -> String {
    time(ms).split('T').next().unwrap().to_owned()
}

/// Returns the disk space that the files in a directory take. Preallocated space counts, and holes do not.
fn bytes_in(path: &Path) -> f64 {
    use std::os::unix::fs::MetadataExt as _;
    let Ok(metadata) = std::fs::symlink_metadata(path) else { return 0.0 };
    let entries = std::fs::read_dir(path).into_iter().flatten().flatten();
    metadata.blocks() as f64 * 512.0 + entries.map(|entry| bytes_in(&entry.path())).sum::<f64>()
}
