//! The Statements service: closing months, and reading their statements from the audit trail.
//!
//! `only1mcp-chargeback` computes statements and `only1mcp-statements` renders them. `close.rs` and `stored.rs` connect
//! them to the cluster, for the RPCs in `handlers.rs` and for the node's own jobs in `port.rs`.

mod close;
pub(crate) mod handlers;
mod port;
pub(crate) mod provider;
mod render;
mod stored;

pub(crate) use close::{close_overdue, newest, step_deadline};
pub use port::NodeStatements;
pub(crate) use render::check_policy;
