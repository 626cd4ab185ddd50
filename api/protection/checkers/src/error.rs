//! Why a checker gave no decision. Callers see these texts, so none quotes a checker's address or response.

use crate::presidio::SupportGap;

#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
pub enum CheckError {
    #[error("does not exist")]
    Unknown,
    #[error("has an invalid type, URL or secret")]
    Misconfigured,
    #[error("cannot be used: its referenced secret is unavailable")]
    NoSecret,
    /// The HTTP client's description, such as `cannot be reached (no connection)`.
    #[error("{0}")]
    Unreachable(String),
    #[error("did not respond within {timeout_ms} ms")]
    TimedOut { timeout_ms: u64 },
    #[error("responded with HTTP status {0}")]
    Status(u16),
    #[error("sent an invalid response: {0}")]
    InvalidResponse(&'static str),
    #[error("cannot check this content: {0}")]
    UnsupportedContent(&'static str),
    #[error("cannot check this content: it has more than {mib_max} MiB of text")]
    TooLarge { mib_max: usize },
    #[error("responded with HTTP status 500, and {0}")]
    Unsupported(SupportGap),
    #[error("was interrupted")]
    Interrupted,
}

impl From<only1mcp_inspection::Unreadable> for CheckError {
    fn from(_: only1mcp_inspection::Unreadable) -> Self {
        Self::UnsupportedContent("it is not JSON, or is nested too deeply")
    }
}
