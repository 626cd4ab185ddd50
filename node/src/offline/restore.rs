//! `only1mcp restore`: creates a single-node cluster from a backup.

use std::path::{Path, PathBuf};

use anyhow::{Context as _, bail, ensure};
use clap::Args;
use only1mcp_backup::KeyTable;
use only1mcp_keys::{RecoveryKey, generation_check};
use only1mcp_storage::{DataDirectory, Key32};
use serde_json::json;
use tokio::time::Instant;

use super::choose::{ChoiceArgs, warn_of_omitted_recordings};
use super::install::Backup;
use super::output::Output;
use super::source::SourceArgs;
use super::{drill, revived, stores, tenant_keys};
use crate::config::NodeConfig;
use crate::keys::table_context;
use crate::print;
use crate::serve::{Identity, check_certificate, check_first_entry};

/// The mark of a directory that is being restored.
const COMMAND: &str = "only1mcp restore";

/// Create a new cluster from a backup, on a host without a node.
///
/// The node becomes the only member; others join by token as usual. Tenants, principals, keys, roles, budgets and the
/// audit trail come from the backup. The cluster gets a new id and the next epoch. Earlier MCP sessions and join
/// tokens are invalid. Budget allowances of the old members count as spent, because their use is unknown, but no
/// statement bills them. The audit trail records all of this after the backup's last event.
///
/// Changes made in the old cluster after the backup are lost, revocations too, so it lists the credentials that are
/// valid again. Make sure that none of the old nodes is running.
///
/// The configured data directory must be empty, apart from `lost+found`. An interrupted restore starts over.
#[derive(Args, Debug)]
#[command(
    after_help = "Example:\n  only1mcp restore --from /backups/only1mcp --config node.yaml && only1mcp serve --config node.yaml"
)]
pub struct RestoreArgs {
    #[command(flatten)]
    source: SourceArgs,
    #[command(flatten)]
    choice: ChoiceArgs,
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
    /// Rehearse: restore into a temporary directory, verify the result, and delete it. No sink or upstream is contacted,
    /// and the data directory, the archive and the key service are not changed. The cluster may keep running.
    #[arg(long)]
    drill: bool,
    /// Where a drill keeps its copy, which is as large as a data directory. Default: the temporary directory.
    #[arg(long, value_name = "DIR", requires = "drill")]
    scratch: Option<PathBuf>,
    /// Output format.
    #[arg(short, long, value_enum, default_value_t)]
    output: Output,
}

pub async fn restore(args: &RestoreArgs) -> anyhow::Result<()> {
    let began = Instant::now();
    let config = NodeConfig::activate(&args.config)?;
    // The certificate may not exist yet.
    if config.peer.tls.cert.exists() {
        check_certificate(&config)?;
    }
    check_first_entry(&config, "root")?;
    let target = args.source.open(&config).await?;
    let manifest = args.choice.choose(&target, &config)?;
    ensure!(
        !manifest.without_archived || config.archive.is_some(),
        "backup {} does not contain the archived segments: add the original cluster's `archive` section to {} \
         (ARCHIVE_NOT_CONFIGURED)",
        manifest.name(),
        args.config.display()
    );
    warn_of_omitted_recordings(&target, &manifest);
    let backup = Backup::read(target, manifest, table(args)?)?;
    let damaged = backup.damaged_keys()?;
    if damaged > 0 {
        let problem =
            format!("{damaged} personal keys in the key table cannot be unwrapped (KEY_TABLE_DAMAGED)");
        // In a real restore, the other keys are worth having.
        ensure!(!args.drill, problem);
        print::progress(format!("warning: {problem}"));
    }
    if args.drill {
        let scratch = args.scratch.clone().unwrap_or_else(std::env::temp_dir);
        return Box::pin(drill::run(&config, &backup, &scratch, began, args.output)).await;
    }
    Box::pin(create_node(&config, &backup, args.output)).await
}

async fn create_node(config: &NodeConfig, backup: &Backup, output: Output) -> anyhow::Result<()> {
    let manifest = &backup.manifest;
    let directory = empty_directory(&config.data_dir)?;
    stores::begin(&directory, COMMAND)?;
    let keys = stores::keys(config, &directory).await?;
    if let Some((table, key)) = &backup.table {
        stores::keep_generation(config, &directory, table.generation, key).await?;
    }
    let stores = stores::open(&directory, keys.as_ref())?;
    // The journal is created empty here, because a missing journal would count as lost.
    drop(only1mcp_storage::stores::journal(directory.journal(), keys.as_ref())?);
    let (node, state) = backup.install(config, stores).await?;
    let Some(cluster) = &state.cluster else { bail!("the cluster is gone") };
    let settings = &cluster.settings.value;
    let timing = only1mcp_consensus::Timing::of_settings(settings);
    let mut identity = Identity::new(node, settings.cluster_name.clone(), timing, Vec::new());
    identity.belong_to(&config.name, &directory)?;
    identity.raise_format(settings.feature_level);
    identity.write(&directory)?;
    stores::end(&directory)?;
    Box::pin(tenant_keys::warn_of_locked(config, &state)).await;
    let credentials = revived::credentials(&state);
    print::progress(revived::warning(&credentials, manifest.created_at_ms));
    match output {
        Output::Json => println!(
            "{:#}",
            json!({
                "backup": manifest.name(), "cluster_id": cluster.id.to_string(), "epoch": cluster.epoch,
                "node": node.0, "log_index": state.last_applied, "audit_index": state.chain.index.0,
                "audit_hash": state.chain.hash.to_string(), "credentials": credentials,
            })
        ),
        Output::Table => println!(
            "restored backup {} as cluster {}, epoch {}, of node {}; {} events, valid from the first: the last hash is \
             {}.\nStart it with `only1mcp serve`; other nodes join by `only1mcp ctl cluster join-token`, \
             or with a list of peers once their former ids are in `cluster.readmit`.\nOpenID Connect and OAuth providers \
             are not asked about a person until their next login: offboard whoever leaves, and have people with keys log \
             in within eight days.",
            manifest.name(),
            cluster.id,
            cluster.epoch,
            node,
            state.chain.index,
            state.chain.hash,
        ),
    }
    Ok(())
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

/// Opens the data directory, after removing what an interrupted restore left in it.
/// Errors: it contains anything else.
fn empty_directory(path: &Path) -> anyhow::Result<DataDirectory> {
    if is_empty(path)? {
        return Ok(DataDirectory::open(path)?);
    }
    let refused = || format!("{} is not empty: a restore needs an empty data directory", path.display());
    let found = DataDirectory::existing(path).with_context(refused)?;
    // A node that was started on the new volume, and only waited for its peers, has stored nothing of a cluster.
    let parts = [found.log(), found.state(), found.journal(), found.segments()];
    let is_unused = found.identity()?.is_none() && parts.iter().all(|part| is_empty(part).unwrap_or(false));
    if !is_unused {
        ensure!(stores::unfinished(&found)?.as_deref() == Some(COMMAND), refused());
        print::progress("restarting an interrupted restore");
    }
    for part in parts {
        if part.exists() {
            std::fs::remove_dir_all(part)?;
        }
    }
    drop(found);
    Ok(DataDirectory::open(path)?)
}

/// The root of a new ext4 volume is empty but for `lost+found`.
fn is_empty(path: &Path) -> std::io::Result<bool> {
    Ok(!path.exists()
        || path.read_dir()?.all(|entry| entry.is_ok_and(|entry| entry.file_name() == "lost+found")))
}
