//! Alerts. `tracker.rs` is the pure logic that decides what fires and notifies; `watcher.rs` feeds it and proposes the
//! results.

mod approvals;
mod measurements;
mod rule;
mod spikes;
mod tracker;
mod watcher;

pub(crate) use watcher::watch;
