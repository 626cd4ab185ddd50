//! The ports for clients, and their routes other than MCP: health, readiness and metrics. Also certificate expiry for all
//! ports.

pub mod admin_port;
pub mod certificates;
pub mod front;
pub mod health;
pub mod metrics;
pub mod network;
pub mod readiness;
