//! Reads a statement and its proof for `only1mcp audit verify --statement`, and describes the result.

use std::io::Read as _;
use std::path::Path;

use anyhow::Context as _;
use only1mcp_statements::{PROOF_EXTENSION, Verified, cost_center_text, total_text};
use serde_json::{Value, json};

use crate::output::printable;

/// Returns the bytes of the document and the text of its proof, which is beside it unless `proof` names another file.
pub(crate) fn read(document: &Path, proof: Option<&Path>) -> anyhow::Result<(Vec<u8>, String)> {
    let mut bytes = Vec::new();
    std::fs::File::open(document)
        .and_then(|file| file.take(only1mcp_text::LONG_TEXT_BYTES_MAX).read_to_end(&mut bytes))
        .with_context(|| format!("cannot read {}", document.display()))?;
    let beside = document.with_extension(PROOF_EXTENSION);
    let text = only1mcp_text::read(proof.unwrap_or(&beside))
        .context("the statement's proof is needed: `ctl statement get` writes it, and --proof names it")?;
    Ok((bytes, text.to_string()))
}

/// Returns the statement as JSON, and in a sentence.
pub(crate) fn describe(Verified { statement, proven, .. }: &Verified) -> (Value, String) {
    let record = json!({
        "valid": true, "index": proven.index, "size": proven.signed.checkpoint.tree.size, "witnessed_at": proven.witnessed,
        "signers": proven.signed.by.iter().map(|node| node.0).collect::<Vec<_>>(), "statement": statement,
    });
    let words = format!(
        "valid: statement {} of tenant {} for {}, total {}\nissued on {} as event {} of the audit chain",
        statement.number,
        statement.terms.tenant,
        cost_center_text(statement),
        total_text(statement),
        statement.terms.issued_on,
        proven.index
    );
    (record, printable(&words))
}
