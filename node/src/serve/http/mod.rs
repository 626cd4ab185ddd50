//! The HTTP port's routes other than MCP: health, readiness and metrics, and certificate expiry for all ports.

pub mod certificates;
pub mod front;
pub mod health;
pub mod metrics;
pub mod readiness;
