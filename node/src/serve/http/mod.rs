//! The HTTP port beside MCP: health, readiness, metrics, and the certificates of all ports.

pub mod certificates;
pub mod front;
pub mod health;
pub mod metrics;
pub mod readiness;
