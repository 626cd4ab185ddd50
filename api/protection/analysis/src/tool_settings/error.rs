//! Why a change cannot be planned.

use only1mcp_domain::ids::IdError;

#[derive(Debug, thiserror::Error)]
pub enum SettingsError {
    #[error("{field}: {problem}")]
    Invalid { field: &'static str, problem: String },
    #[error("there is no {kind} {id}")]
    NotFound { kind: &'static str, id: String },
}

impl SettingsError {
    pub(super) fn invalid(field: &'static str, problem: impl ToString) -> Self {
        Self::Invalid { field, problem: problem.to_string() }
    }
}

/// Names the field of an id that is not valid.
pub(super) fn in_field<T>(field: &'static str, id: Result<T, IdError>) -> Result<T, SettingsError> {
    id.map_err(|error| SettingsError::invalid(field, error))
}
