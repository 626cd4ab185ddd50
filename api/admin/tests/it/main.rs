//! Tests of administration over real gRPC on loopback, against an in-memory cluster with a real domain state.
#![allow(
    clippy::unwrap_used,
    clippy::expect_used,
    clippy::panic,
    clippy::indexing_slicing,
    clippy::cast_possible_truncation,
    reason = "tests may fail loudly"
)]

mod approvals;
mod audit;
mod audit_calls;
mod audit_index;
mod audit_long;
mod audit_search;
mod backup;
mod budgets;
mod cost_breakdown;
mod cost_history;
mod cost_repair;
mod cost_repair_budgets;
mod cost_repair_world;
mod costs;
mod coverage;
mod directory;
mod endings;
mod errors;
mod escalation;
mod exemptions;
mod first_prices;
mod frameworks;
mod gate;
mod generated_trail;
mod groups;
mod json;
mod keys;
mod leaks;
mod memory;
mod memory_indexes;
mod memory_secrets;
mod memory_totals;
mod model_providers;
mod no_recordings;
mod no_sinks;
mod outside;
mod pages;
mod policy;
mod price_checks;
mod prices;
mod privacy;
mod progress;
mod proofs;
mod purged_files;
mod questions;
mod raw;
mod records;
mod replacement;
mod request_bounds;
mod retention;
mod samples;
mod schedules;
mod scripted_engine;
mod scripted_gateway;
mod secret_references;
mod self_service;
mod settings;
mod sink_defaults;
mod sql;
mod statements;
mod statements_apply;
mod stops;
mod tenants;
mod tool_settings;
mod tools;
mod traffic;
mod trail_columns;
mod transport;
mod upstream_limits;
mod upstream_sandbox;
mod upstreams;
mod warnings;
mod watch;
mod webhooks;
mod world;
mod writes;
