//! Cost records. `apply` produces them as rows. Those of a closed segment's events move into the
//! segment's cost file, so that neither the rows nor snapshots grow with the number of calls.
//!
//! `file.rs` is the format, `read.rs` reads files and rows as one sequence, `mover.rs` writes and expires the files,
//! `purge.rs` removes purged tenants from them, `loaded.rs` is a file in memory,
//! `rows.rs` finds the rows, `tenants.rs` lets readers skip files, and `snapshot.rs` provides the records that a snapshot must carry.

mod file;
mod loaded;
mod mover;
mod purge;
mod read;
mod rewinds;
mod rows;
mod snapshot;
mod tenants;

pub(super) use mover::{maintain, write_cost_file};
pub(super) use read::CostState;
pub use snapshot::SnapshotCosts;
