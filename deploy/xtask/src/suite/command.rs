//! The flags of `test`, and the order of its steps.

use std::process::ExitCode;
use std::thread;

use anyhow::{Result, anyhow, bail};
use clap::Args;

use super::runner::Runner;
use super::tier::Tier;
use super::timings;
use crate::fuzz_targets::{self, Selection};
use crate::run::{self, Cmd, say};
use crate::{check, peers, system_packages, workspace};

/// Builds the same targets as the test runner, so that nothing is built twice.
pub const BUILD_ARGS: [&str; 4] = ["build", "--workspace", "--bins", "--tests"];
/// Duration of each fuzz target in `--all`.
const FUZZ_SECONDS: u64 = 20;
/// Selects the tests in `node/tests/it/transparency.rs`.
const DIFFERENTIAL_TEST: &str = "extended_real_clients_";

#[derive(Args)]
pub struct TestArgs {
    /// Runs the default, extended and fault tests, runs the fuzz targets for longer, and checks the links in doc
    /// comments. Needs root and Linux.
    #[arg(long, group = "tier")]
    all: bool,
    /// Runs only the extended tests: most simulation seeds and oracle cases, Kubernetes, packages, long scenarios.
    #[arg(long, group = "tier")]
    extended: bool,
    /// Runs only the fault tests, which break networks and disks and kill processes. Needs root and Linux.
    #[arg(long, group = "tier")]
    faults: bool,
    /// Runs only the differential test, with the newest versions of its clients and servers.
    #[arg(long, group = "tier")]
    newest_clients: bool,
    /// Passed on to the test runner unchanged: filters, `-p PACKAGE`, `--no-capture`.
    #[arg(trailing_var_arg = true, allow_hyphen_values = true, conflicts_with = "all")]
    runner: Vec<String>,
}

impl TestArgs {
    fn tiers(&self) -> &'static [Tier] {
        if self.all {
            &[Tier::Default, Tier::Extended, Tier::Faults]
        } else if self.extended {
            &[Tier::Extended]
        } else if self.faults {
            &[Tier::Faults]
        } else {
            &[Tier::Default]
        }
    }
}

/// Runs the selected tiers, each of them even if an earlier one failed. Returns the exit code of the first failure.
pub fn test(args: &TestArgs) -> Result<ExitCode> {
    if args.newest_clients {
        return test_newest_clients(&args.runner);
    }
    let tiers = args.tiers();
    if tiers.contains(&Tier::Faults) {
        require_root_on_linux()?;
        system_packages::ensure_for_faults()?;
    }
    if let Some(notice) = peers::notice(&peers::directory()?, tiers.contains(&Tier::Extended)) {
        say(&notice);
    }
    system_packages::ensure_for_tests()?;
    build_and_install_peers()?;
    if tiers.contains(&Tier::Extended) {
        say(&format!("peers of extended tests: {}", peers::summary(&peers::ensure_extended()?)));
    }
    let runner = Runner::detect();
    let (mut steps, mut durations) = (Vec::new(), Vec::new());
    for tier in tiers {
        let (status, timings) = runner.run(*tier, &args.runner, None)?;
        steps.push((format!("{} tests", tier.name()), status));
        durations.extend(timings);
    }
    if args.all {
        steps.push(("fuzz targets".to_owned(), fuzz_targets::run(Selection::All, FUZZ_SECONDS, "0")?));
        steps.push(("links in doc comments".to_owned(), check::documentation().status()?));
        for (step, status) in &steps {
            say(&format!("{step}: {}", if status.success() { "passed" } else { "FAILED" }));
        }
    }
    eprint!("{}", timings::slowest(durations));
    let failure = steps.into_iter().map(|(_, status)| status).find(|status| !status.success());
    Ok(failure.map_or(ExitCode::SUCCESS, run::code_of))
}

fn test_newest_clients(extra: &[String]) -> Result<ExitCode> {
    system_packages::ensure_for_tests()?;
    build_and_install_peers()?;
    let (directory, found) = peers::install_newest_clients()?;
    say(&format!("newest clients and servers: {}", peers::summary(&found)));
    let args = [&[DIFFERENTIAL_TEST.to_owned()], extra].concat();
    let (status, _) = Runner::detect().run(Tier::Extended, &args, Some(&directory))?;
    Ok(run::code_of(status))
}

fn build_and_install_peers() -> Result<()> {
    // Installing peers mostly waits for the network, so it runs beside the build.
    let peers = thread::spawn(peers::ensure);
    let built = Cmd::new(workspace::cargo()).args(BUILD_ARGS).must();
    let found = peers.join().map_err(|_| anyhow!("installing the peers ended unexpectedly"))?;
    built?;
    say(&format!("peers: {}", peers::summary(&found?)));
    Ok(())
}

/// Checks that fault tests can run here.
/// Errors: the system is not Linux, or the user is not root.
pub fn require_root_on_linux() -> Result<()> {
    const OTHERS: &str = "`cargo xtask test` and `cargo xtask test --extended` run all other tests";
    if !cfg!(target_os = "linux") {
        bail!("the fault tests need Linux: they create network namespaces and mounts. {OTHERS}");
    }
    let uid = Cmd::new("id").args(["-u"]).read()?;
    if uid != "0" {
        bail!(
            "the fault tests need root (this is uid {uid}): they create network namespaces and mounts. {OTHERS}"
        );
    }
    Ok(())
}
