//! The scheduler of derived data: files that a node computes for itself from the audit trail and the cost records.
//!
//! A [`Kind`] says what is missing or obsolete, and builds one unit. `worker.rs` does the rest for each kind, in the order
//! of `queue.rs`. All kinds share the CPU time of `pace.rs` and the disk space of `budget.rs`. The files are the only
//! durable state.

mod budget;
mod kind;
mod pace;
mod queue;
mod scheduler;
mod status;
mod worker;

pub use budget::{Disk, NoRoom};
pub use kind::{Answer, Built, FileKey, Files, Kind, KindInfo, Plan, Value};
pub use scheduler::{Host, Scheduler};
pub use status::{Counts, Failure, KindStatus, Status};
