//! `ctl audit keys`, `checkpoint` and `prove`: files that can be verified without any server.

use std::path::{Path, PathBuf};

use anyhow::{Context as _, bail};
use only1mcp_client::audit::{bundle, digest, hashes, pinned};
use only1mcp_domain::audit::merkle::{TreeHead, is_consistent};
use only1mcp_proofs::{CONSISTENCY_FORMAT, Checkpoint, Consistency, Note, Receipt};
use only1mcp_proto::admin as pb;
use serde_json::{Value, json};

use crate::client::session::Session;

/// Writes `content` to `file` and prints `sentence`, or prints only `content` if no file is given.
fn write(file: Option<&Path>, content: &str, session: &Session, sentence: &str) -> anyhow::Result<()> {
    let Some(file) = file else {
        print!("{content}");
        return Ok(());
    };
    std::fs::write(file, content).with_context(|| format!("cannot write {}", file.display()))?;
    session.printer.done(sentence, &json!({"file": file.display().to_string()}))
}

pub(crate) async fn keys(session: &Session, file: Option<PathBuf>) -> anyhow::Result<()> {
    let request = pb::GetSignersRequest { consistency: session.consistency() };
    let answer = session.call_once(request).await?;
    let pinned = pinned(&answer)?;
    let (count, origin) = (pinned.signers.0.len(), pinned.origin);
    let shown = file.as_deref().map(|file| file.display().to_string()).unwrap_or_default();
    let noun = if count == 1 { "signer" } else { "signers" };
    write(file.as_deref(), &pinned.text(), session, &format!("{count} {noun} of {origin}, in {shown}"))
}

/// Reads the tree from a checkpoint, without a check of its signatures.
fn tree_of(checkpoint: &str) -> anyhow::Result<TreeHead> {
    Ok(Checkpoint::parse(&Note::parse(checkpoint)?.text)?.tree)
}

pub(crate) async fn checkpoint(
    session: &Session,
    file: Option<PathBuf>,
    since: Option<PathBuf>,
    size_min: u64,
) -> anyhow::Result<()> {
    let old = since.map(|path| {
        let text = only1mcp_text::read(&path)?.to_string();
        let tree = tree_of(&text).with_context(|| path.display().to_string())?;
        Ok::<_, anyhow::Error>((path, text, tree))
    });
    let old = old.transpose()?;
    let old_size = old.as_ref().map_or(0, |(_, _, tree)| tree.size);
    let request = pb::GetCheckpointRequest { size_min, old_size };
    let answer = session.call_once(request).await?;
    let sentence = format!("a checkpoint of {} events", answer.size);
    let Some((kept, old, before)) = old else {
        return write(file.as_deref(), &answer.checkpoint, session, &sentence);
    };
    let path = answer.path.iter().map(|hash| digest(hash)).collect::<Result<Vec<_>, _>>()?;
    if !is_consistent(before, tree_of(&answer.checkpoint)?, &path) {
        bail!(
            "{}: the cluster's trail does not begin with the {old_size} events of this checkpoint \
             (CONSISTENCY_INVALID). One of the two was changed, or the checkpoint is of another cluster",
            kept.display()
        );
    }
    let consistency = Consistency {
        format: CONSISTENCY_FORMAT.to_owned(),
        old,
        new: answer.checkpoint,
        path: hashes(&answer.path)?,
    };
    let content = serde_json::to_string_pretty(&consistency)? + "\n";
    write(
        file.as_deref(),
        &content,
        session,
        &format!("{sentence}, with proof that it extends the first {old_size} events"),
    )
}

/// Finds the receipt in a JSON value, such as an answer with the receipt in its `_meta`.
fn find_receipt(value: &Value) -> Option<Receipt> {
    if let Ok(receipt) = serde_json::from_value::<Receipt>(value.clone()) {
        return Some(receipt);
    }
    match value {
        Value::Object(fields) => fields.values().find_map(find_receipt),
        Value::Array(values) => values.iter().find_map(find_receipt),
        _ => None,
    }
}

pub(crate) fn read_receipt(file: &Path) -> anyhow::Result<Receipt> {
    let text = only1mcp_text::read_large_file(file)?;
    let value: Value = serde_json::from_str(&text).with_context(|| file.display().to_string())?;
    let found = find_receipt(&value);
    found.with_context(|| {
        format!(
            "{}: no receipt with audit_index and event_hash; one that is pending has none yet",
            file.display()
        )
    })
}

pub(crate) async fn prove(
    session: &Session,
    receipt: Option<PathBuf>,
    index: Option<u64>,
    file: Option<PathBuf>,
) -> anyhow::Result<()> {
    let receipt = receipt.as_deref().map(read_receipt).transpose()?;
    let from_receipt = receipt.as_ref().map(|receipt| receipt.audit_index);
    let index = from_receipt.or(index).context("name a receipt, or an event with --index")?;
    let answer = session.call_once(pb::ProveAuditRequest { index }).await?;
    let bundle = bundle(index, answer)?;
    let hash = &bundle.hash;
    if let Some(receipt) = receipt.filter(|receipt| receipt.event_hash != *hash) {
        bail!(
            "the node's event {index} does not match the receipt: {hash} instead of {}",
            receipt.event_hash
        );
    }
    let content = serde_json::to_string_pretty(&bundle)? + "\n";
    let shown = file.as_deref().map(|file| file.display().to_string()).unwrap_or_default();
    let sentence =
        format!("event {index}, proven by {} hashes up to a checkpoint, in {shown}", bundle.path.len());
    write(file.as_deref(), &content, session, &sentence)
}
