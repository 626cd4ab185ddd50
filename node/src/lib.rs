//! The node: configuration, composition, TLS, telemetry, and the commands of the binary `only1mcp`.
//!
//! This crate contains no policy. Start at `cli.rs` (the commands) and `serve/` (how a node is composed). `offline/`
//! works on the data directory of a stopped node.

pub mod accelerated;
pub mod cli;
pub mod config;
mod confine;
pub mod dev;
pub mod doctor;
#[cfg(test)]
#[path = "../../proto/tests/it/golden_file.rs"]
mod golden_file;
pub mod keys;
mod log_loss;
mod offline;
mod print;
pub mod serve;
#[cfg(feature = "sql")]
mod sql_engine;
mod telemetry;
mod test_settings;
mod witness;

pub use only1mcp_ctl::{self as ctl, audit_verify};
pub use only1mcp_demo as demo;
pub use only1mcp_tls::{host, pki, tls};
