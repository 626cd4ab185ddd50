//! Why a provider did not identify a user.

pub use only1mcp_outbound::oauth::reported;

#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
pub enum ProviderError {
    /// The provider rejects the user or the code. The text can be shown to the user.
    #[error("{0}")]
    Refused(String),
    /// Like `Refused`, with a cause that only the audit trail may contain.
    #[error("{message}")]
    Denied { message: String, cause: String },
    #[error("the provider cannot be used: {0}")]
    Unusable(String),
}

impl ProviderError {
    /// The text for the audit trail.
    pub fn cause(&self) -> &str {
        let (Self::Refused(cause) | Self::Denied { cause, .. } | Self::Unusable(cause)) = self;
        cause
    }
}

pub(crate) fn unusable(error: impl std::error::Error) -> ProviderError {
    // The source error is often the actionable part.
    let (mut text, mut source) = (error.to_string(), error.source());
    while let Some(error) = source {
        text = format!("{text}: {error}");
        source = error.source();
    }
    ProviderError::Unusable(text)
}
