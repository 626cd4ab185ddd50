//! This node's [columns of the audit trail](only1mcp_tables::trail): one derived file per closed segment.
//!
//! `files.rs` names and opens the files, and `maintain.rs` builds and removes them. `read.rs` supplies the columns of any
//! part of the trail, from the events if it has no file.

mod files;
mod maintain;
mod read;

pub(crate) use files::stored_columns;
pub use files::{AuditSegment, ColumnsState};
pub use maintain::maintain_audit_columns;
pub(crate) use read::{Unit, from_events, from_file};
