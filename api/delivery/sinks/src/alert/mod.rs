//! Alerts. `tracker.rs` is the pure logic that decides what fires and notifies; `watcher.rs` feeds it and proposes the
//! results. `intrusion/` has the watches for stolen keys and misled agents, and `replay.rs` runs an alert over the past.

mod approvals;
mod events;
mod intrusion;
mod measurements;
mod replay;
mod rule;
mod spikes;
mod tracker;
mod watcher;

pub(crate) use replay::replay;
pub(crate) use watcher::watch;
