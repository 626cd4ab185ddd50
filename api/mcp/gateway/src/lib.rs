//! MCP over HTTP: the server on top of the gateway's protocol, upstream and session crates.
//!
//! It makes no policy decisions: who may do what, and when an answer may leave, comes through [`only1mcp_pipeline`] and
//! [`ports`]. `gateway.rs` assembles the components, each of which owns its state.
//! Start at `http/post.rs` for the path of a request, at `call/run.rs` for the path of a call.

mod adoption;
mod call;
mod catalog;
mod checker_client;
mod dispatch;
mod failure;
mod gateway;
mod http;
mod mask;
mod metrics;
mod pipeline_host;
pub mod ports;
mod probe;
mod reconciler;
mod request;
mod sessionless;
mod shared;
mod tasks;
mod trace;
mod waiting;

pub use self::http::{DedicatedCluster, GatewayHandle};
pub use gateway::Gateway;
pub use metrics::{CallsByName, LATENCY_BUCKETS_MS, MetricsSnapshot, TenantCalls, ToolCalls, UpstreamCalls};
pub use only1mcp_inspection::SchemaGap;
pub use only1mcp_mcp_runtime::{Collector, Config};
pub use only1mcp_mcp_upstreams::{Health, ReplicaHealth, UpstreamHealth};
pub use only1mcp_services::{
    FIRST_TOKEN_BUCKETS_MS, GatewayServices, ModelHealth, ModelStatus, ProbeFailure, TOKEN_TYPES,
};
pub use probe::Probe;
