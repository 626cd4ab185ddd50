//! The implementation for Linux.

mod cgroup;
mod host;
mod processes;
mod protected;
mod sandbox;
mod shared_memory;
mod system;

pub(crate) use host::Linux;
