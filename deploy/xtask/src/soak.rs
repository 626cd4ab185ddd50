//! `soak`: runs the simulation's fuzzer in release mode for a given time, or other long tests that its options select.

use std::path::{Path, PathBuf};
use std::process::ExitCode;

use anyhow::{Context as _, Result, bail};
use clap::Args;

use crate::fault_soak::FaultSoak;
use crate::fuzz_targets::{self, Selection};
use crate::membership;
use crate::run::{self, Cmd};
use crate::{upgrade_soak, workspace};

/// The fuzzer's package and binary.
const PACKAGE: &str = "only1mcp-chaos";
const BINARY: &str = "fuzz";

/// Seeds that are tried on each mutant. If one survives them all, the simulation is too weak.
const MUTANT_SEEDS_MAX: &str = "200";

/// Duration of the fuzzer if `--minutes` is not given.
const MINUTES: u64 = 30;
/// Numbers of past events for `--join`, from less than one segment to hundreds.
const EVENT_COUNTS: &str = "10000,100000,1000000,10000000w";
/// Leaders that are killed by default, enough for a 99th percentile.
const KILLS: u64 = 100;
/// Power cuts of all nodes by default.
const POWER_CUTS: u64 = 20;
/// Duration of each target of `--policy`.
const POLICY_SECONDS: &str = "120";
/// Duration of each target of `--parsers`.
const PARSERS_SECONDS: &str = "600";

#[derive(Args)]
pub struct SoakArgs {
    /// Duration of the fuzzer, 30 minutes by default. With `--faults`: how long leaders are killed.
    #[arg(long)]
    minutes: Option<u64>,
    /// Tests real processes instead of the simulation: kills leaders many times, and runs every other fault test once.
    /// Needs root and Linux. Writes the measured times to `target/soak`.
    #[arg(long, conflicts_with = "mutants")]
    faults: bool,
    /// With `--faults`: how many leaders are killed.
    #[arg(long, default_value_t = KILLS, conflicts_with = "minutes")]
    kills: u64,
    /// With `--faults`: how often all nodes lose power.
    #[arg(long, default_value_t = POWER_CUTS, requires = "faults")]
    power_cuts: u64,
    /// Uses the debug build that `cargo xtask test` made, instead of a release build.
    #[arg(long, conflicts_with = "membership")]
    debug: bool,
    /// With `--faults`: continues an interrupted run. Tests that have passed at this commit are skipped.
    #[arg(long, requires = "faults")]
    resume: bool,
    /// With `--faults`: runs only the tests whose names contain this text.
    #[arg(long, requires = "faults")]
    only: Option<String>,
    /// Tests the simulation itself: runs each mutant (a fault put into the product) until it is caught, and prints a
    /// table.
    #[arg(long)]
    mutants: bool,
    /// Makes that many changes of membership under load on real consensus nodes, and writes a report.
    #[arg(long)]
    membership: Option<u64>,
    /// Measures the cost of a snapshot and a join after these numbers of past events, and writes a report. With a
    /// `w` after a number, the events are written directly as sealed segments instead of through the cluster.
    #[arg(long, value_name = "EVENTS", num_args = 0..=1, default_missing_value = EVENT_COUNTS)]
    join: Option<String>,
    /// Fuzzes patterns, conditions and files of records, and compares the evaluator with its oracle, with new seeds:
    /// each target for that many seconds.
    #[arg(long, value_name = "SECONDS", num_args = 0..=1, default_missing_value = POLICY_SECONDS)]
    policy: Option<u64>,
    /// Fuzzes the parsers of callers' and upstreams' input with new seeds: each target for that many seconds.
    #[arg(long, value_name = "SECONDS", num_args = 0..=1, default_missing_value = PARSERS_SECONDS)]
    #[arg(conflicts_with_all = ["minutes", "faults", "mutants", "membership", "join", "policy", "years", "upgrade_from"])]
    parsers: Option<u64>,
    /// Runs a simulated company for that many years, and fails on a refusal or on state that grows with time. Its
    /// other flags, such as `--people N` and `--output json`, come last; `-- --help` lists them.
    #[arg(long, conflicts_with_all = ["minutes", "faults", "mutants", "membership", "join", "policy"])]
    years: Option<u64>,
    /// Upgrades a cluster of this released binary to the debug build of this checkout, node by node and under load.
    #[arg(long, value_name = "BINARY", conflicts_with_all = ["minutes", "faults", "mutants", "membership", "join", "policy", "years"])]
    upgrade_from: Option<PathBuf>,
    /// Passed on to the fuzzer or the company unchanged, for instance `--jobs N`.
    #[arg(trailing_var_arg = true, allow_hyphen_values = true)]
    args: Vec<String>,
}

/// Runs the fuzzer, or the tests that the options select. Returns their exit code.
pub fn soak(args: &SoakArgs) -> Result<ExitCode> {
    if let Some(changes) = args.membership {
        return membership::soak(changes);
    }
    if let Some(event_counts) = &args.join {
        return membership::join(event_counts);
    }
    if let Some(seconds) = args.policy {
        return with_new_seeds(Selection::Policy, seconds);
    }
    if let Some(seconds) = args.parsers {
        return with_new_seeds(Selection::Parsers, seconds);
    }
    if let Some(years) = args.years {
        return company(years, args);
    }
    if let Some(release) = &args.upgrade_from {
        return upgrade_soak::soak(release);
    }
    if !args.faults {
        return fuzz(args);
    }
    FaultSoak {
        minutes: args.minutes,
        kills: args.kills,
        power_cuts: args.power_cuts,
        debug: args.debug,
        resume: args.resume,
        only: args.only.as_deref(),
        extra_args: &args.args,
    }
    .run()
}

