//! Runs a process on the node that has its home directory, whichever node serves the session.
//!
//! `place.rs` chooses the node, and `remote.rs` and `hosted.rs` are the two ends of the relay between nodes.

mod frames;
mod hosted;
mod place;
mod remote;

pub use hosted::HostedProcesses;
pub use remote::NODE_LOST;
