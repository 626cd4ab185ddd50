//! The client of the admin API: connection, failover between nodes, and writes.

mod failover;
pub(crate) mod long_operation;
pub(crate) mod newer_fields;
pub(crate) mod outbound;
mod progress;
pub(crate) mod session;
pub(crate) mod write;
pub(crate) mod wrong_port;
