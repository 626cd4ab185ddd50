//! The errors of decoding bytes or a message into a domain value.

/// The field that could not be decoded, and what is wrong with it. The text never quotes a secret.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
#[error("{what}: {problem}")]
pub struct DecodeError {
    /// The record and field, as named in the `.proto` files.
    pub what: &'static str,
    pub problem: Problem,
}

#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
pub enum Problem {
    #[error("is missing")]
    Missing,
    #[error("is unspecified, or newer than this version of only1mcp: number {number}")]
    UnknownNumber { number: i64 },
    #[error("is {found} bytes long instead of {expected}")]
    Length { expected: usize, found: usize },
    #[error("is too large: {found}; at most {max} are allowed")]
    TooLarge { found: u64, max: u64 },
    #[error("is stored in another table's row")]
    OtherTable,
    #[error("{detail}")]
    Invalid { detail: String },
}

impl DecodeError {
    pub(crate) fn new(what: &'static str, problem: Problem) -> Self {
        Self { what, problem }
    }

    pub(crate) fn missing(what: &'static str) -> Self {
        Self::new(what, Problem::Missing)
    }

    pub(crate) fn invalid(what: &'static str, detail: impl std::fmt::Display) -> Self {
        Self::new(what, Problem::Invalid { detail: detail.to_string() })
    }
}
