//! `ctl import`: turns the MCP servers in another product's file into a file of records. It talks to no server.
//!
//! `parse.rs` reads the file, one module per format converts it to the servers of `found.rs`, `records.rs` builds
//! records from those, and `report.rs` reports the rest. `redaction.rs` decides what may be a secret.

mod agentgateway;
mod bridge;
mod clients;
mod command;
mod contextforge;
mod fields;
mod found;
mod litellm;
mod litellm_models;
mod models;
mod parse;
mod records;
mod redaction;
mod report;
mod secrets_file;
mod text;
mod upstream;
mod variables;

pub(crate) use command::{ImportArgs, run};
