//! The `soak` binary, as `cargo xtask soak --years N` runs it.

use std::process::{Command, Output};

use serde_json::Value;

fn soak(args: &str) -> Output {
    Command::new(env!("CARGO_BIN_EXE_soak")).args(args.split(' ')).output().unwrap()
}

fn report(output: &Output) -> Value {
    let report: Value = serde_json::from_slice(&output.stdout)
        .map_err(|error| format!("{error}: {}", String::from_utf8_lossy(&output.stderr)))
        .unwrap();
    assert_eq!(report["passed"], output.status.success());
    report
}

#[test]
fn extended_three_years_of_a_small_company() {
    let output = soak(
        "--years 3 --people 10 --upstreams 8 --calls 1 --every-days 20 --segment-events 128 --output json",
    );
    let report = report(&output);
    assert_eq!(report["days"], 1_095);
    assert_eq!(report["replaced_nodes"], 3);
    for count in [
        "calls",
        "segments",
        "archived_segments",
        "archive_downloads",
        "backups",
        "erased_people",
        "key_generations",
        "retention_drops",
    ] {
        assert!(report[count].as_u64().unwrap() > 1, "{count} in {report:#}");
    }
    assert!(report["tables"].as_array().unwrap().iter().any(|table| table["table"] == "Accounts"));
    assert!(String::from_utf8_lossy(&output.stderr).contains("of 1095"), "progress is shown");
    let growing = report["tables"].as_array().unwrap().iter().filter(|table| table["grows"] == true);
    let failures: Vec<&Value> = growing.chain(report["refusals"].as_array().unwrap()).collect();
    assert!(failures.is_empty() && output.status.success(), "{:#}", serde_json::json!(failures));
}

#[test]
fn bad_flags_and_a_used_directory_are_refused() {
    for args in ["--years 0", "--years 1 --people 0", "--years 1 --every-days 31"] {
        assert_eq!(soak(args).status.code(), Some(2), "{args}");
    }
    let directory = tempfile::tempdir().unwrap();
    std::fs::write(directory.path().join("notes"), "mine").unwrap();
    let output = soak(&format!("--years 1 --dir {}", directory.path().display()));
    assert!(!output.status.success() && String::from_utf8_lossy(&output.stderr).contains("is not empty"));
}
