//! The audit trail by column, from which `calls`, `findings` and most of `audit_log` are read.
//!
//! The columns of a segment depend on nothing but its events, so they are valid exactly as long as its file. Erasable
//! text stays encrypted in them. Start at `format.rs`. `builder.rs` writes it, and `reader.rs` reads it. `plan.rs` selects
//! the rows of one segment, and `join.rs` joins the calls that span segments.

mod builder;
mod field;
mod format;
mod join;
mod output;
mod plan;
mod reader;

pub use builder::ColumnsBuilder;
pub use field::Field;
pub use format::REVISION;
pub use join::CallJoin;
pub use plan::{ScanPlan, Selection};
pub use reader::{TenantColumns, TrailColumns};
