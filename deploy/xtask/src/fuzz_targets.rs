//! Runs the tests named `fuzz_…` for a given time, each in its own process with limits on memory and CPU time.

use std::path::PathBuf;
use std::process::ExitStatus;
use std::thread;

use anyhow::{Result, anyhow, ensure};
use serde_json::Value;

use crate::run::{Cmd, say};
use crate::workspace::{self, text_of};

const MEMORY_KIB_MAX: u64 = 1 << 20;
/// A target that uses this much more CPU time than its duration is stuck in one case.
const OVERRUN_SECONDS_MAX: u64 = 120;
/// The stack size of a node's threads.
const STACK_BYTES: u64 = 2 << 20;

#[derive(Clone, Copy)]
pub enum Selection {
    All,
    /// Every target but those named `fuzz_parser_…`.
    Policy,
    /// Those named `fuzz_parser_…`, and the parsers of policy: conditions and record files.
    Parsers,
}

impl Selection {
    fn includes(self, test: &str) -> bool {
        let (module, name) = test.rsplit_once("::").unwrap_or(("", test));
        let is_parser = name.starts_with("fuzz_parser_");
        name.starts_with("fuzz_")
            && match self {
                Self::All => true,
                Self::Policy => !is_parser,
                Self::Parsers => is_parser || module == "fuzz_conditions" || name.starts_with("fuzz_files_"),
            }
    }
}

struct FuzzTarget {
    binary: String,
    package_dir: PathBuf,
    test: String,
}

/// Runs all selected targets, one per core. Returns the status of the first that failed.
pub fn run(selection: Selection, seconds: u64, first_seed: &str) -> Result<ExitStatus> {
    // These are the targets that `test` builds. A single package would be rebuilt with other features.
    let build = || Cmd::new(workspace::cargo()).args(["build", "--workspace", "--bins", "--tests"]);
    build().must()?;
    let targets = find(&build().args(["--message-format", "json"]).read()?, selection)?;
    say(&format!("{} fuzz targets run for {seconds} seconds each, from seed {first_seed}", targets.len()));
    let mut statuses = Vec::new();
    for batch in targets.chunks(thread::available_parallelism().map_or(1, usize::from)) {
        thread::scope(|scope| -> Result<()> {
            let running: Vec<_> =
                batch.iter().map(|target| scope.spawn(move || target.run(seconds, first_seed))).collect();
            for one in running {
                statuses.push(one.join().map_err(|_| anyhow!("running a fuzz target ended unexpectedly"))??);
            }
            Ok(())
        })?;
    }
    for (target, status) in targets.iter().zip(&statuses) {
        let outcome = if status.success() { "passed".to_owned() } else { format!("FAILED ({status})") };
        say(&format!("{}: {outcome}", target.test));
    }
    Ok(statuses.into_iter().find(|status| !status.success()).unwrap_or_default())
}

/// Lists the selected tests of the binaries that cargo's JSON `messages` name.
fn find(messages: &str, selection: Selection) -> Result<Vec<FuzzTarget>> {
    let mut found = Vec::new();
    for message in messages.lines().filter_map(|line| serde_json::from_str::<Value>(line).ok()) {
        if message.pointer("/profile/test") != Some(&Value::Bool(true)) {
            continue;
        }
        let binary = text_of(&message, "executable");
        let package_dir = PathBuf::from(text_of(&message, "manifest_path")).with_file_name("");
        let list = Cmd::new(&binary).args(["--list", "--format", "terse"]).read()?;
        let tests = list.lines().filter_map(|line| line.strip_suffix(": test"));
        found.extend(tests.filter(|test| selection.includes(test)).map(|test| FuzzTarget {
            binary: binary.clone(),
            package_dir: package_dir.clone(),
            test: test.to_owned(),
        }));
    }
    ensure!(!found.is_empty(), "no test of this checkout is such a fuzz target");
    Ok(found)
}

impl FuzzTarget {
    fn run(&self, seconds: u64, first_seed: &str) -> Result<ExitStatus> {
        limited(&self.binary, seconds.saturating_add(OVERRUN_SECONDS_MAX))
            .args(["--exact", &self.test, "--show-output"])
            .dir(&self.package_dir)
            .env("ONLY1MCP_FUZZ_SECONDS", seconds.to_string())
            .env("ONLY1MCP_FUZZ_FROM", first_seed)
            .env("RUST_MIN_STACK", STACK_BYTES.to_string())
            .status()
    }
}

/// The limits apply on Linux, which counts all allocations towards the data size.
fn limited(program: &str, cpu_seconds_max: u64) -> Cmd {
    if !cfg!(target_os = "linux") {
        return Cmd::new(program);
    }
    let script = format!(r#"ulimit -d {MEMORY_KIB_MAX} && ulimit -t {cpu_seconds_max} && exec "$0" "$@""#);
    Cmd::new("sh").args(["-c", &script, program])
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_name_of_a_test_selects_it() {
        for (test, expected) in [
            ("json::fuzz_tests::fuzz_parser_messages", [true, false, true]),
            ("fuzz_conditions::fuzz_numbers", [true, true, true]),
            ("fuzz::fuzz_files_are_read", [true, true, true]),
            ("oracle_agreement::fuzz_worlds", [true, true, false]),
            ("json::fuzz_tests::a_finding", [false; 3]),
        ] {
            let selections = [Selection::All, Selection::Policy, Selection::Parsers];
            assert_eq!(selections.map(|selection| selection.includes(test)), expected, "{test}");
        }
    }

    #[cfg(target_os = "linux")]
    #[test]
    fn a_process_cannot_allocate_beyond_the_limit() {
        let allocate = |kib: u64| limited("dd", 60).args(["if=/dev/null", &format!("bs={kib}K")]).read();
        assert!(allocate(MEMORY_KIB_MAX / 2).is_ok());
        assert!(allocate(MEMORY_KIB_MAX + 1).is_err());
    }
}
