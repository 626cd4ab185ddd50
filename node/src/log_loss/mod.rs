//! The commands for a voter whose Raft log is damaged: `cluster accept-log-loss` and `cluster lost-events`.

mod accept;
mod changes;
mod export;
mod revocations;

pub use accept::{AcceptArgs, accept};
pub use export::{LostEventsArgs, lost_events};
