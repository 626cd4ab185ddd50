//! The summary that `dev` prints once the cluster is ready, and its machine-readable files.

use std::collections::BTreeMap;
use std::io::ErrorKind;
use std::path::Path;

use anyhow::Context as _;
use only1mcp_storage::atomic_file::{AtomicFile, Temporary};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

use crate::dev::{Cluster, demo_model, sample};

/// `DIR/dev.json`, written last.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct DevFile {
    pub ca: String,
    pub root_key: String,
    pub nodes: Vec<DevNode>,
    pub tenants: Vec<DevTenant>,
    #[serde(default)]
    pub console: DevConsole,
}

#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub struct DevConsole {
    pub url: String,
    /// By `operator`, or `TENANT/ROLE`. They work while `dev` runs.
    pub login_links: BTreeMap<String, String>,
}

#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct DevNode {
    pub id: u64,
    pub pid: u32,
    pub mcp_url: String,
    pub http_url: String,
    pub admin_url: String,
    pub peer_addr: String,
}

#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct DevTenant {
    pub id: String,
    pub keys: DevKeys,
}

#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct DevKeys {
    pub admin: String,
    pub developer: String,
    pub viewer: String,
    pub auditor: String,
}

/// The keys of a cluster's people and services that were made so far: `DIR/dev-keys.json`. They are saved here because
/// a key is shown only once, and a start may be interrupted before `dev.json` is written.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub struct SavedKeys {
    /// Empty until the cluster is formed.
    pub root_key: String,
    pub tenants: Vec<DevTenant>,
    /// Whether the cluster was created with `--sample-data`.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub has_sample_data: bool,
}

impl SavedKeys {
    /// Reads the saved keys. Returns none if the files are gone; the operator's key and the others are then made again.
    pub(super) fn read(dir: &Path) -> anyhow::Result<Self> {
        if let Some(known) = read(&dir.join(KEYS))? {
            return Ok(known);
        }
        // Earlier versions kept the keys in `dev.json` only.
        let file: Option<DevFile> = read(&dir.join(READY))?;
        Ok(file
            .map(|file| Self { root_key: file.root_key, tenants: file.tenants, has_sample_data: false })
            .unwrap_or_default())
    }

    pub(super) fn write(&self, dir: &Path) -> anyhow::Result<()> {
        replace(&dir.join(KEYS), self)
    }
}

const KEYS: &str = "dev-keys.json";
const READY: &str = "dev.json";

/// `None` when there is no such file.
fn read<T: DeserializeOwned>(path: &Path) -> anyhow::Result<Option<T>> {
    match std::fs::read(path) {
        Ok(bytes) => {
            let content = serde_json::from_slice(&bytes);
            content.map(Some).with_context(|| format!("{} is not readable", path.display()))
        }
        Err(error) if error.kind() == ErrorKind::NotFound => Ok(None),
        Err(error) => Err(error).with_context(|| format!("cannot read {}", path.display())),
    }
}

/// Writes `dev.json`, which signals that the cluster is ready.
pub(super) fn write(dir: &Path, file: &DevFile) -> anyhow::Result<()> {
    replace(&dir.join(READY), file)
}

/// Removes `dev.json`, because the cluster is not ready.
pub(super) fn remove(dir: &Path) -> anyhow::Result<()> {
    match std::fs::remove_file(dir.join(READY)) {
        Err(error) if error.kind() != ErrorKind::NotFound => Err(error.into()),
        _ => Ok(()),
    }
}

/// Writes the file atomically, readable only by this user because it holds keys.
fn replace(path: &Path, content: &impl Serialize) -> anyhow::Result<()> {
    let text = serde_json::to_string_pretty(content)? + "\n";
    let temporary = Temporary::Fixed(path.with_extension("json.new"));
    Ok(AtomicFile::private(path).replace(temporary, text.as_bytes())?)
}

/// Returns this binary's directory, quoted for a shell, unless it is on `PATH`. After `cargo run` it is not.
fn directory_missing_from_path() -> Option<String> {
    let binary = std::env::current_exe().ok()?;
    let path = std::env::var_os("PATH").unwrap_or_default();
    let directory =
        binary.parent().filter(|own| !std::env::split_paths(&path).any(|listed| listed == *own))?;
    Some(shlex::try_quote(directory.to_str()?).ok()?.into_owned())
}

pub(super) fn print(cluster: &Cluster) {
    let noun = if cluster.nodes.len() == 1 { "node" } else { "nodes" };
    println!("A cluster of {} {noun} is ready after {} ms.\n", cluster.nodes.len(), cluster.ready_after_ms);
    for node in &cluster.nodes {
        println!(
            "  node {}: MCP {}   admin {}   pid {}",
            node.file.id, node.file.mcp_url, node.file.admin_url, node.file.pid
        );
    }
    let path = cluster.dir.join("dev.json");
    println!("\nKeys and addresses are in {}.", path.display());
    if let Some((tenant, node)) = cluster.saved_keys.tenants.first().zip(cluster.nodes.first()) {
        println!("Try, as a developer of {}:\n", tenant.id);
        println!("  curl -s {} -H 'Authorization: Bearer {}' \\", node.file.mcp_url, tenant.keys.developer);
        println!(
            "    -H 'Content-Type: application/json' -H 'Accept: application/json, text/event-stream' \\"
        );
        // The request that opens a session. All others need the session id from the header of its answer.
        println!(
            "    -i -d '{{\"jsonrpc\":\"2.0\",\"id\":1,\"method\":\"initialize\",\"params\":{{\"protocolVersion\":\"2025-11-25\","
        );
        println!("        \"capabilities\":{{}},\"clientInfo\":{{\"name\":\"curl\",\"version\":\"1\"}}}}}}'");
        println!("\nor connect an MCP client and log in as a person at the example company:\n");
        println!("  claude mcp add --transport http only1mcp {}/t/{}/mcp", node.file.http_url, tenant.id);
        println!("\nThe page for developers is at {}/t/{}/start", node.file.http_url, tenant.id);
        println!("\nAs the operator:\n");
        println!("  export ONLY1MCP_ENDPOINT={} ONLY1MCP_CA={}", node.file.admin_url, cluster.ca.display());
        println!("  export ONLY1MCP_KEY={}", cluster.saved_keys.root_key);
        if let Some(directory) = directory_missing_from_path() {
            println!("  export PATH={directory}:\"$PATH\"");
        }
        println!("  only1mcp ctl cluster status");
    }
    if cluster.has_demo_model {
        demo_model::print_summary(cluster);
    }
    if cluster.saved_keys.has_sample_data {
        sample::print_summary();
    }
    let DevConsole { url, login_links } = &cluster.login_links.console;
    println!("\nThe web console is at {url}. While this command runs, these links log you in:\n");
    let (operator, members): (Vec<_>, Vec<_>) = login_links.iter().partition(|(name, _)| !name.contains('/'));
    for (name, link) in operator.into_iter().chain(members) {
        println!("  {name:<16}{link}");
    }
    println!("\nPress Ctrl-C to stop the cluster.");
}
