//! MCP over HTTP: the gateway between clients and the MCP servers behind it.
//!
//! Owns protocol, sessions, streams and upstream connections. It makes no policy decisions: who may do what, and when
//! an answer may leave, comes through [`ports`]. It keeps no typed models of the messages that pass through, so unknown
//! fields reach the other side unchanged.
//! Start at `http/post.rs` for the path of a request, at `call/run.rs` for the path of a call.

mod adoption;
mod call;
mod caller_headers;
mod catalogue;
mod config;
mod dispatch;
mod gateway;
mod http;
mod inner;
mod instructions;
mod json;
mod listing;
mod lists;
mod mask;
mod metrics;
mod outbound;
mod places;
pub mod ports;
mod probe;
mod protocol;
mod reach;
mod relay;
mod revoke;
mod session;
mod sessionless;
mod tasks;
mod tool_names;
mod trace;
mod trial;
mod unsolicited;
mod upstream;
mod upstream_login;
mod waiting;
mod warm;

pub use self::http::OwnCluster;
pub use config::{Collector, Config};
pub use gateway::Gateway;
pub use metrics::{CallsByName, LATENCY_BUCKETS_MS, MetricsSnapshot, TenantCalls, ToolCalls, UpstreamCalls};
pub use outbound::Outbound;
pub use probe::{Probe, ProbeFailure};
pub use upstream::{Health, UpstreamHealth};
