//! Holds for requests to models, whose bounds differ with each request. INVARIANT: P1
//!
//! `bounds.rs` finds the most that a request can use, `plan.rs` fits that into its limits, `queue.rs` waits while other
//! holds are in the way, and `price.rs` settles it.

mod bounds;
mod plan;
mod price;
mod queue;
mod share;
mod stored;

pub(crate) use price::{ModelPrice, is_output, price_names};
pub(crate) use share::{Crowding, RunningHolds};
