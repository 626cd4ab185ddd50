//! The mechanism shared by all record kinds: it checks authority and limits, and stores, versions, describes and
//! deletes records. The rules of each kind are in `kinds/`.
//!
//! Start at `kind.rs` (the rules that a kind defines), then `write.rs` (create, update and delete). The domain's
//! `model/record.rs` lists all kinds.

#[cfg(test)]
mod bound_tests;
mod changes;
mod command;
mod kind;
mod read;
mod references;
mod secrets;
mod size;
mod source;
mod sweep;
mod visitors;
mod write;

pub(crate) use changes::{apply_all, apply_one, concerns_administrators, visit_write};
pub(crate) use command::{ChangeVisitor, visit_command};
pub(crate) use kind::Kind;
pub use read::{KindSummary, dry_run, first_level_of, kind_summaries, since_level};
pub(crate) use secrets::{SecretFields, with_stand_ins};
pub(crate) use size::fits_row;
pub use sweep::would_sweep;
pub(crate) use sweep::{displaced_by, sweep_due, sweep_one};
pub(crate) use visitors::{EachKind, KindVisitor, RecordVisitor, each_kind, visit_kind, visit_record};
pub(crate) use write::{WriteConditions, WriteMode, check, check_capacity, put};
