//! Worlds with random faults and fixed seeds. They are split into several tests, so that a runner can distribute them
//! and none takes long on a busy machine.
//!
//! Faults they have found: a node that crashed twice sent its journal again, because opening an incarnation forgot
//! which batches of the one before were posted (seeds 1 and 3). A simulated node did not read all its rows when it
//! started (seed 11). In six of ten worlds a node is replaced meanwhile. In seeds 11 and 31 more than rows may be
//! damaged. Seeds that leave 5 or 6 when divided by 7 begin at feature level 35, and migrate.

use std::path::PathBuf;
use std::process::Command;

use crate::{fuzz, text};

/// The number of tests, each with a group of seeds.
const GROUPS: usize = 10;
/// Rare situations that only chance creates. All worlds together must cover each of them, or they have become too
/// harmless.
const MET: [&str; 13] = [
    "old directory restored",
    "old journal put back",
    "batch came twice",
    "batch came behind a later one",
    "call paused between check and dispatch",
    "limit lowered while a node cut off had some of it",
    "period over while a node cut off had some of it",
    "use beyond all that was lent",
    "what is left spent while a node was cut off",
    "feature level raised while faults struck",
    "crash with a cost file",
    "crash with a compressed copy",
    "crash with an upload",
];

/// Returns the directory for the results of this run's groups.
fn results_directory() -> PathBuf {
    // A runner that starts a process for each test sets an id for the run.
    let run = std::env::var("NEXTEST_RUN_ID").unwrap_or_else(|_| std::process::id().to_string());
    PathBuf::from(env!("CARGO_TARGET_TMPDIR")).join(format!("storms-{run}"))
}

/// Runs five seeds. The group that ends last checks what all groups covered.
fn storms(from: u64) {
    let results = results_directory();
    std::fs::create_dir_all(&results).unwrap();
    let (part, own) = (results.with_extension(from.to_string()), results.join(from.to_string()));
    let output = Command::new(env!("CARGO_BIN_EXE_fuzz"))
        .args(["--seeds", "5", "--jobs", "1", "--from", &from.to_string(), "--result"])
        .arg(&part)
        .output()
        .unwrap();
    assert!(output.status.success(), "{}", text(&output));
    // The result appears as a whole or not at all.
    std::fs::rename(part, own).unwrap();
    let files = std::fs::read_dir(&results).map(|files| files.flatten().map(|file| file.path()).collect());
    let files: Vec<PathBuf> = files.unwrap_or_default();
    if files.len() < GROUPS {
        return;
    }
    // Another group that ended at the same time may have checked and removed the results.
    let Ok(texts) = files.iter().map(std::fs::read_to_string).collect::<Result<Vec<_>, _>>() else { return };
    let _ = std::fs::remove_dir_all(&results);
    let missed: Vec<_> = MET.iter().filter(|kind| !texts.iter().any(|text| text.contains(**kind))).collect();
    assert!(missed.is_empty(), "no world met {missed:?}:\n{}", texts.join("\n"));
}

/// The default tier's sample of the seeds below.
#[test]
fn first_seed_holds() {
    crate::must_hold("--seeds 1 --jobs 1");
}

#[test]
fn extended_seeds_1_to_5_hold() {
    storms(1);
}

#[test]
fn extended_seeds_6_to_10_hold() {
    storms(6);
}

#[test]
fn extended_seeds_11_to_15_hold() {
    storms(11);
}

#[test]
fn extended_seeds_16_to_20_hold() {
    storms(16);
}

#[test]
fn extended_seeds_21_to_25_hold() {
    storms(21);
}

#[test]
fn extended_seeds_26_to_30_hold() {
    storms(26);
}

#[test]
fn extended_seeds_31_to_35_hold() {
    storms(31);
}

#[test]
fn extended_seeds_36_to_40_hold() {
    storms(36);
}

#[test]
fn extended_seeds_41_to_45_hold() {
    storms(41);
}

#[test]
fn extended_seeds_46_to_50_hold() {
    storms(46);
}

/// Three files of one node are damaged before the feature level is raised.
#[test]
fn extended_damaged_files_need_not_be_compressed() {
    crate::must_hold("--seeds 1 --jobs 1 --from 1798691001063");
}

/// In seed 57 a node restarts from a copy with an open call, which it had completed since.
/// In seed 58 a follower's log reverts, and the leader purges entries that its old replication stream has not sent.
#[test]
fn extended_severe_storms_hold() {
    let kinds = ["stalled disk", "clock jump on a majority", "lying disk", "while others lagged"];
    crate::must_meet("--seeds 4 --jobs 1 --from 56", &kinds);
}

/// Otherwise no failure could be reproduced.
#[test]
fn extended_same_seed_prints_the_same_bytes() {
    let [first, second] = [fuzz("--reproduce 1"), fuzz("--reproduce 1")];
    assert!(first.status.success(), "{}", text(&first));
    assert!(first.stdout.len() > 10_000, "the trace is too short");
    assert_eq!(first.stdout, second.stdout);
    assert_eq!(first.stderr, second.stderr);
    let other = fuzz("--reproduce 2");
    assert_ne!(first.stdout, other.stdout, "another seed is another world");
}
