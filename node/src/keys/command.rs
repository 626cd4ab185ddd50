//! `only1mcp keys`: key files, recovery keys, and the key ring of a node on this host.

use std::collections::BTreeMap;
use std::fs::OpenOptions;
use std::io::Write as _;
use std::os::unix::fs::OpenOptionsExt as _;
use std::path::{Path, PathBuf};
use std::process::ExitCode;

use anyhow::Context as _;
use clap::{Args, Subcommand};
use only1mcp_keys::{KeyFile, KeyRing, RecoveryKey};
use only1mcp_storage::{DataDirectory, StorageError};

use super::create::Destination;
use super::{Source, locked, source};
use crate::config::NodeConfig;
use crate::host::HostClock;
use crate::print;
use crate::serve::ReencryptionStatus;
use crate::serve::control::{self, ControlAnswer, ControlRequest, DataKeyInfo};

/// Create and manage the keys that encrypt data directories.
#[derive(Debug, Args)]
pub struct KeysArgs {
    #[command(subcommand)]
    command: KeysCommand,
}

const REMOVE_HELP: &str = "The command fails with KEY_IN_USE while the key is the newest in the file, or still wraps a key of
a listed node or backup location. Others are not checked, and can no longer be decrypted once the
key is removed: list every node and backup location that used the file.

Example:
  only1mcp keys add --file /etc/only1mcp/node-1.keys
  only1mcp keys rewrap --config node.yaml
  only1mcp keys remove --file /etc/only1mcp/node-1.keys --key 51c0a9… --config node.yaml --backups /mnt/backups";

#[derive(Debug, Subcommand)]
enum KeysCommand {
    /// Create a key file, for `keys: { file: … }`, or a key in Vault or on a PKCS#11 token. Keep a copy of a key file
    /// separate from the data, which cannot be decrypted without it.
    Init {
        #[command(flatten)]
        destination: Destination,
        /// Do nothing if the file or key exists, so that the command can run before every start.
        #[arg(long)]
        if_missing: bool,
    },
    /// Add a key to a key file, or a version to a key in Vault or on a PKCS#11 token. It wraps from the next `keys
    /// rewrap` on; older keys still unwrap.
    Add(Destination),
    /// Permanently remove an unused key from a key file.
    #[command(after_help = REMOVE_HELP)]
    Remove {
        /// The key file.
        #[arg(long, value_name = "FILE")]
        file: PathBuf,
        /// The id of the key, from `keys show`.
        #[arg(long, value_name = "ID")]
        key: String,
        /// The configuration of each node whose keys the file wraps.
        #[arg(long, value_name = "FILE", required = true)]
        config: Vec<PathBuf>,
        /// Each backup location that the file protects.
        #[arg(long, value_name = "PLACE")]
        backups: Vec<String>,
    },
    /// List a node's data keys (without key material) and the keys that wrap them. For a running node, also show
    /// re-encryption progress and where each key was last found in use.
    Show(NodeArgs),
    /// Rewrap a node's keys under the newest key of its key file or key service. A running node keeps serving; to
    /// change to another, stop the node, and name the former configuration in `keys.previous`.
    Rewrap {
        #[command(flatten)]
        node: NodeArgs,
        /// The key file that currently wraps the keys, when changing to another file or a key service.
        #[arg(long, value_name = "FILE")]
        from_file: Option<PathBuf>,
    },
    /// Rotate the data key of the running node on this host. New data is encrypted under the new key.
    Rotate {
        #[command(flatten)]
        node: NodeArgs,
        /// Rotate the key of the cluster's archive instead. Earlier segments keep their keys.
        #[arg(long)]
        archive: bool,
    },
    /// Create a recovery key: a private key to keep offline, and a public key for `keys: { recovery: … }`.
    RecoveryInit {
        /// The file to create for the private key.
        #[arg(long, value_name = "FILE")]
        private: PathBuf,
        /// The file to create for the public key.
        #[arg(long, value_name = "FILE")]
        public: PathBuf,
    },
    /// Unwrap a stopped node's data keys with the recovery key, and rewrap them under its configured keys. Use
    /// this if the previous key file or key service is lost.
    ///
    /// The recovery key cannot unwrap generation keys, so erased personal data stays erased. Once running, the node
    /// gets the current generation key from another member. If no member has it, run `keys restore-generation`
    /// before you start the node.
    Recover {
        #[command(flatten)]
        node: NodeArgs,
        /// The private part of the recovery key.
        #[arg(long, value_name = "FILE")]
        private: PathBuf,
    },
    /// Make personal data readable again on a stopped node whose key file is an older copy, from the key table.
    ///
    /// Needed on one node, and only if `doctor` reports GenerationLocked for all of them, or all needed `keys recover`.
    /// The others then get the key from this one. The table must be of the current generation; it may be older than the data.
    RestoreGeneration(locked::RestoreArgs),
    /// Permanently give up the personal data that a stopped node's key file does not open.
    ///
    /// The last resort if `doctor` reports GenerationLocked for all nodes, and there is no key table. Run it on every
    /// node, start them, and run `ctl erasure renew`.
    DiscardGenerations(locked::DiscardArgs),
}

