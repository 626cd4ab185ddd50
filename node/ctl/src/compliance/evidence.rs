//! `ctl compliance evidence`.

use std::fs::File;
use std::io::{BufRead as _, BufReader};
use std::path::{Path, PathBuf};

use anyhow::Context as _;
use clap::{Args, Subcommand};
use only1mcp_domain::ids::Digest;
use only1mcp_domain::model::EvidenceDocument;
use only1mcp_proto::admin as pb;
use only1mcp_proto::model as m;
use serde_json::{Value, json};
use sha2::{Digest as _, Sha256};

use super::status::{fetch, is_failing};
use crate::client::session::Session;
use crate::client::write::ConditionalArgs;
use crate::conventions::verbs::create_only;
use crate::parse::{future_time, time_text};
use crate::record::{DeleteArgs, RecordArgs};

const KIND: &str = "evidence_document";

#[derive(Subcommand, Debug)]
pub(crate) enum Command {
    /// Creates a reference to a document. Never overwrites an existing one.
    #[command(mut_arg("if_revision", create_only))]
    Create(Box<SetArgs>),
    /// Attaches a document to controls by its reference and hash, or replaces one. The document is not uploaded.
    #[command(visible_alias = "add")]
    Set(Box<SetArgs>),
    /// Lists the documents, and whether each has expired.
    List {
        #[arg(long, default_value = "")]
        tenant: String,
    },
    /// Deletes a document. The audit trail keeps its reference and hash.
    Delete(DeleteArgs),
}

#[derive(Args, Debug)]
pub(crate) struct SetArgs {
    /// The id of the document.
    id: String,
    /// What the document is. By default, the id.
    #[arg(long)]
    title: Option<String>,
    /// A control that it supports, in the standard's own numbering, such as soc2:CC4.1. May be repeated.
    #[arg(long = "control", required = true, value_name = "STANDARD:ID")]
    controls: Vec<String>,
    /// Where an auditor finds the document: a URL, a path or a ticket.
    #[arg(long)]
    reference: String,
    /// A copy of the document, from which the hash is computed.
    #[arg(long, value_name = "FILE", required_unless_present = "sha256", conflicts_with = "sha256")]
    file: Option<PathBuf>,
    /// The SHA-256 of the document, in hexadecimal.
    #[arg(long, value_name = "HEX")]
    sha256: Option<String>,
    /// Who wrote or signed the document.
    #[arg(long, default_value = "")]
    issuer: String,
    /// When the document stops satisfying its controls: a date, or a duration such as 365d.
    #[arg(long, value_name = "TIME", value_parser = future_time)]
    expires: u64,
    #[arg(long, default_value = "")]
    tenant: String,
    #[command(flatten)]
    write: ConditionalArgs,
}

pub(super) async fn run(session: &Session, command: Command) -> anyhow::Result<()> {
    match command {
        Command::Create(args) | Command::Set(args) => Box::pin(set(session, *args)).await,
        Command::List { tenant } => Box::pin(list(session, &tenant)).await,
        Command::Delete(DeleteArgs { record: RecordArgs { id, tenant }, write }) => {
            let name = Some(pb::RecordName { kind: KIND.to_owned(), tenant, name: id.clone() });
            let request = pb::DeleteRecordRequest { options: write.options(), name };
            let result = session.send(request).await?.result;
            session.report_write(&format!("evidence {id} is removed"), result, json!({KIND: id}))
        }
    }
}

async fn set(session: &Session, args: SetArgs) -> anyhow::Result<()> {
    let SetArgs { id, title, controls, reference, file, sha256, issuer, expires, tenant, write } = args;
    let sha256 = match file {
        Some(path) => hash_file(&path).with_context(|| format!("cannot read {}", path.display()))?,
        None => sha256.unwrap_or_default().to_ascii_lowercase(),
    };
    for control in &controls {
        check_control(session, &tenant, control).await?;
    }
    let done = json!({KIND: id, "sha256": sha256});
    let title = title.unwrap_or_else(|| id.clone());
    let document = m::EvidenceDocument {
        tenant,
        id: id.clone(),
        title,
        controls,
        reference,
        sha256,
        issuer,
        expires_at_ms: expires,
    };
    match crate::records::put(session, m::plain_record::Kind::EvidenceDocument(document), write.options())
        .await?
    {
        None => session.printer.done(&format!("evidence {id} is unchanged"), &done),
        result => session.report_write(&format!("evidence {id} is attached"), result, done),
    }
}

/// A document for a misspelled control would support nothing, and nobody would notice.
async fn check_control(session: &Session, tenant: &str, control: &str) -> anyhow::Result<()> {
    let parts = control.split_once(':').filter(|(standard, _)| !standard.is_empty());
    let (standard, id) =
        parts.with_context(|| format!("--control {control} is not STANDARD:ID, such as soc2:CC4.1"))?;
    let known = fetch(session, tenant, standard).await?.controls;
    let names: Vec<String> = known.iter().map(|one| format!("{}:{}", one.framework, one.id)).collect();
    anyhow::ensure!(
        names.iter().any(|name| name == control),
        "{standard} has no control {id}. Declare it in a framework record, or use one of {}",
        names.join(", ")
    );
    Ok(())
}

fn hash_file(path: &Path) -> std::io::Result<String> {
    let (mut reader, mut hash) = (BufReader::new(File::open(path)?), Sha256::new());
    loop {
        let chunk = reader.fill_buf()?;
        if chunk.is_empty() {
            return Ok(Digest(hash.finalize().into()).to_string());
        }
        hash.update(chunk);
        let length = chunk.len();
        reader.consume(length);
    }
}

pub(super) fn to_json(document: &m::EvidenceDocument) -> Value {
    json!({
        "id": document.id,
        "title": document.title,
        "controls": document.controls,
        "reference": document.reference,
        "sha256": document.sha256,
        "issuer": document.issuer,
        "expires": time_text(document.expires_at_ms),
    })
}

async fn list(session: &Session, tenant: &str) -> anyhow::Result<()> {
    let status = fetch(session, tenant, "").await?;
    let row = |document: &m::EvidenceDocument| {
        let check = format!("{}{}", EvidenceDocument::CHECK_PREFIX, document.id);
        let has_expired = status.checks.iter().any(|one| one.id == check && is_failing(one));
        let mut row = to_json(document);
        if let Some(fields) = row.as_object_mut() {
            fields.insert("expired".to_owned(), has_expired.into());
        }
        row
    };
    let columns = [
        ("ID", "id"),
        ("TITLE", "title"),
        ("CONTROLS", "controls"),
        ("EXPIRES", "expires"),
        ("EXPIRED", "expired"),
        ("REFERENCE", "reference"),
    ];
    session.printer.list(&columns, status.evidence.iter().map(row).collect())
}
