//! The proof of a statement, and the offline check of a document against it.

use only1mcp_chargeback::{Statement, Terms};
use only1mcp_cluster::StatementFormat;
use only1mcp_proofs::{Bundle, ProofError, Proven, Trust, VerifierKey};
use serde::{Deserialize, Serialize};

use crate::document::{Document, FORMATS};
use crate::template::Template;

/// Replaces the extension of a document in the name of its proof.
pub const PROOF_EXTENSION: &str = "proof.json";

/// The proof of the event that issued a statement, with the template whose digest the statement names.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct StatementProof {
    #[serde(flatten)]
    pub event: Bundle,
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub template: String,
}

#[derive(Debug)]
pub struct Verified {
    pub statement: Statement,
    pub format: StatementFormat,
    pub proven: Proven,
}

fn malformed(error: impl ToString) -> ProofError {
    ProofError::new("MALFORMED", error.to_string())
}

impl StatementProof {
    pub fn parse(text: &str) -> Result<Self, ProofError> {
        // It checks the format.
        Bundle::parse(text)?;
        serde_json::from_str(text).map_err(malformed)
    }

    pub fn to_text(&self) -> String {
        serde_json::to_string_pretty(self).unwrap_or_default() + "\n"
    }

    /// Checks that the statement is in the audit chain, and that `file` is one of its documents, byte for byte.
    /// Errors: those of [`Bundle::verify`], then `NOT_A_STATEMENT` and `STATEMENT_EDITED`.
    pub fn verify(
        &self,
        file: &[u8],
        trust: &impl Trust,
        witnesses: &[VerifierKey],
    ) -> Result<Verified, ProofError> {
        let proven = self.event.verify(trust, witnesses, None)?;
        let text = proven.event.as_ref().and_then(Statement::text_in).ok_or_else(|| {
            ProofError::new(
                "NOT_A_STATEMENT",
                format!("the proof of event {} holds no statement", proven.index),
            )
        })?;
        let statement = Statement::parse(text).map_err(malformed)?;
        let edited = |detail: String| ProofError::new("STATEMENT_EDITED", detail);
        if Terms::digest_of(&self.template) != statement.terms.template_sha3_256 {
            return Err(edited(format!(
                "the template in the proof is not that of statement {}",
                statement.number
            )));
        }
        let template = Template::parse(&self.template).map_err(malformed)?;
        let document =
            Document { statement: &statement, audit_index: Some(proven.index), template: &template };
        for format in FORMATS {
            if document.render(format).map_err(malformed)? == file {
                return Ok(Verified { statement, format, proven });
            }
        }
        Err(edited(format!(
            "the file is not statement {} as it was issued, for {} with the total {}. Saving it from another program also \
             changes it",
            statement.number,
            crate::view::cost_center_text(&statement),
            crate::view::total_text(&statement)
        )))
    }
}
