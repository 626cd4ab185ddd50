//! The administrative interface: gRPC services over small ports.
//!
//! This crate handles administrative requests (credentials, authority, consistency, command ids, pages, errors) and
//! builds the services' messages. It decides nothing itself: the evaluator of `only1mcp-domain` authorizes requests,
//! and every change is a command that the domain applies. It never sees consensus or storage. Start at `core.rs` (the
//! steps that all RPCs share), `authority.rs` (the permission that each needs) and `write.rs` (how a change is made
//! exactly once).

mod approvals;
mod audit;
mod audit_event;
pub mod authority;
mod authzen;
mod background;
mod backup;
mod budgets;
mod call;
mod cluster;
mod core;
mod costs;
mod credential;
mod decisions;
mod envoy;
pub mod error;
mod guard;
mod health;
mod hex;
mod long_read;
mod not_enforced;
mod outside;
mod page;
mod people;
mod permission_names;
mod policy;
pub mod ports;
mod prices;
mod principals;
mod records;
mod roles;
mod routes;
mod sinks;
mod subjects;
mod tenants;
mod upstream_record;
mod upstreams;
mod webhooks;
mod wire;
mod write;

pub use backup::{BackupImage, BackupPort};
pub use routes::{SERVICES, routes};
