//! `soak --faults`: runs every fault test by itself, including the long ones, with far more killed leaders than in
//! `test --faults`. It builds in release mode unless `--debug` is given. After each test it writes a report to
//! `target/soak`, with the results, durations and measured times so far. `--resume` continues an interrupted run.

use std::fs;
use std::path::PathBuf;
use std::process::ExitCode;
use std::time::UNIX_EPOCH;

use anyhow::{Context as _, Result, bail};

use crate::measurement::{commit, today};
use crate::run::{Cmd, say};
use crate::suite::require_root_on_linux;
use crate::{system_packages, workspace};

/// Prefix of the names of fault tests.
const PREFIX: &str = "faults_";
/// Environment variables that the tests read.
const SOAK: &str = "ONLY1MCP_SOAK";
const KILLS: &str = "ONLY1MCP_SOAK_KILLS";
const MINUTES: &str = "ONLY1MCP_SOAK_MINUTES";
const POWER_CUTS: &str = "ONLY1MCP_SOAK_POWER_CUTS";
const REPORT: &str = "ONLY1MCP_SOAK_REPORT";

/// The options of a run.
pub struct FaultSoak<'a> {
    /// How long tests go on killing leaders. Overrides `kills`.
    pub minutes: Option<u64>,
    pub kills: u64,
    pub power_cuts: u64,
    /// Uses the debug build that `cargo xtask test` made.
    pub debug: bool,
    /// Skips tests that have already passed at this commit.
    pub resume: bool,
    /// Runs only tests whose names contain this text.
    pub only: Option<&'a str>,
    /// Passed on to the tests unchanged.
    pub extra_args: &'a [String],
}

/// The result of one test.
#[derive(Clone, PartialEq, Eq, Debug)]
struct TestResult {
    name: String,
    passed: bool,
    seconds: u64,
    commit: String,
    build: String,
}

impl TestResult {
    fn line(&self) -> String {
        format!("{} {} {} {} {}", self.name, self.passed, self.seconds, self.commit, self.build)
    }

    fn parse(line: &str) -> Option<Self> {
        let [name, passed, seconds, commit, build] = line.split(' ').collect::<Vec<_>>()[..] else {
            return None;
        };
        Some(Self {
            name: name.to_owned(),
            passed: passed.parse().ok()?,
            seconds: seconds.parse().ok()?,
            commit: commit.to_owned(),
            build: build.to_owned(),
        })
    }
}

impl FaultSoak<'_> {
    /// Runs the tests.
    /// Errors: no root rights, missing tools, or a failed build.
    pub fn run(&self) -> Result<ExitCode> {
        require_root_on_linux()?;
        system_packages::ensure_for_faults()?;
        crate::peers::ensure()?;
        let results = results_directory()?;
        fs::create_dir_all(&results)?;
        let (date, commit) = (today()?, commit()?);
        let build = if self.debug { "debug" } else { "release" };
        let list = self.test_command().args(["--list", "--ignored"]).read()?;
        let mut all_passed = true;
        for name in fault_tests(&list, self.only) {
            let result_file = results.join(name.replace("::", "-"));
            let previous = fs::read_to_string(&result_file).ok().and_then(|line| TestResult::parse(&line));
            let is_current =
                |result: TestResult| result.passed && result.commit == commit && result.build == build;
            if self.resume && previous.is_some_and(is_current) {
                say(&format!("{name} has already passed"));
                continue;
            }
            let measured = result_file.with_extension("md");
            // Removes the measurements of an earlier run.
            let _ = fs::remove_file(&measured);
            let began = seconds_now();
            let passed = self.single_test(&name).env(REPORT, &measured).status()?.success();
            let seconds = seconds_now().saturating_sub(began);
            all_passed &= passed;
            let result =
                TestResult { name, passed, seconds, commit: commit.clone(), build: build.to_owned() };
            fs::write(&result_file, result.line())?;
            let page = workspace::soak_report(&date, "faults")?;
            fs::write(&page, report(&date, &read_results()?))
                .with_context(|| format!("cannot write {}", page.display()))?;
            say(&format!("{}; written to {}", result.line(), page.display()));
        }
        Ok(if all_passed { ExitCode::SUCCESS } else { ExitCode::FAILURE })
    }

    fn test_command(&self) -> Cmd {
        // The debug build covers the whole workspace, as in `test`. A single package would be rebuilt with other
        // features.
        let build: &[&str] =
            if self.debug { &["--workspace"] } else { &["--release", "--package", "only1mcp"] };
        Cmd::new(workspace::cargo()).args(["test"]).args(build).args(["--test", "it", "--"])
    }

    fn single_test(&self, name: &str) -> Cmd {
        let exactly = ["--exact", name, "--ignored", "--nocapture", "--test-threads", "1"];
        let test = self.test_command().args(exactly).args(self.extra_args).env(SOAK, "1");
        let test = test.env(POWER_CUTS, self.power_cuts.to_string());
        match self.minutes {
            Some(minutes) => test.env(MINUTES, minutes.to_string()),
            None => test.env(KILLS, self.kills.to_string()),
        }
    }
}

