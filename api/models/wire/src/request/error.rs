//! Why a request is refused.

use crate::Recovery;
use crate::json::Malformed;

/// A refused request. The message has the remedy, and never repeats the caller's text.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
pub enum RequestError {
    #[error("{0}")]
    Invalid(String),
    /// A provider could read it differently than the gateway does.
    #[error("{0}")]
    Ambiguous(String),
    /// The gateway could not meter it, or keep it apart from other callers' data.
    #[error("{0}")]
    Unsupported(String),
    /// A thread is stored at the provider, and its size is unknown.
    #[error("The gateway does not support `thread`. Send the whole conversation without it.")]
    Thread,
}

impl RequestError {
    pub fn code(&self) -> &'static str {
        match self {
            Self::Invalid(_) => "model_request_invalid",
            Self::Ambiguous(_) => "model_request_ambiguous",
            Self::Unsupported(_) | Self::Thread => "model_mode_unsupported",
        }
    }

    pub fn recovery(&self) -> Option<Recovery> {
        (*self == Self::Thread).then_some(Recovery::DropThread)
    }

    pub(super) fn expected(field: &str, form: &str) -> Self {
        Self::Invalid(format!("`{field}` must be {form}."))
    }

    pub(super) fn overriding(field: &str) -> Self {
        Self::Ambiguous(format!(
            "`{field}` overrides the model or its limits on some servers. Remove it, and use this API's standard fields."
        ))
    }

    pub(super) fn unmetered(mode: &str) -> Self {
        Self::Unsupported(format!("The gateway cannot meter {mode}. Send the request without it."))
    }

    pub(super) fn stored(field: &str) -> Self {
        Self::Unsupported(format!(
            "`{field}` refers to data stored at the provider, whose owner the gateway cannot check. Send the content in the request instead."
        ))
    }
}

impl From<Malformed> for RequestError {
    fn from(Malformed(offset): Malformed) -> Self {
        Self::Invalid(format!(
            "The body is not a valid JSON object, or is nested too deeply (at byte {offset})."
        ))
    }
}
