//! Administered records: what all kinds share. This mechanism checks authority and bounds, stores, revises, describes and
//! deletes. What is particular to a kind stands in its file in `apply/kinds/`.
//!
//! Start at `kind.rs` (what a kind says of itself), then `write.rs` (how a record is created, changed and deleted).
//! `model/record.rs` lists all kinds.

mod changes;
mod command;
mod kind;
mod read;
mod size;
mod source;
mod store;
mod table;
mod write;

pub(in crate::apply) use changes::{apply_all, apply_one, concerns_administrators, visit_write};
pub(in crate::apply) use command::{ChangeVisitor, visit_command};
pub(in crate::apply) use kind::{Key, Kind, Stored};
pub use read::NamedRecords;
pub(in crate::apply) use size::{
    LINE_BYTES, TEXT_OVERHEAD_BYTES, constraints_bytes, fits_row, networks_bytes, sum, texts,
};
pub(in crate::apply) use table::{EachKind, KindVisitor, RecordVisitor, kinds, rows};
pub(in crate::apply) use write::{How, Must, check, put};