fn seconds_now() -> u64 {
    UNIX_EPOCH.elapsed().map_or(0, |since| since.as_secs())
}

/// The directory with the result and the measurements of each test.
fn results_directory() -> Result<PathBuf> {
    Ok(workspace::root()?.join("target/soak-faults"))
}

/// Returns the names of the fault tests in a test runner's list.
fn fault_tests(list: &str, only: Option<&str>) -> Vec<String> {
    let all = list.lines().filter_map(|line| line.strip_suffix(": test"));
    let faults = all.filter(|name| name.rsplit("::").next().is_some_and(|last| last.starts_with(PREFIX)));
    let mut names: Vec<String> =
        faults.filter(|name| only.is_none_or(|only| name.contains(only))).map(str::to_owned).collect();
    names.sort();
    names
}

/// Reads the result of each test, with its table of measurements if it has one.
fn read_results() -> Result<Vec<(TestResult, Option<String>)>> {
    let mut all = Vec::new();
    for entry in fs::read_dir(results_directory()?)? {
        let path = entry?.path();
        if path.extension().is_some_and(|kind| kind == "md") {
            continue;
        }
        let line = fs::read_to_string(&path)?;
        let Some(result) = TestResult::parse(&line) else {
            bail!("{} is not the result of a fault test: remove it", path.display())
        };
        let table = fs::read_to_string(path.with_extension("md")).ok();
        all.push((result, table));
    }
    all.sort_by(|(one, _), (other, _)| one.name.cmp(&other.name));
    Ok(all)
}

fn report(date: &str, all: &[(TestResult, Option<String>)]) -> String {
    let mut page = format!(
        "# Real processes under real faults ({date})\n\n\
         Three nodes and more, most of them in network namespaces of one machine, default timeouts where nothing else is \
         said, callers that never pause for long; in the end every receipt, write and charge is held against every \
         node's chain. Written by `cargo xtask soak --faults`.\n\n| test | came out | seconds | build |\n|---|---|---|---|\n"
    );
    for (result, _) in all {
        let outcome = if result.passed { "held" } else { "FAILED" };
        page += &format!(
            "| `{}` | {outcome} | {} | {} of {} |\n",
            result.name, result.seconds, result.build, result.commit
        );
    }
    for (result, table) in all {
        if let Some(table) = table {
            page += &format!("\n## {}\n\n{}", result.name.rsplit("::").next().unwrap_or_default(), table);
        }
    }
    page
}

#[cfg(test)]
mod tests {
    use super::*;

    fn result(name: &str, passed: bool) -> TestResult {
        TestResult {
            name: name.to_owned(),
            passed,
            seconds: 7,
            commit: "abc1234".to_owned(),
            build: "debug".to_owned(),
        }
    }

    #[test]
    fn fault_tests_are_selected_by_prefix() {
        let list = "\
            upgrade::faults_soak_up: test\nfaults::net::faults_cut: test\nfaults::of_no_such_name: test\n\n3 tests, 0 benchmarks";
        assert_eq!(fault_tests(list, None), ["faults::net::faults_cut", "upgrade::faults_soak_up"]);
        assert_eq!(fault_tests(list, Some("soak")), ["upgrade::faults_soak_up"]);
    }

    #[test]
    fn test_result_round_trips_through_text() {
        let one = result("faults::net::faults_cut", true);
        assert_eq!(TestResult::parse(&one.line()), Some(one));
        assert_eq!(TestResult::parse("anything else"), None);
    }

    #[test]
    fn report_lists_results_and_measurements() {
        let all = [
            (result("a::faults_cut", true), None),
            (result("b::faults_soak_die", false), Some("| a |\n".to_owned())),
        ];
        let page = report("2026-01-02", &all);
        assert!(page.starts_with("# Real processes under real faults (2026-01-02)"));
        assert!(page.contains("| `a::faults_cut` | held | 7 | debug of abc1234 |\n"));
        assert!(page.contains("| `b::faults_soak_die` | FAILED | 7 |"));
        assert!(page.ends_with("\n## faults_soak_die\n\n| a |\n"));
    }
}
