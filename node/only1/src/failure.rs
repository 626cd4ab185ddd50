//! An error with a stable code.

use std::fmt;

/// A refusal by the gateway, or a problem on this machine.
#[derive(Clone, Debug)]
pub struct Failure {
    /// Such as `NOT_LOGGED_IN`. The codes of OAuth, such as `invalid_grant`, are in lower case.
    pub code: String,
    pub message: String,
    /// The HTTP status; `None` if no answer came.
    pub status: Option<u16>,
}

impl Failure {
    pub fn new(code: &str, message: impl Into<String>) -> Self {
        Self { code: code.to_owned(), message: message.into(), status: None }
    }

    /// Whether the same request may succeed later, or at another node.
    pub fn is_temporary(&self) -> bool {
        self.code == "UNREACHABLE" || self.status.is_some_and(|status| status == 429 || status >= 500)
    }
}

impl fmt::Display for Failure {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(formatter, "{} ({})", self.message, self.code)
    }
}

impl std::error::Error for Failure {}
