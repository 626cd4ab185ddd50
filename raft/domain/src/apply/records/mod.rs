//! The mechanism shared by all record kinds: it checks authority and limits, and stores, versions, describes and
//! deletes records. The rules of each kind are in `apply/kinds/`.
//!
//! Start at `kind.rs` (the rules that a kind defines), then `write.rs` (create, update and delete). `model/record.rs`
//! lists all kinds.

mod changes;
mod command;
mod kind;
mod read;
mod references;
mod secrets;
mod size;
mod source;
mod store;
mod sweep;
mod table;
mod usage;
mod write;

pub(in crate::apply) use changes::{apply_all, apply_one, concerns_administrators, visit_write};
pub(in crate::apply) use command::{ChangeVisitor, visit_command};
pub(in crate::apply) use kind::{CountBound, Key, Kind, Stored};
pub use read::{KindSummary, NamedRecords};
pub(super) use references::referrer;
pub(in crate::apply) use secrets::{SecretFields, with_stand_ins};
pub(in crate::apply) use size::{
    LINE_BYTES, TEXT_OVERHEAD_BYTES, constraints_bytes, fits_row, networks_bytes, sum, texts,
};
pub(in crate::apply) use sweep::{displaced_by, sweep_due, sweep_one};
pub(in crate::apply) use table::{EachKind, KindVisitor, RecordVisitor, kinds, rows};
pub use usage::RecordUsage;
pub(in crate::apply) use write::{WriteConditions, WriteMode, check, check_capacity, put};
