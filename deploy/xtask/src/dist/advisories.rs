//! Stops a release that holds a crate with a known vulnerability, unless `.deny.toml` says why that does no harm.

use std::path::{Path, PathBuf};

use anyhow::{Context, Result, ensure};
use serde_json::Value;

use super::crates::Crates;
use super::release::Release;
use super::tree::{self, Tree};
use crate::run::{self, Cmd, say};
use crate::workspace::{list, text_of};

pub const RUSTSEC: &str = "https://github.com/RustSec/advisory-db";
const OTHER_WAYS: &str =
    "give a copy of the RustSec database with --advisories DIR, or do without: --skip-advisories";

pub fn check(release: &Release, crates: &Crates, source: &str) -> Result<()> {
    let installed = Some(crate::peers::directory()?.join("bin/cargo-audit")).filter(|file| file.is_file());
    let program = installed.or_else(|| run::which("cargo-audit")).context(
        "cargo-audit is missing: `cargo install --locked cargo-audit`, or `cargo xtask peers`, installs it",
    )?;
    let database = database(release, source)?;
    // Settings of its own, so that the user's excuse nothing, and no registry is asked.
    let settings = Tree::new(release.work.join("audit"))?;
    settings.write(".cargo/audit.toml", "[yanked]\nenabled = false\n")?;
    // It ends with 1 when it has found something, and when it could not look. Only then is there no report.
    let report = Cmd::new("sh")
        .args(["-c", r#"report=$("$@") || [ -n "$report" ] && printf %s "$report""#, "sh"])
        .dir(&settings.root)
        .args([&program])
        .args(["audit", "--json", "--no-fetch", "--file"])
        .args([&release.root.join("Cargo.lock"), Path::new("--db"), &database])
        .read()
        .with_context(|| format!("cargo-audit cannot use {source}: {OTHER_WAYS}"))?;
    let report: Value = serde_json::from_str(&report).context("cargo-audit printed no JSON")?;
    let count = report.pointer("/database/advisory-count").and_then(Value::as_u64).unwrap_or(0);
    ensure!(count > 0, "{source} holds no advisories: {OTHER_WAYS}");

    let policy = tree::read(&release.root.join(".deny.toml"))?;
    let concerns_us = |finding: &&Value| {
        let id = (at(finding, "/package/name"), at(finding, "/package/version"));
        crates.all.contains_key(&id) && !is_excused(&policy, &at(finding, "/advisory/id"))
    };
    let warnings =
        report.get("warnings").and_then(Value::as_object).into_iter().flat_map(|kinds| kinds.values());
    for warning in warnings.filter_map(Value::as_array).flatten().filter(concerns_us) {
        say(&format!("{}: {}", text_of(warning, "kind"), describe(warning)));
    }
    let found = report.get("vulnerabilities").context("cargo-audit's report has an unknown form")?;
    let found: Vec<String> = list(found, "list").filter(concerns_us).map(describe).collect();
    ensure!(
        found.is_empty(),
        "known vulnerabilities:\n{}\nupdate each crate (`cargo update NAME`), or say in .deny.toml why it does no harm",
        found.join("\n")
    );
    say(&format!("{} crates checked against {count} advisories: no vulnerability", crates.all.len()));
    Ok(())
}

fn database(release: &Release, source: &str) -> Result<PathBuf> {
    if !source.contains("://") {
        ensure!(Path::new(source).is_dir(), "{source} is not a folder: {OTHER_WAYS}");
        return Ok(std::path::absolute(source)?);
    }
    let directory = release.work.join("advisories");
    Cmd::new("git")
        .env("GIT_TERMINAL_PROMPT", "0")
        .args(["clone", "--quiet", "--depth=1", "--", source])
        .args([&directory])
        .quiet()
        .with_context(|| format!("cannot fetch the advisories: {OTHER_WAYS}"))?;
    Ok(directory)
}

/// Whether `.deny.toml` has a line `{ id = "ID", reason = "…" }`.
fn is_excused(policy: &str, id: &str) -> bool {
    policy.lines().any(|line| line.trim_start().starts_with(&format!(r#"{{ id = "{id}", reason = "#)))
}

fn at(finding: &Value, pointer: &str) -> String {
    finding.pointer(pointer).and_then(Value::as_str).unwrap_or_default().to_owned()
}

fn describe(finding: &Value) -> String {
    let parts = ["/advisory/id", "/package/name", "/package/version", "/advisory/title"];
    let [id, name, version, title] = parts.map(|pointer| at(finding, pointer));
    format!("{id} in {name} {version}: {title}")
}
