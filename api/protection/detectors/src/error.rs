//! Why a set of detectors does not compile.

use crate::budgeted::RegexError;

#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
pub enum CompileError {
    #[error("pattern {name} is invalid: {reason}")]
    InvalidPattern { name: String, reason: String },
    #[error("pattern {name} is too large: use smaller repetition counts, or split it")]
    PatternTooLarge { name: String },
    #[error("there are too many keywords or secrets to search for")]
    TooManyKeywords,
}

impl CompileError {
    pub(crate) fn of_pattern(name: &str, error: RegexError) -> Self {
        let name = name.to_owned();
        match error {
            RegexError::Invalid(reason) => Self::InvalidPattern { name, reason },
            RegexError::TooLarge(_) => Self::PatternTooLarge { name },
        }
    }
}

impl From<aho_corasick::BuildError> for CompileError {
    fn from(_: aho_corasick::BuildError) -> Self {
        Self::TooManyKeywords
    }
}
