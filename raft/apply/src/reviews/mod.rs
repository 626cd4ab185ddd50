//! Runs the campaigns of access reviews. `scope.rs` says which grants wait for a decision, `step.rs` applies the commands
//! of reviewers and administrators, `lifecycle.rs` opens, reminds and closes by log time, and `outcome.rs` records what
//! became of each grant.

pub(super) mod calendar;
mod lifecycle;
mod outcome;
pub(crate) mod scope;
mod step;

pub(super) use lifecycle::{Before, advance, follow_grants};
pub(super) use step::take_step;
