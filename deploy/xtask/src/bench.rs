//! `bench NAME`: finds the benchmark in the workspace's packages and runs it in an optimized build.

use std::collections::BTreeMap;
use std::process::ExitCode;

use anyhow::{Result, bail};
use clap::Args;

use crate::peers;
use crate::run::{self, Cmd, say};
use crate::workspace::{self, Target};

/// The default cargo profile, in the workspace's `Cargo.toml`.
const PROFILE: &str = "profiling";
/// Selects the product alone, so that no test's features are enabled in it.
pub const PRODUCT_BUILD: [&str; 5] = ["build", "--package", "only1mcp", "--bin", "only1mcp"];

/// Cargo features that only a benchmark needs. They add a crate to compare with.
const FEATURES: [(&str, &str); 1] = [("decide", "bench-peers")];

/// Benchmarks whose peer is in a package outside the workspace, because of its dependencies. It runs after the
/// benchmark.
const PEER_PACKAGES: [(&str, &str); 1] =
    [("allowances", "raft/enforcer/benches/beside/limitador/Cargo.toml")];

#[derive(Args)]
pub struct BenchArgs {
    /// Name of the benchmark; without it, all benchmarks are listed.
    name: Option<String>,
    /// The cargo profile. `dev` builds quickly, to check that a benchmark works.
    #[arg(long, default_value = PROFILE)]
    profile: String,
    /// Only builds the binary `only1mcp` with symbols, in `target/PROFILE`.
    #[arg(long, conflicts_with = "name")]
    build: bool,
    /// Passed on to the benchmark unchanged.
    #[arg(trailing_var_arg = true, allow_hyphen_values = true)]
    args: Vec<String>,
}

/// Whether the target has several benchmarks, one in each directory beside its source. Its first argument selects one.
fn is_shared(target: &Target) -> bool {
    target.source.ends_with("benches/main.rs")
}

/// Returns the target of each benchmark, by the benchmark's name.
fn benchmarks() -> Result<BTreeMap<String, Target>> {
    let mut all = BTreeMap::new();
    for target in workspace::targets()?.into_iter().filter(|target| target.kind == "bench") {
        if !is_shared(&target) {
            all.insert(target.name.clone(), target);
            continue;
        }
        for entry in std::fs::read_dir(target.source.with_file_name(""))? {
            let entry = entry?;
            if entry.file_type()?.is_dir() && entry.file_name() != "common" {
                all.insert(entry.file_name().to_string_lossy().into_owned(), target.clone());
            }
        }
    }
    Ok(all)
}

/// Runs one benchmark, or lists all. Returns the benchmark's exit code.
pub fn bench(args: &BenchArgs) -> Result<ExitCode> {
    let build_product =
        || Cmd::new(workspace::cargo()).args(PRODUCT_BUILD).args(["--profile", &args.profile]).must();
    if args.build {
        return build_product().map(|()| ExitCode::SUCCESS);
    }
    let all = benchmarks()?;
    let names: Vec<&str> = all.keys().map(String::as_str).collect();
    let Some(name) = &args.name else {
        say(&format!("benchmarks: {}", if names.is_empty() { "none".to_owned() } else { names.join(", ") }));
        return Ok(ExitCode::SUCCESS);
    };
    let Some(target) = all.get(name) else {
        bail!("there is no benchmark `{name}`; there are: {}", names.join(", "));
    };
    if let Some(peer) = peers::ensure_for_bench(name)? {
        say(&format!("compared with {} {} ({})", peer.name, peer.version, peer.origin));
    }
    if is_shared(target) {
        build_product()?;
    }
    let mut command = Cmd::new(workspace::cargo())
        .args(["bench", "--package", &target.package, "--bench", &target.name, "--profile", &args.profile])
        .env("ONLY1MCP_PEERS", peers::directory()?);
    if let Some((_, feature)) = FEATURES.iter().find(|(bench, _)| name == bench) {
        command = command.args(["--features", *feature]);
    }
    let status = command.args(["--"]).args(is_shared(target).then_some(name)).args(&args.args).status()?;
    if let Some((_, manifest)) = PEER_PACKAGES.iter().find(|(bench, _)| status.success() && name == bench) {
        let peer =
            ["run", "--quiet", "--release", "--target-dir", "target/peers", "--manifest-path", manifest];
        return Ok(run::code_of(Cmd::new(workspace::cargo()).args(peer).status()?));
    }
    Ok(run::code_of(status))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn benchmarks_in_one_binary_are_found_by_their_own_names() {
        let all = benchmarks().unwrap();
        assert!(all["gateway"].name == "node" && is_shared(&all["gateway"]));
        assert!(all["decide"].name == "decide" && !is_shared(&all["decide"]));
        assert!(!all.contains_key("common") && !all.contains_key("node"));
    }
}
