//! Shows what a change would have done to recorded calls. `compare.rs` decides each call by both policies, and
//! `impact.rs` tells whether the change can affect a call whose facts are unknown.

mod compare;
mod impact;
mod inspected;
mod limited;
mod recorded;

pub use compare::Replay;
pub use recorded::{details, is_admission};
