//! Why a message did not go out. Servers repeat the recipient in their own words, so only their codes are passed on.

/// What an administrator can do about it. It holds neither secrets nor the recipient.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum SendError {
    /// It will fail again until something is changed.
    #[error("{0}")]
    Refused(String),
    /// It may work later. After a time-out or a broken connection the message may have gone out all the same.
    #[error("{0}")]
    NotNow(String),
}

pub(crate) fn refused(advice: impl Into<String>) -> SendError {
    SendError::Refused(advice.into())
}
