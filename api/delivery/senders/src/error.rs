//! Why a message was not sent. Server messages can echo the recipient, so only their codes are passed on.

/// An actionable message for administrators. It contains neither secrets nor the recipient.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum SendError {
    /// Permanent: it fails until the configuration changes.
    #[error("{0}")]
    Refused(String),
    /// Transient. After a timeout or a broken connection the message may still have been sent.
    #[error("{0}")]
    Unavailable(String),
}

pub(crate) fn refused(advice: impl Into<String>) -> SendError {
    SendError::Refused(advice.into())
}
