//! Why the audit trail or the cost records could not be read.

use only1mcp_cluster::AuditReadError;
use only1mcp_domain::ids::{AuditIndex, Digest};
use only1mcp_storage::{StorageError, StoredFile};

use crate::store::rows::LoadError;

#[derive(Debug, Clone, thiserror::Error)]
pub enum TrailError {
    #[error(transparent)]
    Rows(#[from] LoadError),
    /// Retryable.
    #[error(
        "events {first} to {last} are not on this node yet: they are fetched from another member. If none \
         has them, an operator must run `only1mcp cluster import-segments`"
    )]
    Lacking { first: AuditIndex, last: AuditIndex },
    /// Retryable, where another member has the events.
    #[error("the segment of events {first} to {last} is damaged on this node, and fetched again: {detail}")]
    Damaged { first: AuditIndex, last: AuditIndex, detail: String },
    /// Retryable. The download has been requested.
    #[error("events {first} to {last} are archived, and are being downloaded")]
    Archived { first: AuditIndex, last: AuditIndex, address: Digest },
    #[error("events {first} to {last} are archived, and {problem}")]
    Archive { first: AuditIndex, last: AuditIndex, problem: ArchiveProblem },
}

/// Why an archived file could not be downloaded. Tenants see these texts, so the details go to the node's log only.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum ArchiveProblem {
    #[error("this node has no `archive` in its configuration")]
    NotConfigured,
    #[error("the archive is unreachable")]
    Unreachable,
    #[error(
        "their object is in cold storage, such as Glacier; an operator must first restore it in the bucket"
    )]
    ColdStorage,
    #[error(
        "their object is missing from the archive; an operator must restore it, as with `only1mcp cluster import-segments --archive`"
    )]
    Missing,
    #[error(
        "their object in the archive is damaged; an operator must restore it, as with `only1mcp cluster import-segments --archive`"
    )]
    Damaged,
}

impl TrailError {
    /// A stable code for logs and callers.
    pub fn code(&self) -> &'static str {
        match self {
            Self::Rows(_) => "AUDIT_UNREADABLE",
            Self::Lacking { .. } => "AUDIT_SEGMENT_LACKING",
            Self::Damaged { .. } => "AUDIT_SEGMENT_DAMAGED",
            Self::Archived { .. } => "AUDIT_SEGMENT_ARCHIVED",
            Self::Archive { problem: ArchiveProblem::NotConfigured, .. } => "ARCHIVE_NOT_CONFIGURED",
            Self::Archive { problem: ArchiveProblem::Unreachable, .. } => "ARCHIVE_UNREACHABLE",
            Self::Archive { problem: ArchiveProblem::ColdStorage, .. } => "ARCHIVE_OBJECT_COLD",
            Self::Archive { problem: ArchiveProblem::Missing, .. } => "ARCHIVE_OBJECT_MISSING",
            Self::Archive { problem: ArchiveProblem::Damaged, .. } => "ARCHIVE_OBJECT_DAMAGED",
        }
    }

    pub(super) fn archive(file: &StoredFile, problem: ArchiveProblem) -> Self {
        Self::Archive { first: file.first, last: file.last, problem }
    }

    /// Whether a store has closed itself, so that the node is stopping.
    pub(super) fn is_closed(&self) -> bool {
        matches!(self, Self::Rows(LoadError::Storage(StorageError::Closed)))
    }
}

impl From<TrailError> for AuditReadError {
    fn from(error: TrailError) -> Self {
        match &error {
            TrailError::Rows(_) => Self::Unreadable(error.to_string()),
            TrailError::Lacking { .. }
            | TrailError::Damaged { .. }
            | TrailError::Archived { .. }
            | TrailError::Archive { .. } => Self::Fetching { code: error.code(), detail: error.to_string() },
        }
    }
}

impl From<StorageError> for TrailError {
    fn from(error: StorageError) -> Self {
        Self::Rows(error.into())
    }
}
