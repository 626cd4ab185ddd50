//! `only1mcp restore`: creates a single-node cluster from a backup.

use std::path::{Path, PathBuf};

use anyhow::{Context as _, bail, ensure};
use clap::{Args, ValueEnum};
use only1mcp_consensus::offline::{InstalledImage, plant};
use only1mcp_consensus::{Stores, inspect};
use only1mcp_domain::command::{Command, EpochCause, Restored, Secret32};
use only1mcp_domain::ids::Digest;
use only1mcp_domain::limits;
use only1mcp_keys::{RecoveryKey, generation_check};
use only1mcp_storage::{DataDirectory, Key32, PartWriter, SegmentCopy, StoredFile};
use serde_json::json;

use super::{single_node, stores};
use crate::config::NodeConfig;
use crate::ctl::backup::{
    CheckedBackup, KeyTable, Manifest, ManifestMac, Protection, Target, UNSEALED, check,
};
use crate::host::HostEntropy;
use crate::keys::table_context;
use crate::print;
use crate::serve::{Identity, check_certificate, check_first_entry, registration};

/// The mark of a directory that is being restored.
const COMMAND: &str = "only1mcp restore";

/// Create a new cluster from a backup, on a host without a node.
///
/// The node becomes the only member; others join by token as usual. Tenants, principals, keys, roles, budgets and the
/// audit trail come from the backup. The cluster gets a new id and the next epoch. Earlier MCP sessions and join
/// tokens are invalid. Budget allowances of the old members count as spent, because their use is unknown. The audit
/// trail records all of this after the backup's last event.
///
/// Changes made in the old cluster after the backup are lost. Make sure that none of its nodes is running.
///
/// The configured data directory must be empty. An interrupted restore starts over.
#[derive(Args, Debug)]
#[command(
    after_help = "Example:\n  only1mcp restore --from /backups/only1mcp --config node.yaml && only1mcp serve --config node.yaml"
)]
pub struct RestoreArgs {
    /// The location that `only1mcp ctl backup create` wrote to: a directory, or s3://BUCKET/PREFIX.
    #[arg(long, value_name = "PLACE")]
    from: String,
    /// A file with the `keys:` section that the backups are encrypted with. Default: the keys of the configuration.
    #[arg(long, value_name = "FILE", env = crate::ctl::variable("ONLY1MCP_BACKUP_KEYS"))]
    keys: Option<PathBuf>,
    /// The backups are not encrypted.
    #[arg(long, conflicts_with = "keys")]
    plaintext: bool,
    /// The backup's name, as shown by `only1mcp ctl backup list`. Default: the newest.
    #[arg(long, value_name = "BACKUP")]
    at: Option<String>,
    /// The configuration of the node.
    #[arg(long, value_name = "FILE", env = crate::ctl::variable("ONLY1MCP_CONFIG"))]
    config: PathBuf,
    /// The newest key table of the original cluster, from `only1mcp ctl backup keys`. Without it, names, addresses
    /// and user agents cannot be decrypted.
    #[arg(long, value_name = "FILE", requires = "recovery_private")]
    key_table: Option<PathBuf>,
    /// The private part of the recovery key that the key table is wrapped for.
    #[arg(long, value_name = "FILE", requires = "key_table")]
    recovery_private: Option<PathBuf>,
    #[arg(long, value_enum, default_value_t)]
    output: Output,
}

#[derive(ValueEnum, Clone, Copy, PartialEq, Eq, Debug, Default)]
pub(super) enum Output {
    #[default]
    Table,
    Json,
}

