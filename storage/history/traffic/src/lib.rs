//! Summaries of calls, refusals, errors and latency, which each node derives from the audit trail.
//!
//! `follow.rs` counts the current hour, and stores a summary per tenant when it ends. `backfill.rs` adds days and gaps.
//! Log time never decreases, so those never change. `period.rs` adds them up. This crate authorizes nothing, and reaches
//! events and files only through the ports of `trail.rs`.

mod backfill;
mod follow;
mod latency;
mod live;
mod period;
mod store;
mod summary;
mod trail;

pub use latency::Histogram;
pub use live::{LiveTraffic, StoredSum};
pub use period::PeriodSum;
pub use summary::{Counts, Observation, Summary, Table, Timeline};
pub use trail::{Batch, Traffic, Trail, TrailError};
