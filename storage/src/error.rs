//! Errors of all stores.

use std::io;
use std::path::Path;
use std::sync::Arc;

/// A store error. `TooLarge` and `Refused` change nothing and leave the store open. Any other error closes the store
/// and stops the node.
#[derive(Debug, Clone, thiserror::Error)]
pub enum StorageError {
    #[error("{operation} {path}: {source}")]
    Io { operation: &'static str, path: String, source: Arc<io::Error> },
    #[error("{what} is corrupt: {detail}")]
    Corrupt { what: String, detail: String },
    #[error("{what} is larger than its limit of {max} bytes")]
    TooLarge { what: &'static str, max: usize },
    #[error("{operation} refused: {detail}")]
    Refused { operation: &'static str, detail: String },
    #[error("the store is closed after an earlier error")]
    Closed,
    #[error("{path} has format version {found}; this binary reads {known}")]
    Version { path: String, found: u32, known: u32 },
    #[error("{path} is in use by another process")]
    Locked { path: String },
}

impl StorageError {
    pub fn io(operation: &'static str, path: impl AsRef<Path>, source: io::Error) -> Self {
        Self::Io { operation, path: path.as_ref().display().to_string(), source: Arc::new(source) }
    }

    pub(crate) fn corrupt(path: impl AsRef<Path>, detail: impl Into<String>) -> Self {
        Self::Corrupt { what: path.as_ref().display().to_string(), detail: detail.into() }
    }

    /// Whether this error closes the store that returned it.
    pub fn closes(&self) -> bool {
        !matches!(self, Self::TooLarge { .. } | Self::Refused { .. })
    }
}

/// The error of a store that cannot list the data keys it was encrypted with. The caller has to assume that any key may
/// be in use.
pub(crate) fn data_keys_unavailable(what: &'static str) -> StorageError {
    StorageError::Refused { operation: "list data keys", detail: format!("the {what} does not record them") }
}
