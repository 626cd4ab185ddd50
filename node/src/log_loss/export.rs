//! `only1mcp cluster lost-events`: exports the audit events that only a stopped node has.

use std::fs::{File, OpenOptions};
use std::io::{BufWriter, Write as _};
use std::os::unix::fs::OpenOptionsExt as _;
use std::path::PathBuf;

use anyhow::{Context as _, bail};
use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use clap::Args;
use only1mcp_consensus::LostEvents;
use only1mcp_domain::audit;
use only1mcp_domain::ids::AuditIndex;
use only1mcp_storage::{DataDirectory, LogDamage};
use serde::Serialize;
use serde_json::json;

use super::changes::LostChange;
use crate::config::NodeConfig;
use crate::offline::output::Output;
use crate::offline::stores;
use crate::print;

const EVENTS_PER_PROGRESS_LINE: u64 = 100_000;

/// Export the audit events that the cluster lost, and list the revocations to repeat.
///
/// Run it on the host of a node that stopped with COMMITTED_ENTRIES_OVERWRITTEN, before you replace that node. It writes
/// one JSON line for each event that this node has and the cluster lacks. Personal data stays encrypted. It then lists
/// the lost revocations and other administrative changes. It contacts no other node, and repeats nothing itself.
#[derive(Args, Debug)]
#[command(after_help = "Example:\n  only1mcp cluster lost-events --config node.yaml --to lost.jsonl")]
pub struct LostEventsArgs {
    /// The configuration of the node.
    #[arg(long, value_name = "FILE", env = crate::ctl::variable("ONLY1MCP_CONFIG"))]
    config: PathBuf,
    /// The file for the events. It must not exist.
    #[arg(long, value_name = "FILE")]
    to: PathBuf,
    /// The first audit index to export. Default: where the node found its chain to differ from the cluster's.
    #[arg(long, value_name = "INDEX", value_parser = clap::value_parser!(u64).range(1..))]
    from_event: Option<u64>,
    /// Output format.
    #[arg(short, long, value_enum, default_value_t)]
    output: Output,
}

#[derive(Default, Serialize)]
struct Summary {
    first_event: u64,
    events: u64,
    revocations: Vec<LostChange>,
    other_changes: Vec<LostChange>,
}

pub async fn lost_events(args: &LostEventsArgs) -> anyhow::Result<()> {
    let config = NodeConfig::activate(&args.config)?;
    let directory = DataDirectory::existing(&config.data_dir).with_context(|| {
        format!("{}: a node is running on it, or it is not a data directory", config.data_dir.display())
    })?;
    let keys = stores::keys(&config, &directory).await?;
    let stores = stores::open(&directory, keys.as_ref())?;
    let first_event = match (args.from_event, stores.log.damage()) {
        (Some(first), _) | (None, Some(LogDamage::Overwritten { first_event: Some(first), .. })) => first,
        (None, _) => bail!(
            "this node knows of no lost events: start it while the cluster runs, so that it can compare their audit \
             chains, or pass --from-event (LOST_EVENTS_UNKNOWN)"
        ),
    };
    let reader = LostEvents::open(&stores, AuditIndex(first_event))?;
    let file = OpenOptions::new().write(true).create_new(true).mode(0o600).open(&args.to);
    let file = file.with_context(|| format!("cannot create {}", args.to.display()))?;
    let summary = export(reader, &file).with_context(|| format!("{} is incomplete", args.to.display()))?;
    let summary = Summary { first_event, ..summary };
    match args.output {
        Output::Json => println!("{}", serde_json::to_string_pretty(&summary)?),
        Output::Table => {
            println!("Wrote {} events, from index {first_event}, to {}.", summary.events, args.to.display());
            print_changes("Revocations to repeat", &summary.revocations);
            print_changes(
                "Other changes to review, which may also have withdrawn access",
                &summary.other_changes,
            );
        }
    }
    Ok(())
}

fn export(mut reader: LostEvents, file: &File) -> anyhow::Result<Summary> {
    let (mut summary, mut out) = (Summary::default(), BufWriter::new(file));
    while let Some((events, is_committed)) = reader.read()? {
        for chained in events {
            // Retention may have dropped the content.
            let event = audit::decode(&chained.bytes).ok();
            let mut line = match &event {
                Some(event) => crate::ctl::event_json(&chained, event, None),
                None => json!({ "index": chained.index.0, "hash": chained.hash.to_string() }),
            };
            if let Some(fields) = line.as_object_mut() {
                fields.insert("canonical".to_owned(), STANDARD.encode(&chained.bytes).into());
                fields.insert("known_committed".to_owned(), is_committed.into());
            }
            writeln!(out, "{line}")?;
            match event.and_then(|event| LostChange::of(chained.index.0, &event)) {
                Some(change) if change.is_revocation => summary.revocations.push(change),
                change => summary.other_changes.extend(change),
            }
            summary.events += 1;
            if summary.events.is_multiple_of(EVENTS_PER_PROGRESS_LINE) {
                print::progress(format!("exported {} events", summary.events));
            }
        }
    }
    out.flush()?;
    file.sync_all()?;
    Ok(summary)
}

fn print_changes(title: &str, changes: &[LostChange]) {
    println!("\n{title}: {}", changes.len());
    for LostChange { index, tenant, action, resource, command, .. } in changes {
        match command {
            Some(command) => println!("  event {index}: {command}"),
            None => println!("  event {index}: {action} {} in tenant {tenant}", resource.escape_debug()),
        }
    }
}
