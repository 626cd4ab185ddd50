//! MCP servers behind the gateway: connections that carry raw messages.
//!
//! This module knows nothing about policy or client sessions. `pool` decides who uses which connection.

mod affinity;
mod balance;
mod bearer;
mod child;
mod client;
mod connection;
mod connection_health;
mod error;
mod exchange;
#[cfg(test)]
mod fuzz_tests;
mod gap;
mod group;
mod handshake;
mod held;
mod homes;
mod http;
mod id_scanner;
mod ids;
mod inflate;
mod launch;
mod lines;
mod link;
mod list_store;
mod listen;
mod metadata_cache;
mod modern;
mod openapi;
mod post;
mod process;
mod redirect;
mod retry;
mod running;
mod sent_tokens;
mod session_check;
mod spare;
mod sse;
mod sse_link;
pub(crate) mod state;
mod stderr;
mod stdio;
mod task;
mod wire;

pub(crate) use affinity::Affinity;
pub(crate) use balance::ModelCircuits;
pub use balance::ReplicaHealth;
pub(crate) use balance::{Replica, ReplicaId};
pub(crate) use client::HttpClient;
pub(crate) use connection::{Connection, Connector, SUBSCRIPTIONS_MAX};
pub(crate) use error::UpstreamError;
use exchange::{Exchange, Inbound};
pub(crate) use gap::GAP;
pub(crate) use handshake::{InitializeParams, UpstreamSession, implementation};
pub(crate) use held::Received;
pub(crate) use homes::{HomeGuard, HomeRequest, HostedProcesses, NODE_LOST};
pub(crate) use ids::{is_same_id, number_of};
pub(crate) use metadata_cache::{Audience, MetadataCache};
pub(crate) use retry::{BACKOFF, Retry};
pub(crate) use running::RunningProcesses;
pub(crate) use state::UpstreamState;
pub use state::{Health, UpstreamHealth};
pub(crate) use task::{Reconnect, outlives_session};
