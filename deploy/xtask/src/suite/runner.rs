//! Runs a tier with `cargo nextest` where that is installed, and with `cargo test` otherwise.

use std::fs;
use std::path::Path;
use std::process::ExitStatus;

use anyhow::Result;

use super::tier::Tier;
use super::timings::{self, Timing};
use crate::run::{Cmd, say};
use crate::{peers, workspace};

/// libtest prints durations only with an unstable flag, which this variable unlocks. It is set for the test binaries
/// alone, because build scripts watch it and would rebuild everything.
const UNLOCK_LIBTEST: &str = r#"target."cfg(all())".runner=["env","RUSTC_BOOTSTRAP=1"]"#;

#[derive(Clone, Copy)]
pub enum Runner {
    Nextest,
    CargoTest,
}

impl Runner {
    pub fn detect() -> Self {
        if Cmd::new(workspace::cargo()).args(["nextest", "--version"]).read().is_ok() {
            return Self::Nextest;
        }
        say("cargo-nextest is not installed; `cargo test` runs the same tests, only slower");
        Self::CargoTest
    }

    /// Returns the runner's exit status, and how long each test took. `clients` replaces the pinned packages of the
    /// differential test.
    pub fn run(
        self,
        tier: Tier,
        extra: &[String],
        clients: Option<&Path>,
    ) -> Result<(ExitStatus, Vec<Timing>)> {
        let peers = peers::directory()?;
        let command = Cmd::new(workspace::cargo())
            .args(self.args(tier, extra))
            .env("ONLY1MCP_PEERS", &peers)
            .env("ONLY1MCP_CLIENTS", clients.unwrap_or(&peers))
            .env("ONLY1MCP_BIN", workspace::product_binary()?);
        match self {
            Self::Nextest => {
                let report = workspace::root()?.join("target/nextest").join(tier.name()).join("junit.xml");
                // There is no report before the first run, nor after one that executed no test.
                let _ = fs::remove_file(&report);
                let status = command.status()?;
                Ok((status, timings::from_junit(&fs::read_to_string(report).unwrap_or_default())))
            }
            Self::CargoTest => {
                let mut found = Vec::new();
                let status = command.status_with_lines(|line| found.extend(timings::from_libtest(line)))?;
                Ok((status, found))
            }
        }
    }

    fn args(self, tier: Tier, extra: &[String]) -> Vec<&str> {
        let mut args = match self {
            Self::Nextest => vec!["nextest", "run", "--profile", tier.name()],
            Self::CargoTest => vec!["test", "--tests", "--no-fail-fast", "--config", UNLOCK_LIBTEST],
        };
        if matches!((self, tier), (Self::Nextest, Tier::Faults)) {
            args.extend(["--run-ignored", "only"]);
        }
        // With `--workspace` a package that the caller names would not limit the run.
        if !extra.iter().any(|arg| arg == "-p" || arg.starts_with("--package")) {
            args.push("--workspace");
        }
        args.extend(extra.iter().map(String::as_str));
        if matches!(self, Self::CargoTest) {
            args.extend((!args.contains(&"--")).then_some("--"));
            args.extend(["-Zunstable-options", "--report-time"]);
            args.extend(tier.libtest_filter());
        }
        args
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn joined(runner: Runner, tier: Tier, extra: &[&str]) -> String {
        runner.args(tier, &extra.iter().map(ToString::to_string).collect::<Vec<_>>()).join(" ")
    }

    #[test]
    fn both_runners_select_the_same_tests() {
        let profiles = fs::read_to_string(workspace::root().unwrap().join(".config/nextest.toml")).unwrap();
        for (tier, nextest, libtest) in [
            (Tier::Default, "not test(::extended_)", "--report-time --skip ::extended_"),
            (Tier::Extended, "test(::extended_)", "--report-time ::extended_"),
            (
                Tier::Faults,
                "test(::faults_) - test(::faults_soak_)",
                "--ignored ::faults_ --skip ::faults_soak_ --test-threads 1",
            ),
        ] {
            let name = tier.name();
            assert!(profiles.contains(&format!("[profile.{name}]\ndefault-filter = \"{nextest}\"\n")));
            assert!(joined(Runner::Nextest, tier, &[]).starts_with(&format!("nextest run --profile {name}")));
            assert!(joined(Runner::CargoTest, tier, &[]).ends_with(libtest));
        }
        assert!(joined(Runner::Nextest, Tier::Faults, &[]).contains("--run-ignored only"));
    }

    #[test]
    fn named_package_replaces_the_workspace() {
        assert_eq!(joined(Runner::Nextest, Tier::Default, &[]), "nextest run --profile default --workspace");
        assert_eq!(
            joined(Runner::Nextest, Tier::Default, &["-p", "xtask", "layout"]),
            "nextest run --profile default -p xtask layout"
        );
    }

    #[test]
    fn arguments_for_libtest_share_one_separator() {
        let args = joined(Runner::CargoTest, Tier::Default, &["layout", "--", "--exact"]);
        assert!(
            args.ends_with(" layout -- --exact -Zunstable-options --report-time --skip ::extended_"),
            "{args}"
        );
    }
}
