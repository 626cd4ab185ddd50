//! Scheduled backups, made with the library of `ctl backup`.
//!
//! `turn.rs` decides when a node acts, `job.rs` holds the singleton job and reports to the log, `run.rs` is one run,
//! and `source.rs` reads this node for it.

mod job;
mod recordings;
mod run;
mod source;
mod turn;

pub(crate) use job::BackupJob;
pub(crate) use recordings::restore_recordings;
