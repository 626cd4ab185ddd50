//! Simulated worlds in the normal test run. Each runs in its own process, started by the fuzz binary.
#![allow(
    clippy::unwrap_used,
    clippy::expect_used,
    clippy::panic,
    clippy::indexing_slicing,
    clippy::cast_possible_truncation,
    reason = "tests may fail loudly"
)]

mod models;
mod mutants;
mod pinned;
mod storms;

use std::process::{Command, Output};

/// Runs the fuzz binary with space-separated `arguments`.
fn fuzz(arguments: &str) -> Output {
    Command::new(env!("CARGO_BIN_EXE_fuzz")).args(arguments.split_whitespace()).output().unwrap()
}

fn text(output: &Output) -> String {
    format!("{}{}", String::from_utf8_lossy(&output.stdout), String::from_utf8_lossy(&output.stderr))
}

fn must_hold(arguments: &str) {
    must_meet(arguments, &[]);
}

/// Also checks that the worlds had these faults or situations.
fn must_meet(arguments: &str, kinds: &[&str]) {
    let output = fuzz(arguments);
    assert!(output.status.success(), "{}", text(&output));
    for kind in kinds {
        assert!(text(&output).contains(kind), "no world met {kind}:\n{}", text(&output));
    }
}
