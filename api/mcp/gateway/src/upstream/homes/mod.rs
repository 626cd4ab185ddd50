//! Runs a process on the node that has its home directory, whichever node serves the session.
//!
//! `place.rs` chooses the node, `remote.rs` and `hosted.rs` are the two ends of the relay between nodes, and `guard.rs`
//! records the directory's location before an answer depends on it.

mod frames;
mod guard;
mod hosted;
mod place;
mod remote;

pub(crate) use guard::HomeGuard;
pub(crate) use hosted::HostedProcesses;
pub(crate) use place::HomeRequest;
pub(crate) use remote::NODE_LOST;