pub async fn restore(args: &RestoreArgs) -> anyhow::Result<()> {
    let config = NodeConfig::load(&args.config)?;
    // The certificate may not exist yet.
    if config.peer.tls.cert.exists() {
        check_certificate(&config)?;
    }
    check_first_entry(&config, "root")?;
    let protection = match &args.keys {
        Some(file) => Protection::load(file)?,
        None if args.plaintext => Protection::Plaintext,
        None => Protection::from(config.keys.clone()),
    };
    let target = Target::existing(&args.from, &protection).await?;
    let manifest = match &args.at {
        Some(name) => named(&target, name)?,
        None => target.newest()?,
    };
    print::progress(format!("reading backup {} …", manifest.name()));
    let checked = check(&target, &manifest).map_err(|faults| {
        let faults: Vec<String> = faults.iter().map(ToString::to_string).collect();
        anyhow::anyhow!("backup {} cannot be restored: {}", manifest.name(), faults.join("; "))
    })?;
    ensure!(
        !manifest.without_archived || config.archive.is_some(),
        "backup {} does not contain the archived segments: add the original cluster's `archive` section to {} \
         (ARCHIVE_NOT_CONFIGURED)",
        manifest.name(),
        args.config.display()
    );
    let table = table(args)?;
    let directory = empty_directory(&config.data_dir)?;
    stores::begin(&directory, COMMAND)?;
    let keys = stores::keys(&config, &directory).await?;
    let mut adoption = Vec::new();
    if let Some((table, key)) = &table {
        stores::keep_generation(&config, &directory, table.generation, key).await?;
        adoption.extend(table.adoption()?.into_iter().map(|part| Command::AdoptKeys(Box::new(part))));
    }
    let stores = stores::open(&directory, keys.as_ref())?;
    // The journal is created empty here, because a missing journal would count as lost.
    drop(only1mcp_storage::stores::journal(directory.journal(), keys.as_ref())?);
    segments(&target, &checked, &stores)?;
    let frames = target.frames(&manifest)?.map(|frame| frame.map_err(|error| format!("{error:#}")));
    let planted = plant(&stores, frames, &config.name, &config.peer_address())?;
    if let Some((table, _)) = &table {
        let (found, needed) = (table.generation, planted.state.erasure.generation);
        ensure!(
            found >= needed,
            "the key table has generation {found}, but the backup needs {needed} or later: use a newer table, an older \
             backup, or omit --key-table and lose the personal data (INVALID)"
        );
        adoption.extend(purges(table, &planted.state));
    }
    let (engine, files) = (stores.engine.clone(), stores.segments.clone());
    let state = begin(&config, stores, &planted, &manifest, adoption).await?;
    // INVARIANT: P3 (from the first event to the one that records the restore)
    if let Some(fault) = inspect(&*engine, &*files).faults.first() {
        bail!("the restored data is invalid: {fault}");
    }
    let Some(cluster) = &state.cluster else { bail!("the cluster is gone") };
    let settings = &cluster.settings.value;
    let timing = only1mcp_consensus::Timing::of_settings(settings);
    let mut identity = Identity::new(planted.node, settings.cluster_name.clone(), timing, Vec::new());
    identity.belong_to(&config.name, &directory)?;
    identity.write(&directory)?;
    stores::end(&directory)?;
    match args.output {
        Output::Json => println!(
            "{:#}",
            json!({
                "backup": manifest.name(), "cluster_id": cluster.id.to_string(), "epoch": cluster.epoch,
                "node": planted.node.0, "log_index": state.last_applied, "audit_index": state.chain.index.0,
                "audit_hash": state.chain.hash.to_string(),
            })
        ),
        Output::Table => println!(
            "restored backup {} as cluster {}, epoch {}, of node {}; {} events, valid from the first: the last hash is \
             {}.\nStart it with `only1mcp serve`; other nodes join by `only1mcp ctl cluster join-token`, \
             or with a list of peers once their former ids are in `cluster.readmit`.",
            manifest.name(),
            cluster.id,
            cluster.epoch,
            planted.node,
            state.chain.index,
            state.chain.hash,
        ),
    }
    Ok(())
}

/// Returns the backup of that name. Its time is not checked, because the operator chose it by name.
fn named(target: &Target, name: &str) -> anyhow::Result<Manifest> {
    let found = target.manifest(name)?;
    if found.seal == ManifestMac::Missing {
        print::progress(format!("the time of backup {name} is not authenticated ({UNSEALED})"));
    }
    Ok(found.manifest)
}

