//! Lets a read finish on a node that is catching up, and reports how far it has come.
//!
//! A request with the header `x-progress-id` runs with a [`Progress`] in a task-local (`requests.rs`). The readers of
//! events and cost records advance it (`tracker.rs`), and `wait.rs` waits for missing data while some of it arrives.

pub(crate) mod requests;
mod tracker;
mod wait;

pub(crate) use only1mcp_proto::admin::read_progress::Stage;
pub(crate) use tracker::Progress;
pub(crate) use wait::{Backlog, FetchWait, STALL_TIMEOUT, is_catching_up, when_fetched};
