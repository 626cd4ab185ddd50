//! Incident reports: which audit events belong to a scope, what they add up to, and the report as a document.
//!
//! This crate does no I/O, reads no clock and decides no permission. Start at `investigation.rs`.

mod document;
mod investigation;
mod scope;
mod summary;
mod tally;
mod timeline;

pub use document::document;
pub use investigation::{Investigation, mark_incomplete};
pub use scope::Scope;
pub use summary::{Deadline, count_text, period_text, subjects_text, summary, time_if_set};
