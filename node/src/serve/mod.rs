//! `only1mcp serve`: the lifecycle of one node.
//!
//! `run.rs` orders startup and shutdown, `member.rs` composes the node, and `control.rs` serves the local socket.
//! Each submodule is described in its `mod.rs`. The protocols that a node runs are in `node/protocols`.

pub(crate) mod backup;
mod check;
pub mod control;
mod first_key;
mod http;
mod member;
mod next_start;
mod peer_port;
pub mod ports;
mod run;
pub mod signals;
mod watch;

pub use check::check;
pub(crate) use check::check_start;
pub(crate) use only1mcp_node_protocols::encryption::progress::ReencryptionStatus;
pub(crate) use only1mcp_node_protocols::members::first_entry::{
    check as check_first_entry, check_certificate,
};
pub(crate) use only1mcp_node_protocols::members::form::socket_entry;
pub use only1mcp_node_protocols::members::form::{first_identity, form, registration};
pub use only1mcp_node_protocols::members::identity::Identity;
pub use only1mcp_node_protocols::members::timing_change::restart;
pub use only1mcp_node_protocols::retention;
pub use run::{Next, run};
