//! Verification failures. Their codes are stable, and the same as those of the Python verifier.

/// Why a proof, a checkpoint or a file is not valid.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
#[error("{detail} ({code})")]
pub struct ProofError {
    pub code: &'static str,
    pub detail: String,
}

impl ProofError {
    pub fn new(code: &'static str, detail: impl Into<String>) -> Self {
        Self { code, detail: detail.into() }
    }
}

/// The fault for a file of another format, or a field that is missing or invalid.
pub(crate) fn malformed(detail: impl Into<String>) -> ProofError {
    ProofError::new("MALFORMED", detail)
}
