//! `check` reports what is wrong with the code, and `fix` repairs what the tools can repair.

use std::process::ExitCode;

use anyhow::{Result, bail};
use clap::Args;

use crate::run::{Cmd, say};
use crate::{house, workspace};

#[derive(Args)]
pub struct CheckArgs {
    /// Also builds the documentation of the code, to find broken links in comments. From nothing that takes minutes,
    /// because cargo checks the dependencies again without the features of tests.
    #[arg(long)]
    docs: bool,
}

/// Runs every check, even after one has failed, so that one run shows all problems.
pub fn check(args: &CheckArgs) -> Result<ExitCode> {
    let cargo = workspace::cargo();
    let mut checks = vec![
        ("formatting", Cmd::new(&cargo).args(["fmt", "--all", "--", "--check"])),
        (
            "clippy",
            Cmd::new(&cargo).args([
                "clippy",
                "--workspace",
                "--all-targets",
                // No other target compiles this benchmark.
                "--features",
                "only1mcp-enforcer/bench-purse",
                "--quiet",
                "--",
                "-D",
                "warnings",
            ]),
        ),
    ];
    if args.docs {
        let doc = Cmd::new(&cargo).args(["doc", "--workspace", "--no-deps", "--quiet"]);
        checks.push(("documentation", doc.env("RUSTDOCFLAGS", "-D warnings")));
    }
    let names: Vec<&str> = checks.iter().map(|(name, _)| *name).collect();
    let mut failed = Vec::new();
    for (name, cmd) in checks {
        if !cmd.status()?.success() {
            failed.push(name);
        }
    }
    let broken = house::broken_rules(&workspace::root()?)?;
    for line in &broken {
        say(&format!("house rule: {line}"));
    }
    if !broken.is_empty() {
        failed.push("house rules");
    }
    if !failed.is_empty() {
        bail!(
            "check: {} failed (`cargo xtask fix` repairs formatting and what clippy can)",
            failed.join(", ")
        );
    }
    say(&format!("check: {} and house rules are in order", names.join(", ")));
    Ok(ExitCode::SUCCESS)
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
