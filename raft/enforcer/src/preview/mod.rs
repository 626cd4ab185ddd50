//! Says what stands in the way of a call in any state, by running the steps of admission on the smallest possible call.
//! It holds and records nothing, and does not know the condition of nodes or upstreams.
//!
//! `steps.rs` has the order of the steps, and `limits.rs` plans the holds.

mod any_caller;
mod checkers;
mod limits;
mod outlook;
mod short_call;
mod steps;

pub use outlook::{LimitUse, Note, Obstacle, Outlook};
pub use steps::Preview;
