//! The client of the admin API: connection, failover between nodes, and writes.

mod failover;
pub(crate) mod long_operation;
pub(crate) mod outbound;
mod progress;
mod public;
pub(crate) mod session;
mod version_check;
pub(crate) mod write;
pub(crate) mod wrong_port;
