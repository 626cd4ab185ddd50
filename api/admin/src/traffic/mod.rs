//! The Traffic service: calls, refusals, errors and latency, from summaries that each node derives from the audit trail.
//!
//! `follow.rs` counts the current hour, and stores a summary per tenant when it ends. `backfill.rs` adds days and gaps.
//! Log time never decreases, so those never change. `report.rs` adds them up.

mod backfill;
mod follow;
mod latency;
mod live;
mod period;
pub(crate) mod port;
pub(crate) mod report;
mod scan;
mod store;
mod summary;
mod trail;

pub use live::LiveTraffic;
