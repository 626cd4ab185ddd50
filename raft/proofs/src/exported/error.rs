//! Why an exported file is not valid, with the stable code of each reason.

use only1mcp_domain::audit::ChainError;

use super::read::ExportReadError;

/// Why a file is not valid.
#[derive(Debug, thiserror::Error)]
pub enum ExportError {
    #[error(transparent)]
    File(#[from] ExportReadError),
    #[error("line {line}: {fault}")]
    Chain { line: u64, fault: ChainError },
    #[error("line {line}: event {found} follows event {previous}: {}", out_of_order(code, *previous, *found))]
    OutOfOrder { line: u64, code: &'static str, previous: u64, found: u64 },
    #[error(transparent)]
    Proof(#[from] crate::ProofError),
    #[error("line {line}: event {index} differs from its canonical bytes: the text was edited")]
    TextDiffers { line: u64, index: u64 },
    #[error("line {line}: event {index} has text but no bytes that it could be checked against")]
    TextWithoutBytes { line: u64, index: u64 },
    #[error("the header's start or frontier is invalid")]
    BadStart,
    #[error("the file starts from {found}, not from {expected}")]
    OtherStart { expected: String, found: String },
    #[error("{0}")]
    End(ChainError),
    #[error("the file starts at event {start}, so it cannot show whether event {asked} is in the same chain")]
    BeforeStart { start: u64, asked: u64 },
}

fn out_of_order(code: &str, previous: u64, found: u64) -> String {
    let next = previous.saturating_add(1);
    match code {
        MOVED => format!("event {next} was moved, it comes later in the file"),
        INSERTED => format!("event {found} was inserted, or appears twice"),
        _ => format!("event {next} was deleted"),
    }
}

pub(super) const MOVED: &str = "MOVED";
pub(super) const DELETED: &str = "DELETED";
pub(super) const INSERTED: &str = "INSERTED";

impl ExportError {
    /// A stable code. The verifier in Python uses the same codes for the faults it can find; `raft/proofs/FORMAT.md`
    /// lists them.
    pub fn code(&self) -> &'static str {
        match self {
            Self::OutOfOrder { code, .. } => code,
            Self::Proof(fault) => fault.code,
            Self::Chain { fault, .. } | Self::End(fault) => match fault {
                ChainError::OutOfOrder { .. } => DELETED,
                ChainError::DigestMismatch { .. } => "EDITED",
                ChainError::HashMismatch { .. } => "CHAIN_BROKEN",
                ChainError::Unreadable { .. } => "MALFORMED",
                ChainError::Truncated { .. } => "TRUNCATED",
                ChainError::Forked { .. } => "FORKED",
                ChainError::PayloadMissing { .. } => "PAYLOAD_MISSING",
            },
            Self::File(_) | Self::BadStart | Self::TextWithoutBytes { .. } => "MALFORMED",
            Self::TextDiffers { .. } => "TEXT_DIFFERS",
            Self::OtherStart { .. } => "OTHER_START",
            Self::BeforeStart { .. } => "NOT_COVERED",
        }
    }
}
