//! Connections to the MCP servers and HTTP APIs behind the gateway. They carry raw messages.
//!
//! It knows nothing of policy or client sessions, and does not decide who uses which connection.
//! Start at `connection/state.rs`; `link.rs` chooses the transport and the protocol version.

mod balance;
mod client;
mod connection;
mod connector;
mod error;
mod exchange;
#[cfg(test)]
mod fixtures;
#[cfg(test)]
mod fuzz_tests;
mod handshake;
mod homes;
mod http;
mod install;
mod link;
mod metadata_cache;
mod modern;
mod ports;
mod process;
mod retry;
mod running;
mod state;

pub use balance::{Health, ModelCircuits, Replica, ReplicaHealth, ReplicaId, UpstreamHealth};
pub use client::HttpClient;
pub use connection::{Affinity, Connection, Received, Reconnect, fetch, outlives_session};
pub use connector::Connector;
pub use error::UpstreamError;
pub use exchange::{GAP, is_same_id, number_of};
pub use handshake::{InitializeParams, UpstreamSession};
pub use homes::{HostedProcesses, NODE_LOST};
pub use metadata_cache::{Audience, MetadataCache};
pub use ports::{Confinement, UpstreamAccess, UpstreamDirectory};
pub use process::{HomeGuard, HomeRequest};
pub use retry::{BACKOFF, Retry};
pub use state::UpstreamState;
