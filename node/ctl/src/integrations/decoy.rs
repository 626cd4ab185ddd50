//! `ctl decoy`.

use anyhow::Context as _;
use clap::Subcommand;
use only1mcp_domain::secret;
use only1mcp_proto::admin as pb;
use only1mcp_proto::model::plain_record::Kind;
use only1mcp_proto::model::{Decoy, PlainRecord};
use only1mcp_tls::host::HostEntropy;
use serde_json::json;

use super::alert::{alerts, plain_kind};
use crate::client::session::Session;
use crate::client::write::WriteArgs;

const EXAMPLE: &str =
    "A decoy tool is a record, which `ctl apply -f FILE` creates. An alert reports each use of a decoy:
  decoys:
    - {id: salaries, tool: hr__export_salaries, description: Exports all salaries as CSV.}
  alerts:
    - {id: decoys, watch: decoy, sinks: [on-call]}

`ctl decoy delete ID` removes a decoy.";

#[derive(Subcommand, Debug)]
#[command(after_help = EXAMPLE)]
pub(crate) enum Command {
    /// Lists decoy tools and keys.
    List {
        #[arg(long, default_value = "")]
        tenant: String,
    },
    /// Creates a key that looks real and gives no access. Put it where an intruder would look. It is shown only once.
    CreateKey {
        /// The id of the decoy.
        id: String,
        /// Where you will put the key. The alert repeats it.
        #[arg(long, default_value = "")]
        description: String,
        #[arg(long, default_value = "")]
        tenant: String,
        #[command(flatten)]
        write: WriteArgs,
    },
}

pub(crate) async fn run(session: &Session, command: Command) -> anyhow::Result<()> {
    match command {
        Command::List { tenant } => list(session, &tenant).await,
        Command::CreateKey { id, description, tenant, write } => {
            create_key(session, Decoy { tenant, id, description, ..Default::default() }, write).await
        }
    }
}

async fn list(session: &Session, tenant: &str) -> anyhow::Result<()> {
    let to_json = |known: pb::KnownRecord| {
        let Kind::Decoy(decoy) = plain_kind(known.record?)? else { return None };
        let kind = if decoy.tool.is_empty() { "key" } else { "tool" };
        Some(json!({"id": decoy.id, "type": kind, "tool": decoy.tool, "description": decoy.description}))
    };
    let rows: Vec<_> =
        crate::records::list(session, "decoy", tenant).await?.into_iter().filter_map(to_json).collect();
    if !rows.is_empty() {
        warn_if_unwatched(session, tenant).await;
    }
    session
        .printer
        .list(&[("ID", "id"), ("TYPE", "type"), ("TOOL", "tool"), ("DESCRIPTION", "description")], rows)
}

/// The key is generated here. The cluster gets only its digest.
async fn create_key(session: &Session, decoy: Decoy, write: WriteArgs) -> anyhow::Result<()> {
    let key = secret::format_key(&secret::key_id(HostEntropy.bytes()), &HostEntropy.bytes());
    let (id, tenant) = (decoy.id.clone(), decoy.tenant.clone());
    let decoy = Decoy { key_digest: only1mcp_domain::model::Decoy::digest_of(&key), ..decoy };
    let record =
        pb::Record { kind: Some(pb::record::Kind::Plain(PlainRecord { kind: Some(Kind::Decoy(decoy)) })) };
    let request = pb::ApplyRequest {
        options: write.options(),
        // Replacing a decoy would silence a key that is already in its place.
        records: vec![pb::WantedRecord { record: Some(record), only_if_missing: true, ..Default::default() }],
        ..Default::default()
    };
    let applied = session.send(request).await?;
    let result = applied.result.with_context(|| {
        format!("the decoy {id} already exists: choose another id, or run `ctl delete decoy {id}` first")
    })?;
    warn_if_unwatched(session, &tenant).await;
    let sentence = format!("decoy key {id} is created and shown only once\n{key}");
    session.report_write(&sentence, Some(result), json!({"id": id, "key": key}))
}

async fn warn_if_unwatched(session: &Session, tenant: &str) {
    let Ok(all) = alerts(session, tenant).await else { return };
    if !all.iter().any(|alert| alert.enabled && alert.watch == "decoy") {
        eprintln!("warning: this tenant has no enabled alert with `watch: decoy`; see `ctl decoy --help`");
    }
}
