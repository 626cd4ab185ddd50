//! Adapters between the node's components: each implements one component's port with another.

pub mod admin;
pub mod archive;
pub mod backup;
pub mod console;
pub mod derived;
pub mod gateway;
pub mod issuers;
pub mod leases;
pub mod log_damage;
pub mod processes;
pub mod proofs;
pub mod recordings;
pub mod secrets;
pub mod sinks;
pub mod sql;
pub mod start_page;
pub mod totals;
pub mod wall_clock;
