//! MCP over HTTP: the gateway between clients and the MCP servers behind it.
//!
//! Owns protocol, sessions, streams and upstream connections. It makes no policy decisions: who may do what, and when
//! an answer may leave, comes through [`only1mcp_pipeline`] and [`ports`]. It keeps no typed models of the messages that
//! pass through, so unknown fields reach the other side unchanged.
//! `gateway.rs` assembles the components, each of which owns its state.
//! Start at `http/post.rs` for the path of a request, at `call/run.rs` for the path of a call.

mod adoption;
mod call;
mod catalog;
mod config;
mod cookies;
mod crypto;
mod delivery;
mod dispatch;
mod gateway;
mod http;
mod inspection;
mod json;
mod lifecycle;
mod mask;
mod metrics;
mod peer_rpc;
mod placement;
mod pool;
pub mod ports;
mod probe;
mod protocol;
mod reconciler;
mod session;
mod sessionless;
mod shared;
mod tasks;
mod trace;
mod upstream;
mod waiting;

pub use self::http::{DedicatedCluster, GatewayHandle};
pub use config::{Collector, Config};
pub use gateway::Gateway;
pub use metrics::{CallsByName, LATENCY_BUCKETS_MS, MetricsSnapshot, TenantCalls, ToolCalls, UpstreamCalls};
pub use only1mcp_inspection::SchemaGap;
pub use only1mcp_services::{
    FIRST_TOKEN_BUCKETS_MS, GatewayServices, ModelHealth, ModelStatus, ProbeFailure, TOKEN_TYPES,
};
pub use probe::Probe;
pub use upstream::{Health, ReplicaHealth, UpstreamHealth};
