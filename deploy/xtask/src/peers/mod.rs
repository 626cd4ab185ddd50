//! Finds the real executables that tests use as peers, or installs them into `.peers/` without root rights.
//!
//! Tests start a peer by `$ONLY1MCP_PEERS/bin/NAME`. Its version is in `$ONLY1MCP_PEERS/peers.json`. If all peers are
//! installed already, nothing is done.

mod api_clients;
mod bench_peers;
mod conda;
mod cross;
mod debian;
mod envoy;
mod focus;
mod grpc;
mod identity;
mod key_services;
mod kit;
mod kubernetes;
mod lake;
mod linters;
mod llvm;
mod models;
mod monitoring;
mod node;
mod notice;
mod packaging;
mod planning;
mod presidio;
mod promtool;
mod publishing;
mod python;
mod receivers;
mod redis;
mod reference_servers;
mod squid;
mod transparency;
mod trestle;
mod uv;

use std::path::PathBuf;
use std::process::ExitCode;

use anyhow::{Context, Result, anyhow};

pub use self::cross::CrossCompiler;
pub use self::linters::{JavaScriptLinters, PythonLinters};
pub use self::notice::notice;
pub use self::python::has_python;
use self::transparency::Versions;
use crate::run::say;
use crate::workspace;

/// A peer that is ready to use: the name of its script in `.peers/bin`, its version, and its origin.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Peer {
    pub name: &'static str,
    pub version: String,
    pub origin: String,
}

/// The directory that holds the peers.
pub fn directory() -> Result<PathBuf> {
    Ok(workspace::root()?.join(".peers"))
}

/// Finds or installs every peer.
/// Errors: the first peer that cannot be installed, with what to do about it.
pub fn ensure() -> Result<Vec<Peer>> {
    let kit = kit::Kit::open(directory()?)?;
    let found = std::thread::scope(|scope| {
        let threads = [
            scope.spawn(|| node::ensure(&kit).context("peers on Node.js")),
            scope.spawn(|| Ok(vec![python::ensure(&kit).context("MCP peer in Python")?])),
            scope.spawn(|| Ok(vec![python::ensure_first(&kit).context("MCP peer in Python, 1.x")?])),
            scope.spawn(|| Ok(vec![python::ensure_moto(&kit).context("moto")?])),
            scope.spawn(|| python::ensure_identity(&kit).context("identity peers in Python")),
            scope.spawn(|| Ok(vec![receivers::ensure_python(&kit).context("peers of sinks in Python")?])),
            scope.spawn(|| Ok(vec![receivers::ensure_seaweed(&kit).context("SeaweedFS")?])),
            scope.spawn(|| packaging::ensure(&kit).context("peers of packages")),
            scope.spawn(|| kubernetes::ensure(&kit).context("peers of the chart")),
            scope.spawn(|| planning::ensure(&kit).context("peers of plans")),
            scope.spawn(|| Ok(vec![envoy::ensure(&kit).context("Envoy")?])),
            // One thread for all of Debian's, because apt locks its lists.
            scope.spawn(|| {
                let mut found = identity::ensure(&kit)?;
                found.push(promtool::ensure(&kit).context("promtool")?);
                found.push(receivers::ensure_rsyslog(&kit).context("rsyslog")?);
                found.push(receivers::ensure_postgres(&kit).context("PostgreSQL")?);
                found.extend(packaging::ensure_debian(&kit).context("peers of packages")?);
                found.extend(planning::ensure_debian(&kit).context("peers of plans")?);
                found.push(monitoring::ensure(&kit).context("Prometheus")?);
                Ok(found)
            }),
        ];
        let ended = threads.map(|thread| thread.join().map_err(|_| anyhow!("an installation panicked"))?);
        ended.into_iter().collect::<Result<Vec<_>>>()
    })?;
    let mut found = found.concat();
    found.push(receivers::ensure_rotel(&kit).context("rotel")?);
    kit.record(notice::RECORD, &found)?;
    Ok(found)
}

/// Finds or installs the peers that only extended tests use.
pub fn ensure_extended() -> Result<Vec<Peer>> {
    let kit = kit::Kit::open(directory()?)?;
    let mut found = vec![
        focus::ensure(&kit).context("the FOCUS validator")?,
        lake::ensure(&kit).context("DuckDB and ClickHouse")?,
        grpc::ensure_python(&kit).context("gRPC and OpenAPI tools in Python")?,
        grpc::ensure_grpcurl(&kit).context("grpcurl")?,
        presidio::ensure(&kit).context("Presidio")?,
        reference_servers::ensure(&kit).context("the git and SQLite servers")?,
        uv::ensure(&kit).context("uv")?,
        key_services::ensure_vault(&kit).context("Vault")?,
        key_services::ensure_softhsm(&kit).context("SoftHSM")?,
        squid::ensure(&kit).context("Squid")?,
        trestle::ensure(&kit).context("compliance-trestle")?,
        models::ensure_sdks_and_model(&kit).context("the model SDKs and SmolLM2")?,
        models::ensure_server(&kit).context("llama.cpp")?,
        bench_peers::ensure_litellm(&kit).context("LiteLLM")?,
    ];
    found.extend(api_clients::ensure(&kit).context("generated clients of the admin API")?);
    found.extend(cross::ensure(&kit).context("the cross compiler and emulators")?);
    found.extend(publishing::ensure(&kit).context("peers of publishing")?);
    found.extend(transparency::ensure(&kit, &kit, Versions::Pinned).context("real clients and servers")?);
    let (_, origin) = redis::ensure(&kit).context("Redis")?;
    found.push(Peer { name: redis::NAME, version: kit.version(redis::NAME, "--version")?, origin });
    kit.record(notice::EXTENDED_RECORD, &found)?;
    Ok(found)
}

/// Installs the newest versions of the differential test's clients and servers. Returns their directory, which replaces
/// that of an earlier run.
pub fn install_newest_clients() -> Result<(PathBuf, Vec<Peer>)> {
    let (kit, newest) = (kit::Kit::open(directory()?)?, directory()?.join("newest"));
    if newest.exists() {
        std::fs::remove_dir_all(&newest).with_context(|| format!("cannot remove {}", newest.display()))?;
    }
    redis::ensure(&kit).context("Redis")?;
    let found = transparency::ensure(&kit, &kit::Kit::open(newest.clone())?, Versions::Newest)?;
    Ok((newest, found))
}

/// Finds or installs the executable that the named benchmark compares with, if there is one.
pub fn ensure_for_bench(bench: &str) -> Result<Option<Peer>> {
    bench_peers::ensure(&kit::Kit::open(directory()?)?, bench)
}

/// Finds or installs the `llvm-profdata` that matches the compiler, and returns its path.
pub fn ensure_profdata() -> Result<PathBuf> {
    llvm::ensure_profdata(&kit::Kit::open(directory()?)?)
}

/// `cargo xtask peers`.
pub fn show(with_extended: bool) -> Result<ExitCode> {
    let mut found = ensure()?;
    if with_extended {
        found.extend(ensure_extended()?);
    }
    for peer in found {
        say(&format!("{:<22} {:<12} {}", peer.name, peer.version, peer.origin));
    }
    Ok(ExitCode::SUCCESS)
}

/// Lists all peers with their versions in one line.
pub fn summary(found: &[Peer]) -> String {
    found.iter().map(|peer| format!("{} {}", peer.name, peer.version)).collect::<Vec<_>>().join(", ")
}
