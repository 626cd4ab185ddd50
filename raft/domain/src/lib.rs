//! The rules of Only1MCP: what the replicated state is, who may do what, and how the audit chain is
//! linked. All code here is deterministic: it uses no clock, no randomness, no file, no socket and no unordered map, so
//! equal inputs give equal bytes on every node.
//!
//! It never performs I/O and never logs. Start at `state/` (what is stored), `command.rs` (what can change it)
//! and `decide/` (who may do what). `only1mcp-apply` runs the commands.

#![deny(clippy::float_arithmetic)]

pub mod activity;
pub mod agent;
pub mod agent_session;
pub mod audit;
pub mod backoff;
pub mod command;
pub mod copy_on_write;
pub mod cost;
pub mod data_access;
pub mod decide;
pub mod erasable;
pub mod free_text;
pub mod groups;
pub mod hash;
pub mod hex;
pub mod ids;
pub mod inspection;
pub mod ledger;
pub mod limits;
pub mod lookup;
pub mod model;
pub mod money;
#[cfg(feature = "mutants")]
pub mod mutants;
pub mod outcome;
pub mod placement;
pub mod policy_history;
pub mod price;
pub mod query;
pub mod records;
pub mod redact;
pub mod row;
pub mod secret;
pub mod secret_reference;
pub mod standing;
pub mod state;
pub mod time;
pub mod tokens;

pub use outcome::{Applied, Effect, Outcome, Rejection};
pub use state::State;
