//! Where a call's time goes: CPU time, wake-ups, syncs, allocations and written bytes, by stage.

use std::collections::BTreeMap;
use std::path::Path;
use std::time::Duration;

use super::perf::{self, Measure, Recording};
use crate::common::load::{self, Target};
use crate::common::{Args, Table};

const STAGES: [&str; 9] =
    ["HTTP in", "decide", "journal", "propose", "apply", STORE, "upstream", "answer", OTHER];
/// Segments, rows and the tree of proofs.
const STORE: &str = "store";
/// Mostly threads that go to sleep and wake up.
const OTHER: &str = "scheduling";

/// A sample belongs to the first stage that has a part of its thread's name, or of a function's on its stack.
const SIGNS: [(&str, &[&str]); 9] = [
    ("apply", &["state_machine", "only1mcp_domain::apply", "core::sm::", "view::ViewCell::follow"]),
    (STORE, &["consensus::trail", "sled", "rows-write", "protocols::proofs", "compare_states", "scrub"]),
    (
        "propose",
        &[
            "openraft",
            "only1mcp_consensus",
            "raft-log",
            "chunked_wal",
            "storage::wal",
            "tonic",
            "h2::",
            "enforcer::deliver",
        ],
    ),
    ("journal", &["journal-write", "enforcer::batcher::run", "batcher::Batcher"]),
    ("answer", &["call::conclude", "pipeline::conclude"]),
    ("decide", &["only1mcp_enforcer", "only1mcp_ports::gateway"]),
    ("upstream", &["mcp_upstreams", "call::run::exchange", "call::run::dispatch", "::client::"]),
    ("answer", &["poll_flush", "write_head"]),
    ("HTTP in", &["only1mcp_gateway", "only1mcp_mcp_", "hyper", "axum"]),
];
/// `perf` needs a moment until it samples.
const ATTACHING: Duration = Duration::from_millis(700);

fn stage_of(names: &str) -> Option<&'static str> {
    SIGNS.iter().find(|(_, signs)| signs.iter().any(|sign| names.contains(sign))).map(|(stage, _)| *stage)
}

type ByStage = BTreeMap<&'static str, f64>;

/// Runs the load once for each measure. One that the kernel does not allow stays empty, and the reason is printed.
pub async fn measure(targets: &[Target], pids: &[u32], args: &Args, directory: &Path) -> Table {
    let args = Args { warm_up: Duration::ZERO, ..args.clone() };
    let mut columns = Vec::new();
    for measure in Measure::ALL {
        let sampled = sample(measure, targets, pids, &args, directory).await;
        let sampled =
            sampled.inspect_err(|why| eprintln!("stages need `perf` and the right to use it: {why}"));
        columns.push(match measure {
            Measure::Time => (sampled.ok(), 1_000.0, 0),
            Measure::WakeUps | Measure::Syncs => (sampled.ok(), 1.0, 2),
            Measure::Allocations => (sampled.ok(), 1.0, 0),
        });
    }
    let before = written(pids);
    let calls = run(targets, &args).await;
    let mut bytes = ByStage::new();
    for (thread, (stage, now)) in written(pids) {
        *bytes.entry(stage).or_default() += (now - before.get(&thread).map_or(0.0, |was| was.1)) / calls;
    }
    columns.push((Some(bytes), 1_024.0, 1));
    let mut table =
        Table::new(&["for each call", "CPU µs", "wake-ups", "syncs", "allocations", "KiB written"]);
    for stage in STAGES.into_iter().chain(["all"]) {
        let cells = columns.iter().map(|(column, unit, digits)| {
            let Some(column) = column else { return "-".to_owned() };
            let own = column.iter().filter(|(of, _)| stage == "all" || stage == **of);
            format!("{:.digits$}", own.fold(0.0, |sum, (_, amount)| sum + amount) / unit)
        });
        table.row([stage.to_owned()].into_iter().chain(cells).collect());
    }
    table
}

#[expect(clippy::cast_precision_loss, reason = "counts of calls are far below 2^53")]
async fn run(targets: &[Target], args: &Args) -> f64 {
    load::run(targets, args, &[]).await.latencies.count() as f64
}

async fn sample(
    measure: Measure,
    targets: &[Target],
    pids: &[u32],
    args: &Args,
    directory: &Path,
) -> Result<ByStage, String> {
    let recordings = pids.iter().map(|pid| Recording::start(measure, *pid, directory));
    let recordings: Vec<_> = recordings.collect::<Result<_, _>>()?;
    tokio::time::sleep(ATTACHING).await;
    let calls = run(targets, args).await;
    let files: Vec<_> = recordings.into_iter().map(Recording::end).collect::<Result<_, _>>()?;
    let mut stages = ByStage::new();
    for file in files {
        for (weight, names) in perf::samples(&file)? {
            *stages.entry(stage_of(&names).unwrap_or(OTHER)).or_default() += weight / calls;
        }
    }
    Ok(stages)
}

/// Returns the bytes that each thread sent towards a disk so far. Journal and log have threads of their own.
fn written(pids: &[u32]) -> BTreeMap<std::path::PathBuf, (&'static str, f64)> {
    let threads =
        pids.iter().flat_map(|pid| std::fs::read_dir(format!("/proc/{pid}/task")).unwrap().flatten());
    let counted = threads.filter_map(|thread| {
        let read = |file| std::fs::read_to_string(thread.path().join(file)).ok();
        let bytes = read("io")?.lines().find_map(|line| line.strip_prefix("write_bytes: ")?.parse().ok())?;
        Some((thread.path(), (stage_of(&read("comm")?).unwrap_or(STORE), bytes)))
    });
    counted.collect()
}
