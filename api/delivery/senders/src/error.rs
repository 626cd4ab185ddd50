//! Why a message was not sent. Server messages can echo the recipient, so only their codes are passed on.

/// An actionable message for administrators. It contains neither secrets nor the recipient.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum SendError {
    /// Permanent: it fails until the configuration changes.
    #[error("{0}")]
    Refused(String),
    /// Transient.
    #[error("{0}")]
    Unavailable(String),
    /// The message was sent and no answer came, so a retry can duplicate it.
    #[error("{0}")]
    Unconfirmed(String),
}

pub(crate) fn refused(advice: impl Into<String>) -> SendError {
    SendError::Refused(advice.into())
}
