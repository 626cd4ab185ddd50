//! Renders chargeback statements as HTML, PDF and CSV, and verifies such documents offline.
//!
//! A document is a function of its statement, its audit index and the template alone, and it is verified by rendering it
//! again. So the output for a format of statements is frozen, like a stored form: a new layout needs a new format.
//!
//! This crate does no I/O and reads no clock. Start at `document.rs`. `view.rs` words a statement for people, which
//! `template.rs` and `pdf/` lay out. `proof.rs` verifies.

mod csv;
mod document;
mod pdf;
mod proof;
mod template;
mod template_syntax;
mod view;

pub use document::{Document, FORMATS};
pub use only1mcp_cluster::StatementFormat;
pub use proof::{PROOF_EXTENSION, StatementProof, Verified};
pub use template::{BUILT_IN_TEMPLATE, Template};
pub use template_syntax::TemplateError;
pub use view::{cost_center_text, total_caveat, total_text};