#[derive(Debug, Args)]
pub(super) struct NodeArgs {
    /// The configuration of the node on this host.
    #[arg(long, value_name = "FILE", env = crate::ctl::variable("ONLY1MCP_CONFIG"))]
    config: PathBuf,
}

pub async fn run(args: KeysArgs) -> anyhow::Result<ExitCode> {
    match args.command {
        KeysCommand::Init { destination, if_missing } => destination.init(if_missing).await?,
        KeysCommand::Add(destination) => destination.add().await?,
        KeysCommand::Remove { file, key, config, backups } => remove(&file, &key, config, &backups).await?,
        KeysCommand::Show(node) => show(&node).await?,
        KeysCommand::Rewrap { node, from_file } => Box::pin(rewrap(&node, from_file.as_deref())).await?,
        KeysCommand::Rotate { node, archive } => rotate(&node, archive).await?,
        KeysCommand::RecoveryInit { private, public } => recovery_init(&private, &public)?,
        KeysCommand::Recover { node, private } => recover(&node, &private).await?,
        KeysCommand::RestoreGeneration(args) => locked::restore(&args).await?,
        KeysCommand::DiscardGenerations(args) => locked::discard(&args).await?,
    }
    Ok(ExitCode::SUCCESS)
}

pub(super) fn directory_of(node: &NodeArgs) -> anyhow::Result<(NodeConfig, DataDirectory, KeyRing)> {
    let config = NodeConfig::activate(&node.config)?;
    let directory = match DataDirectory::existing(&config.data_dir) {
        Err(StorageError::Locked { path }) => anyhow::bail!("a node is running on {path}: stop it first"),
        other => other?,
    };
    let ring = KeyRing::read(&directory)?
        .with_context(|| format!("{} has no key ring: it is not encrypted", config.data_dir.display()))?;
    Ok((config, directory, ring))
}

pub(super) async fn configured(config: &NodeConfig) -> anyhow::Result<Source> {
    source(&config.keys).await?.context("the configuration says that nothing is encrypted")
}

struct KeyReport {
    keys: Vec<DataKeyInfo>,
    wraps: BTreeMap<String, Vec<String>>,
    resealing: Option<ReencryptionStatus>,
    archive_key: Option<(u32, u64)>,
}

/// Reads the data keys, what each key-encryption key wraps, and the progress of re-encryption: from the node if it
/// runs, otherwise from its key ring.
async fn read_keys(node: &NodeArgs) -> anyhow::Result<KeyReport> {
    let config = NodeConfig::activate(&node.config)?;
    if !is_running(&config) {
        let (_, _, ring) = directory_of(node)?;
        let key = |(id, wrapped_by, made_ms)| DataKeyInfo {
            id,
            seals: id == ring.current(),
            wrapped_by,
            made_ms,
            named_by: Vec::new(),
        };
        let keys = ring.data_keys().into_iter().map(key).collect();
        return Ok(KeyReport { keys, wraps: ring.uses(), resealing: None, archive_key: None });
    }
    match control::request(&config.control_socket(), &ControlRequest::ShowKeys).await? {
        ControlAnswer::Keys { keys, wraps, resealing, archive_key } => {
            Ok(KeyReport { keys, wraps, resealing: Some(resealing), archive_key })
        }
        ControlAnswer::Failed { code, message } => anyhow::bail!("{message} ({code})"),
        other => anyhow::bail!("unexpected answer {other:?}"),
    }
}

