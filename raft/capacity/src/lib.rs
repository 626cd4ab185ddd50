//! Measures how much of each limit is used, so that operators are warned before one refuses anything. It enforces
//! nothing, and uses no clock and no file: the node passes in its state and its own figures.
//!
//! Start at `usage.rs` (one measurement), then `replicated.rs` (limits of the state), `local.rs` (limits of a node) and
//! `permits.rs` (quotas whose use only the nodes know).

mod local;
mod permits;
mod replicated;
mod usage;

pub use local::{DISK, DiskTrend, NodeFigures, of_node, of_recordings};
pub use permits::{of_permits, permit_holders, permits_in_use};
pub use replicated::of_state;
pub use usage::{Report, Usage, WARNING_PERCENT};
