//! Sets up agents for a gateway: `only1 connect` edits their files, and `only1mcp ctl connect` and the console print settings.
//!
//! `agents.rs` says where each agent keeps its settings, and `settings.rs` what they become. No setting holds a secret.

mod agents;
mod command;
mod document;
mod journal;
mod managed;
mod models;
mod relay;
mod settings;
mod snippets;
#[cfg(test)]
mod tests;

pub use agents::Agent;
pub(crate) use agents::on_path;
pub(crate) use command::system_authorities;
pub use command::{ConnectArgs, run};
pub use document::read_settings;
pub(crate) use document::{leaves, parse_settings};
pub use models::{Model, ModelClient};
pub use relay::relay;
pub use settings::{CLAUDE_SWITCHES, RUN_AUTHORIZATION, Setup};
pub use snippets::{Endpoint, McpClient, origin};

/// The name of the MCP server and of the model provider in every agent.
pub(crate) const NAME: &str = "only1mcp";
