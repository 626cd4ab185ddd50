//! The administrative interface: gRPC services over small ports.
//!
//! This crate handles administrative requests (credentials, authority, consistency, command ids, pages, errors) and
//! builds the services' messages. It decides nothing itself: the evaluator of `only1mcp-domain` authorizes requests,
//! and every change is a command that the domain applies. It never sees consensus or storage. Start at `gate` (what
//! every request passes first), `core.rs` (the steps that all RPCs share), `rpc/table.rs` (the authority and handler of
//! each) and `write.rs` (how a change is made exactly once).

mod actor;
mod alerts;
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
mod controls;
mod core;
mod costs;
mod credential;
mod data_access;
mod decisions;
mod envoy;
pub mod error;
mod external;
mod gate;
mod health;
mod incidents;
mod json_transport;
mod long_read;
mod model_aliases;
mod model_info;
mod not_enforced;
mod order_by;
mod outlook;
mod packs;
mod page;
mod patterns;
mod people;
mod permission_names;
mod policy;
pub mod ports;
mod prices;
mod principals;
mod privacy;
mod progress;
mod public;
mod read_ahead;
mod recordings;
mod records;
mod reporting_calendar;
mod reviews;
mod roles;
mod routes;
mod rpc;
mod schedules;
mod search;
mod self_service;
mod sinks;
mod sql;
mod statements;
mod steps;
mod subjects;
mod tenants;
mod tool_settings;
mod tools;
mod traffic;
mod trail_columns;
mod unsaved;
mod upstream_homes;
mod upstream_limits;
mod upstream_record;
mod upstreams;
mod watch;
mod webhooks;
mod wire;
mod wording;
mod write;

pub use backup::{BackupImage, BackupPort, ChunkRead, backup_schedule};
pub use budgets::earlier::count_earlier_usage;
pub use controls::job::check_controls;
pub use costs::derived::{maintain_cost_columns, maintain_cost_totals};
pub use costs::upkeep::keep_costs_current;
pub use json_transport::openapi_document;
pub use public::public_routes;
pub use routes::routes;
pub use rpc::SERVICES;
pub use schedules::ScheduledReports;
pub use statements::NodeStatements;
pub use subjects::key_table::key_table_pages;
pub use traffic::port::maintain_call_summaries;
pub use trail_columns::maintain_audit_columns;
