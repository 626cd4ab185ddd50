//! Administered records as files that people write: read from YAML or JSON, written, compared, and described by a JSON
//! Schema. All of it follows from the messages of the API, so a new kind of record needs nothing here.
//!
//! This package opens no sockets and knows no rules. Start at `read.rs` (from text to records) and `kind.rs` (how a
//! message looks in a file).

mod audit_storage;
mod authentication;
mod behavior;
mod blanks;
mod bounds;
mod cases;
mod compliance;
mod cost_reporting;
mod differences;
mod document;
pub mod editor;
mod error;
mod finops;
mod form;
mod image;
mod integrations;
mod kind;
mod nearest;
pub mod omissions;
mod rbac;
mod read;
pub mod references;
mod schema;
mod section;
pub mod sql_rows;
mod tree;
pub mod values;
mod waf;
mod waf_network;
mod write;

pub use behavior::{is_read_only, is_required};
pub use cases::Case;
pub use differences::{Differences, describe};
pub use document::{DesiredRecord, Document};
pub use error::{FileError, Position};
pub use image::read_image;
pub use kind::{Kind, all_kinds, groups, kind_named};
pub use nearest::did_you_mean;
pub use read::{NoSources, Sources, read, read_cases};
pub use schema::schema;
pub use write::{SecretPlaceholder, tenant_of, to_complete_value, to_value, to_yaml};
