//! The Traffic service: calls, refusals, errors and latency, from summaries that each node derives from the audit trail.
//!
//! `maintain.rs` counts the current hour in memory, and stores a summary per tenant for each hour and day that has ended.
//! Log time never decreases, so those never change. `report.rs` adds them up.

mod latency;
mod live;
pub(crate) mod maintain;
pub(crate) mod report;
mod scan;
mod store;
mod summary;

pub use live::LiveTraffic;