fn is_running(config: &NodeConfig) -> bool {
    matches!(DataDirectory::existing(&config.data_dir), Err(StorageError::Locked { .. }))
}

async fn show(node: &NodeArgs) -> anyhow::Result<()> {
    let KeyReport { keys, wraps, resealing, archive_key } = read_keys(node).await?;
    for DataKeyInfo { id, seals, wrapped_by, made_ms, named_by } in keys {
        let state = if seals { "seals" } else { "opens" };
        let named = if named_by.is_empty() || seals {
            String::new()
        } else {
            format!(", named by {}", named_by.join(", "))
        };
        println!("data key {id}: {state}, wrapped by {wrapped_by}, made at {made_ms} ms{named}");
    }
    for (key, uses) in wraps {
        println!("key-encryption key {key}: wraps {}", uses.join(", "));
    }
    if let Some((number, made_ms)) = archive_key {
        println!("archive key {number}: made at {made_ms} ms");
    }
    if let Some(ReencryptionStatus { under_way, rows, segments, bytes, rounds, dropped }) = resealing {
        let state = if under_way { "in progress" } else { "idle" };
        println!(
            "re-encryption: {state}; since startup {rounds} rounds, {rows} rows and {segments} segments checked, {bytes} bytes re-encrypted, {dropped} data keys dropped"
        );
    }
    Ok(())
}

async fn remove(file: &Path, key: &str, configs: Vec<PathBuf>, backups: &[String]) -> anyhow::Result<()> {
    let key_file = KeyFile::open(file)?;
    anyhow::ensure!(
        key_file.ids().iter().any(|id| id == key),
        "{} holds no key {key} (NOT_FOUND)",
        file.display()
    );
    let in_use = |by: String| anyhow::anyhow!("key {key} stays: {by} (KEY_IN_USE)");
    if key_file.current() == key {
        return Err(in_use("it is the current key; add another first".to_owned()));
    }
    if let Some(source) = key_file.oldest_ancestor_of(key) {
        return Err(in_use(format!(
            "the file could still derive it from key {source}; remove that one first"
        )));
    }
    // A restored copy of the file lacks renewed keys, and derives them from this one.
    let uses_in = |wraps: BTreeMap<String, Vec<String>>| {
        wraps.into_iter().find(|(id, _)| key_file.source_of(id).as_deref() == Some(key)).map(|(_, uses)| uses)
    };
    for config in configs {
        let known = NodeConfig::activate(&config)?;
        // The cluster's state knows which tenants' keys the file wraps. No key ring does.
        let of_tenants = known.keys.tenants.as_deref().is_some_and(|tenants| same_file(tenants, file));
        anyhow::ensure!(
            !of_tenants || is_running(&known),
            "the node of {} must be running: only it knows which tenants' keys the file wraps",
            config.display()
        );
        let node = NodeArgs { config };
        let KeyReport { wraps, .. } = read_keys(&node).await?;
        if let Some(uses) = uses_in(wraps) {
            return Err(in_use(format!("it wraps {} of {}", uses.join(", "), node.config.display())));
        }
    }
    for at in backups {
        if let Some(uses) = uses_in(only1mcp_backup::key_uses(at)?) {
            return Err(in_use(format!("it wraps {} of the backups in {at}", uses.join(", "))));
        }
    }
    KeyFile::remove_key(file, key)?;
    print::progress(format!("key {key} was removed from {}", file.display()));
    Ok(())
}

fn same_file(one: &Path, other: &Path) -> bool {
    let real = |path: &Path| path.canonicalize().unwrap_or_else(|_| path.to_path_buf());
    real(one) == real(other)
}

