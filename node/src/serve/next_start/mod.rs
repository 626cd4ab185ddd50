//! Keeps a running node able to start again, and handles SIGHUP.
//!
//! `watch.rs` repeats the checks of `serve --check` and reloads. `changes.rs` finds the settings that wait for a restart.
//! `status.rs` holds the results for the metrics.

mod changes;
mod status;
mod watch;

pub use status::NextStart;
pub use watch::Watch;
