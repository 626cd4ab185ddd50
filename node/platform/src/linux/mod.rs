//! The implementation for Linux.

mod host;
mod protected;
mod sandbox;
mod system;

pub(crate) use host::Linux;
