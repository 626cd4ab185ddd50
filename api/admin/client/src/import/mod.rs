//! Reads the MCP servers in another product's file: `file.rs` for `ctl import`, `pasted.rs` for the console.
//!
//! `parse.rs` reads the file, one module per format converts it to the servers of `found.rs`, `records.rs` builds
//! records from those, and `report.rs` reports the rest. `redaction.rs` decides what may be a secret.

mod agentgateway;
mod bridge;
mod clients;
mod contextforge;
mod encoding;
mod fields;
mod file;
mod found;
mod litellm;
mod litellm_models;
mod models;
mod parse;
mod pasted;
mod placeholders;
mod records;
mod redaction;
mod report;
mod snippet;
mod text;
mod upstream;
mod variables;

pub use file::{Format, Import};
pub use pasted::{Pasted, PastedServer};
pub use redaction::{masked_address, masked_command};
pub use report::{Report, printable};
pub use variables::{Origin, Variable, Variables};
