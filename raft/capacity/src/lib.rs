//! Measures how much of each limit is used, so that operators are warned before one refuses anything. It enforces
//! nothing, and uses no clock and no file: the node passes in its state and its own figures.
//!
//! Start at `usage.rs` (one measurement), then `replicated.rs` (limits of the state) and `local.rs` (limits of a node).

mod local;
mod replicated;
mod usage;

pub use local::{DISK, DiskTrend, NodeFigures, of_node};
pub use replicated::of_state;
pub use usage::{Report, Usage, WARNING_PERCENT};
