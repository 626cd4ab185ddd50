//! `only1mcp keys`: manages the keys of a node on this host. Key providers and key rings are in the crate
//! `only1mcp-keys`.

mod command;
mod create;
mod locked;

pub use command::{KeysArgs, run};
pub use only1mcp_keys::{KeysConfig, Source, open, source, table_context};
