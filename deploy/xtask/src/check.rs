//! `check` reports what is wrong with the code, and `fix` repairs what the tools can repair.

use std::process::ExitCode;

use anyhow::{Result, bail};
use clap::Args;

use crate::run::{Cmd, say};
use crate::{dist, layout, portability, scripts, shared_build, workspace};

#[derive(Args)]
pub struct CheckArgs {
    /// Also builds the documentation of the code, to find broken links in comments. From nothing that takes minutes,
    /// because cargo checks the dependencies again without the features of tests.
    #[arg(long)]
    docs: bool,
    /// Leaves out clippy. CI uses clippy as the compiler of its build instead.
    #[arg(long)]
    no_clippy: bool,
}

/// Runs every check, even after one has failed, so that one run shows all problems.
pub fn check(args: &CheckArgs) -> Result<ExitCode> {
    let cargo = workspace::cargo();
    let mut checks = vec![("formatting", Cmd::new(&cargo).args(["fmt", "--all", "--", "--check"]))];
    if !args.no_clippy {
        let clippy = ["clippy", "--workspace", "--all-targets", "--quiet", "--", "-D", "warnings"];
        checks.push(("clippy", Cmd::new(&cargo).args(clippy)));
    }
    checks.extend(scripts::checks()?);
    checks.extend(args.docs.then(|| ("documentation", documentation())));
    let mut names: Vec<&str> = checks.iter().map(|(name, _)| *name).collect();
    names.dedup();
    let mut failed = Vec::new();
    for (name, cmd) in checks {
        if !cmd.status()?.success() {
            failed.push(name);
        }
    }
    names.push("third-party notices");
    if let Err(error) = dist::check_notices() {
        say(&format!("{error:#}"));
        failed.push("third-party notices");
    }
    let mut broken = layout::broken_rules(&workspace::root()?)?;
    broken.extend(portability::broken_rules()?);
    broken.extend(shared_build::broken_rules()?);
    for line in &broken {
        say(&format!("layout rule: {line}"));
    }
    if !broken.is_empty() {
        failed.push("layout rules");
    }
    if !failed.is_empty() {
        bail!(
            "check: {} failed (`cargo xtask fix` repairs formatting and what clippy can)",
            failed.join(", ")
        );
    }
    say(&format!("check: {} and layout rules are in order", names.join(", ")));
    Ok(ExitCode::SUCCESS)
}

/// Returns the command that fails on a broken link in a doc comment.
pub fn documentation() -> Cmd {
    let doc = ["doc", "--workspace", "--no-deps", "--quiet"];
    Cmd::new(workspace::cargo()).args(doc).env("RUSTDOCFLAGS", "-D warnings")
}

/// Lets clippy and rustfmt repair what they can, clippy first because its repairs need formatting.
pub fn fix() -> Result<ExitCode> {
    let cargo = workspace::cargo();
    Cmd::new(&cargo)
        .args(["clippy", "--workspace", "--all-targets", "--fix", "--allow-dirty", "--allow-staged"])
        .must()?;
    Cmd::new(&cargo).args(["fmt", "--all"]).must()?;
    say("fix: done; run `cargo xtask check` to see what is left");
    Ok(ExitCode::SUCCESS)
}
