//! Checks that the harness detects faults: mutants that lie about what is on a disk are caught within a few seeds.

use crate::{fuzz, text};

fn must_be_caught(mutant: &str, seeds: u64) {
    let output = fuzz(&format!("--seeds {seeds} --jobs 1 --mutant {mutant}"));
    let text = text(&output);
    assert_eq!(output.status.code(), Some(1), "{mutant} passed for right:\n{text}");
    assert!(text.contains("VIOLATED") && text.contains("--reproduce"), "{text}");
}

#[test]
fn extended_log_acknowledging_before_sync_is_caught() {
    must_be_caught("log-before-sync", 12);
}

#[test]
fn extended_journal_acknowledging_before_sync_is_caught() {
    must_be_caught("journal-before-sync", 12);
}

#[test]
fn extended_journal_dropping_records_is_caught() {
    must_be_caught("journal-drops", 6);
}

#[test]
fn extended_unnoticed_stall_is_caught() {
    let text = text(&fuzz("--seeds 1 --scenario disk-stall --mutant stall-unnoticed"));
    assert!(text.contains("VIOLATED liveness: a leader with a stalled disk"), "{text}");
}

#[cfg(feature = "mutants")]
#[test]
fn extended_trust_in_wrong_clocks_and_damaged_logs_is_caught() {
    let output = fuzz(
        "--mutants 20 --only clock-jump-reported,horizon-follows-jump,cut-log-votes,loss-forgotten,\
         rollback-unnoticed,overwrite-unnoticed",
    );
    assert!(output.status.success(), "{}", text(&output));
}

#[cfg(feature = "mutants")]
#[test]
fn extended_outages_of_a_healthy_majority_are_caught() {
    let output = fuzz("--mutants 3 --only unreachable-leader-stays,log-time-stops,removal-unchecked");
    assert!(output.status.success(), "{}", text(&output));
}

#[cfg(feature = "mutants")]
#[test]
fn extended_runs_that_escape_their_parent_are_caught() {
    let output = fuzz("--mutants 2 --only run-escapes-budget,run-outlives-parent");
    assert!(output.status.success(), "{}", text(&output));
}
