//! `only1mcp cluster import-segments`: replaces a stopped node's lost segments and cost files from a backup.

use std::path::PathBuf;

use anyhow::{Context as _, bail, ensure};
use clap::Args;
use only1mcp_consensus::offline::StoredHistory;
use only1mcp_storage::stores as files;
use only1mcp_storage::{DataDirectory, FileKind, FileSegments, SegmentCopy, StorageError, StoredFile};
use serde_json::{Value, json};

use super::archive::ArchivedFiles;
use super::output::{Output, file_progress};
use super::source::SourceArgs;
use super::stores;
use crate::config::NodeConfig;
use crate::print;
use crate::serve::Identity;

/// Import missing or damaged audit segments and cost files from a backup.
///
/// Run it on the host of a stopped node, if no member has a good copy (AUDIT_SEGMENT_LACKING). It checks all of the
/// node's files, takes the bad ones from any backup in the location, verifies them, and encrypts them under the node's
/// keys. Other members fetch them once this node runs again. It is safe to repeat.
#[derive(Args, Debug)]
#[command(
    after_help = "Example:\n  only1mcp cluster import-segments --from /backups/only1mcp --keys backup-keys.yaml --config node.yaml"
)]
pub struct ImportArgs {
    #[command(flatten)]
    source: SourceArgs,
    /// The configuration of the node.
    #[arg(long, value_name = "FILE", env = crate::ctl::variable("ONLY1MCP_CONFIG"))]
    config: PathBuf,
    /// Also read every archived file, and upload those that are missing or damaged in the bucket.
    #[arg(long)]
    archive: bool,
    /// Output format.
    #[arg(short, long, value_enum, default_value_t)]
    output: Output,
}

pub async fn import_segments(args: &ImportArgs) -> anyhow::Result<()> {
    let config = NodeConfig::activate(&args.config)?;
    let directory = stopped_node(&config)?;
    let target = args.source.open(&config).await?;
    let keys = stores::keys(&config, &directory).await?;
    // The log stays closed. Opening it would cut a torn tail, which the node must find itself before it votes.
    let history = StoredHistory::load(&*files::rows(directory.state(), keys.as_ref())?)?;
    let segments = files::segments(FileSegments::open(directory.segments())?, keys.as_ref());
    segments.enable_compression();
    let archive = if args.archive { Some(ArchivedFiles::open(&config, &history.state).await?) } else { None };
    let mut wanted = history.files();
    wanted.retain(|file| args.archive || !file.archived);
    let (mut imported, mut missing) = (Vec::new(), Vec::new());
    for (done, file) in wanted.iter().enumerate() {
        file_progress("checked", done, wanted.len());
        let archive = archive.as_ref().filter(|_| file.archived);
        let is_intact = match archive {
            Some(archive) => archive.defect(file).await?.is_none(),
            None => file.check(&*segments, SegmentCopy::Whole).is_ok(),
        };
        if is_intact {
            continue;
        }
        match history.import(file, target.segments(), &*segments) {
            Ok(true) => {
                if let Some(archive) = archive {
                    archive.replace(file, &*segments).await?;
                    segments.remove(&file.address, SegmentCopy::Whole)?;
                }
                imported.push(report(file, "imported"));
            }
            Ok(false) => missing.push(report(file, "in no backup of this location")),
            Err(error) => missing.push(report(file, &error.to_string())),
        }
    }
    match args.output {
        Output::Json => {
            println!("{:#}", json!({"checked": wanted.len(), "imported": imported, "missing": missing}))
        }
        Output::Table => println!(
            "checked {} files and imported {}. Start the node with `only1mcp serve`.",
            wanted.len(),
            imported.len()
        ),
    }
    ensure!(
        missing.is_empty(),
        "{} files are still missing or damaged: try another location of backups (SEGMENT_NOT_IMPORTED)",
        missing.len()
    );
    Ok(())
}

fn stopped_node(config: &NodeConfig) -> anyhow::Result<DataDirectory> {
    let path = config.data_dir.display();
    let directory = match DataDirectory::existing(&config.data_dir) {
        Err(StorageError::Locked { .. }) => {
            bail!("a node is running on {path}: stop it first (DATA_DIRECTORY_IN_USE)")
        }
        opened => opened.with_context(|| format!("{path} is not a data directory"))?,
    };
    stores::refuse_unfinished(&directory)?;
    let mut identity = Identity::read(&directory)?.context("this node never joined a cluster")?;
    identity.belong_to(&config.name, &directory)?;
    Ok(directory)
}

/// Prints what became of a file, and returns the same for JSON output.
fn report(file: &StoredFile, result: &str) -> Value {
    let kind = match file.kind {
        FileKind::Events => "segment",
        FileKind::Costs => "costs",
    };
    print::progress(format!(
        "{kind} of events {} to {}, file {}: {result}",
        file.first, file.last, file.address
    ));
    json!({"kind": kind, "first": file.first.0, "last": file.last.0, "address": file.address.to_string(), "result": result})
}