/// Reads the key table, and unwraps the key of its generation.
fn table(args: &RestoreArgs) -> anyhow::Result<Option<(KeyTable, Key32)>> {
    let (Some(table), Some(private)) = (&args.key_table, &args.recovery_private) else {
        print::progress(
            "no --key-table is given: names, addresses and user agents in the backup remain unreadable",
        );
        return Ok(None);
    };
    let table = KeyTable::read(table)?;
    let text = only1mcp_text::read(private)?;
    let context = table_context(table.generation);
    let key = RecoveryKey::parse(&text)?.unwrap(&table.wrapped_generation()?, &context)?;
    ensure!(generation_check(&key) == table.check()?, "the key table does not match its check value");
    Ok(Some((table, key)))
}

/// Returns the commands that repeat the purges since the backup. Warns of those that its feature level does not allow.
fn purges(table: &KeyTable, backup: &only1mcp_domain::State) -> Vec<Command> {
    let mut commands = Vec::new();
    for tenant in table.purged_since(backup) {
        if backup.feature_level() >= limits::FEATURE_LEVEL_SUCCESSION {
            print::progress(format!("tenant {tenant} was purged after the backup, and is purged again"));
            commands.push(Command::PurgeTenant { tenant });
        } else {
            print::progress(format!(
                "warning: tenant {tenant} was purged after the backup, whose feature level is too low to repeat \
                 that: close and purge it before you admit traffic (FEATURE_LEVEL_LOW)"
            ));
        }
    }
    commands
}

async fn begin(
    config: &NodeConfig,
    stores: Stores,
    planted: &InstalledImage,
    manifest: &Manifest,
    adoption: Vec<Command>,
) -> anyhow::Result<std::sync::Arc<only1mcp_domain::State>> {
    let cause = EpochCause::Restored(Box::new(Restored {
        cluster_id: Digest(HostEntropy.bytes()),
        session_key: Secret32(HostEntropy.bytes()),
        node: registration(config),
        backup: manifest.digest()?,
    }));
    // Without a signing key: the node makes one at its first start, and announces it to the cluster then.
    single_node::begin_epoch(config, stores, planted.node, &planted.state, cause, adoption, None).await
}

/// Opens the data directory, after removing what an interrupted restore left in it.
/// Errors: it contains anything else.
fn empty_directory(path: &Path) -> anyhow::Result<DataDirectory> {
    let is_empty = !path.exists() || std::fs::read_dir(path)?.next().is_none();
    if is_empty {
        return Ok(DataDirectory::open(path)?);
    }
    let refused = || format!("{} is not empty: a restore needs an empty data directory", path.display());
    let found = DataDirectory::existing(path).with_context(refused)?;
    ensure!(stores::unfinished(&found)?.as_deref() == Some(COMMAND), refused());
    print::progress("restarting an interrupted restore");
    for part in [found.log(), found.state(), found.journal(), found.segments()] {
        if part.exists() {
            std::fs::remove_dir_all(part)?;
        }
    }
    drop(found);
    Ok(DataDirectory::open(path)?)
}

/// Copies the segments and cost files of the backup, and reads each back.
fn segments(target: &Target, checked: &CheckedBackup, stores: &Stores) -> anyhow::Result<()> {
    let files = &*stores.segments;
    if checked.state.feature_level() >= only1mcp_domain::limits::FEATURE_LEVEL_GROWTH {
        files.enable_compression();
    }
    for (done, name) in checked.files.iter().enumerate() {
        copy_segment(target, name, stores).with_context(|| format!("segment {}", name.address))?;
        name.check(files, SegmentCopy::Part)?;
        files.finish(&name.address)?;
        if (done + 1).is_multiple_of(16) {
            print::progress(format!("{} of {} files", done + 1, checked.files.len()));
        }
    }
    Ok(())
}

fn copy_segment(target: &Target, name: &StoredFile, stores: &Stores) -> anyhow::Result<()> {
    let mut part = PartWriter::open(&*stores.segments, name.address)?;
    while part.position() < name.bytes {
        let length = limits::SEGMENT_CHUNK_BYTES_MAX;
        let chunk = target.segments().read(&name.address, SegmentCopy::Whole, part.position(), length)?;
        ensure!(!chunk.is_empty(), "it is truncated");
        part.push(&chunk)?;
    }
    Ok(part.flush()?)
}
