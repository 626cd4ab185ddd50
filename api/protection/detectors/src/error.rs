//! Why a set of detectors does not compile.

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
    pub(crate) fn of_pattern(name: &str, error: &regex::Error) -> Self {
        let name = name.to_owned();
        if matches!(error, regex::Error::CompiledTooBig(_)) {
            return Self::PatternTooLarge { name };
        }
        // The lines before the last repeat the pattern.
        let message = error.to_string();
        let reason = message.lines().last().unwrap_or_default().trim_start_matches("error: ").to_owned();
        Self::InvalidPattern { name, reason }
    }
}

impl From<aho_corasick::BuildError> for CompileError {
    fn from(_: aho_corasick::BuildError) -> Self {
        Self::TooManyKeywords
    }
}
