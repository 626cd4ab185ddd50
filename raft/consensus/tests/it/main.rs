//! Consensus over real sockets on loopback, several nodes in one process, on disks in memory.
#![allow(
    clippy::unwrap_used,
    clippy::expect_used,
    clippy::panic,
    clippy::indexing_slicing,
    clippy::cast_possible_truncation,
    reason = "tests may fail loudly"
)]

mod address_change;
mod archive;
mod clock;
mod cluster;
mod compare;
mod compression;
mod cost_files;
mod damaged_voters;
mod faults;
mod fixture;
mod fixture_analytics;
mod fixture_authority;
mod fixture_compliance;
mod fixture_console;
mod fixture_content;
mod fixture_costs;
mod fixture_delegation;
mod fixture_group_roles;
mod fixture_growth;
mod fixture_held_calls;
mod fixture_homes;
mod fixture_identity;
mod fixture_infrastructure;
mod fixture_interop;
mod fixture_listed;
mod fixture_logins;
mod fixture_models;
mod fixture_policy;
mod fixture_protection;
mod fixture_redating;
mod fixture_runs;
mod fixture_sessions;
mod fixture_sinks;
mod fixture_stops;
mod fixture_succession;
mod fixture_upstreams;
mod indexes;
mod join_cost;
mod large_batches;
mod membership;
mod peers;
mod reads;
mod retention;
mod segments;
mod spender;
mod stored_once;
mod world;
