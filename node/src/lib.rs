//! The binary `only1mcp`: its commands, and the composition of a node from the other crates.
//!
//! This crate contains no policy and no protocol between nodes. Start at `cli.rs` (the commands) and `serve/` (how a node
//! is composed). `offline/` works on the data directory of a stopped node.

pub mod accelerated;
pub mod cli;
mod confine;
pub mod dev;
pub mod doctor;
pub mod keys;
mod log_loss;
mod offline;
mod print;
pub mod serve;
#[cfg(feature = "sql")]
mod sql_engine;
mod telemetry;
mod witness;

pub use only1mcp_config as config;
pub use only1mcp_ctl::{self as ctl, audit_verify};
pub use only1mcp_demo as demo;
pub use only1mcp_tls::{host, pki, tls};