/// Seeds begin at the present time, so that each run has new ones if it tries fewer than `per_second`.
fn new_seed(per_second: u64) -> String {
    let epoch = std::time::UNIX_EPOCH.elapsed().map_or(1, |since| since.as_secs());
    epoch.saturating_mul(per_second).to_string()
}

fn with_new_seeds(selection: Selection, seconds: u64) -> Result<ExitCode> {
    fuzz_targets::run(selection, seconds, &new_seed(10_000_000)).map(run::code_of)
}

fn company(years: u64, args: &SoakArgs) -> Result<ExitCode> {
    let status = Cmd::new(workspace::cargo())
        .args(["run", "--package", "only1mcp-company", "--bin", "soak", "--profile"])
        .args([if args.debug { "dev" } else { "release" }, "--", "--years", &years.to_string()])
        .args(&args.args)
        .status()?;
    Ok(run::code_of(status))
}

fn fuzz(args: &SoakArgs) -> Result<ExitCode> {
    let exists = workspace::targets()?
        .iter()
        .any(|target| target.package == PACKAGE && target.name == BINARY && target.kind == "bin");
    if !exists {
        bail!("{PACKAGE} has no binary `{BINARY}` in this checkout, so there is nothing to soak");
    }
    // The caller's arguments can override this.
    let first_seed = new_seed(1_000);
    let minutes = args.minutes.unwrap_or(MINUTES).to_string();
    let summary = workspace::root()?.join("target/soak-summary.txt");
    let summary_path = summary.display().to_string();
    // Removes the summary of an earlier run.
    let _ = std::fs::remove_file(&summary);
    let mut command = vec!["run", "--package", PACKAGE, "--bin", BINARY];
    if !args.debug {
        command.push("--release");
    }
    if args.mutants {
        command.extend(["--features", "mutants", "--", "--mutants", MUTANT_SEEDS_MAX]);
    } else {
        command.extend(["--", "--minutes", &minutes, "--from", &first_seed]);
    }
    command.extend(["--result", &summary_path]);
    // Read before the run, because others may be committed meanwhile.
    let commit = Cmd::new("git").args(["rev-parse", "--short", "HEAD"]).read()?;
    let status = Cmd::new(workspace::cargo()).args(command).args(&args.args).status()?;
    write_result(&summary, args, &commit, status.success())?;
    Ok(run::code_of(status))
}

/// Writes the fuzzer's summary as a report to `target/soak`. Does nothing if the fuzzer wrote no summary.
fn write_result(summary: &Path, args: &SoakArgs, commit: &str, passed: bool) -> Result<()> {
    let SoakArgs { mutants, debug, .. } = *args;
    let Ok(text) = std::fs::read_to_string(summary) else { return Ok(()) };
    let date = Cmd::new("date").args(["-u", "+%F"]).read()?;
    let (name, title, how) = if mutants {
        ("mutants", "Faults put into the product, and what noticed them", "cargo xtask soak --mutants")
    } else {
        ("fuzz", "Random worlds", "cargo xtask soak")
    };
    let end = if passed || mutants { "" } else { "\nThen one failed; the run names its seed.\n" };
    let (build, debug) = if debug { ("debug", " --debug") } else { ("release", "") };
    let result = format!(
        "# {title} ({date})\n\n{text}{end}\nMade with a {build} build of commit {commit}: `{how}{debug}`.\n"
    );
    let path = workspace::soak_report(&date, name)?;
    std::fs::write(&path, result).with_context(|| format!("cannot write {}", path.display()))?;
    run::say(&format!("written to {}", path.display()));
    Ok(())
}

#[cfg(test)]
mod tests {
    use clap::Parser;

    use super::*;

    #[derive(Parser)]
    struct Cli {
        #[command(flatten)]
        soak: SoakArgs,
    }

    #[test]
    fn parsers_run_for_ten_minutes_by_default() {
        let seconds = |line: &str| Cli::try_parse_from(line.split(' ')).ok().and_then(|cli| cli.soak.parsers);
        assert_eq!(seconds("soak --parsers"), Some(600));
        assert_eq!(seconds("soak --parsers 5"), Some(5));
        assert_eq!(seconds("soak --parsers --policy"), None);
    }

    #[test]
    fn years_passes_other_flags_on_and_excludes_other_runs() {
        let parse = |line: &str| Cli::try_parse_from(line.split(' ')).map(|cli| cli.soak);
        let args = parse("soak --years 7 --people 50 --output json").unwrap();
        assert_eq!((args.years, args.args.join(" ").as_str()), (Some(7), "--people 50 --output json"));
        assert!(parse("soak --years 7 --faults").is_err());
        assert_eq!(parse("soak --minutes 1 --jobs 2").unwrap().years, None);
    }
}