fn print_unused_keys(left: &[String]) {
    for key in left {
        print::progress(format!("key-encryption key {key} is no longer used by this node: delete it"));
    }
}

async fn rewrap(node: &NodeArgs, from_file: Option<&Path>) -> anyhow::Result<()> {
    let config = NodeConfig::activate(&node.config)?;
    if is_running(&config) {
        anyhow::ensure!(
            from_file.is_none(),
            "a running node uses its own key source, so --from-file needs a stopped node: stop it first"
        );
        // The node would rewrap under the provider that it started with, and report success.
        if config.keys.previous.is_some()
            && let Some(ring) = KeyRing::read(&DataDirectory::unlocked(&config.data_dir))?
        {
            let opened = ring.open(configured(&config).await?.provider.as_ref()).await;
            opened.context("the configured provider does not open the node's keys. If it has lost one, keep the node running and run \
                 `ctl backup keys`; to change providers, stop the node first")?;
        }
        return match control::request(&config.control_socket(), &ControlRequest::RewrapKeys).await? {
            ControlAnswer::KeysRewrapped => {
                print::progress("the data keys are wrapped under the newest key");
                Ok(())
            }
            ControlAnswer::Failed { code, message } => anyhow::bail!("{message} ({code})"),
            other => anyhow::bail!("unexpected answer {other:?}"),
        };
    }
    let (config, directory, mut ring) = directory_of(node)?;
    let to = configured(&config).await?;
    let left = match from_file {
        Some(file) => {
            let keys = ring.open(&KeyFile::open(file)?).await?;
            ring.rewrap(&directory, &keys, to.provider.as_ref(), to.recovery.as_deref(), HostClock.now_ms())
                .await?
        }
        None => Box::pin(ring.migrate(&directory, &to, &config.keys, HostClock.now_ms())).await?,
    };
    print_unused_keys(&left);
    print::progress("the data keys are wrapped under the newest key");
    Ok(())
}

async fn rotate(node: &NodeArgs, archive: bool) -> anyhow::Result<()> {
    let config = NodeConfig::activate(&node.config)?;
    let request = if archive { ControlRequest::RotateArchiveKey } else { ControlRequest::RotateKeys };
    match control::request(&config.control_socket(), &request).await? {
        ControlAnswer::ArchiveKeyRotated { number } => {
            print::progress(format!("archive key {number} is now active"));
            Ok(())
        }
        ControlAnswer::KeysRotated { data_key } => {
            print::progress(format!("data key {data_key} is now active"));
            Ok(())
        }
        ControlAnswer::Failed { code, message } => anyhow::bail!("{message} ({code})"),
        other => anyhow::bail!("unexpected answer {other:?}"),
    }
}

async fn recover(node: &NodeArgs, private: &Path) -> anyhow::Result<()> {
    let (config, directory, mut ring) = directory_of(node)?;
    let text = only1mcp_text::read(private)?;
    let keys = ring.recover(&RecoveryKey::parse(&text)?)?;
    let generations = ring.generations();
    let to = configured(&config).await?;
    let (provider, recovery) = (to.provider.as_ref(), to.recovery.as_deref());
    print_unused_keys(&ring.rewrap(&directory, &keys, provider, recovery, HostClock.now_ms()).await?);
    print::progress("the data keys were rewrapped; the node can be started");
    if ring.generations() != generations {
        print::progress(
            "personal data becomes readable once another member sends this node the current generation's key; \
             if no member has it, run `keys restore-generation` before you start the node",
        );
    }
    Ok(())
}

fn recovery_init(private: &Path, public: &Path) -> anyhow::Result<()> {
    let (secret, shown) = RecoveryKey::generate()?;
    for (path, text, mode) in [(private, secret.as_str(), 0o600), (public, shown.as_str(), 0o644)] {
        let file = OpenOptions::new().write(true).create_new(true).mode(mode).open(path);
        let mut file = file.with_context(|| format!("cannot make {}", path.display()))?;
        file.write_all(text.as_bytes()).and_then(|()| file.sync_all())?;
    }
    print::progress(format!(
        "take {} off this machine; nodes need only {}",
        private.display(),
        public.display()
    ));
    Ok(())
}
