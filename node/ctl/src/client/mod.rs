//! The client of the admin API: connection, failover between nodes, and writes.

mod failover;
pub(crate) mod long_operation;
pub(crate) mod outbound;
mod progress;
mod public;
pub(crate) mod session;
pub(crate) mod write;
mod write_check;
pub(crate) mod wrong_port;
