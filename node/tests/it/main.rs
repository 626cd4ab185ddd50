//! Black-box tests: real processes of the shipped binary, with real TLS and real MCP over loopback.
//!
//! `cluster.rs` starts and breaks clusters, `mcp.rs` and `http.rs` send requests to them, and `audit.rs` reads their
//! audit trails. Every other file tests one promise. Each cluster has ports of its own, so that a test that was killed
//! cannot disturb the next.

#![allow(
    clippy::unwrap_used,
    clippy::expect_used,
    clippy::panic,
    clippy::indexing_slicing,
    clippy::cast_possible_truncation,
    reason = "tests may fail loudly"
)]

mod access_reviews;
mod admin_calls;
mod archive;
mod attribution;
mod audit;
mod audit_resume;
mod backup;
mod backup_copy;
mod backup_prune;
mod backup_schedule;
mod backup_tamper;
mod bad_input;
mod budget_crowds;
mod budget_defaults;
mod budget_leaks;
mod budget_overrun;
mod budget_recall;
mod budget_refusals;
mod budgets;
mod call_digests;
mod capacity;
mod catching_up;
mod certificates;
mod clocks;
mod cluster;
mod coding_agents;
mod command_line;
mod command_reports;
mod console;
mod console_in_browser;
mod controls;
mod cost_retention;
mod costs;
mod crash;
mod crowd;
mod damaged_voters;
mod detection_rates;
#[cfg(target_os = "linux")]
mod disk_counts;
mod disk_low;
mod doctor;
mod encryption;
#[cfg(target_os = "linux")]
mod erasure;
mod failed_calls;
mod faults;
mod first_steps;
mod forming_with_kms;
#[cfg(feature = "sql")]
mod frameworks;
mod gate;
mod health;
mod http;
mod import;
mod incidents;
mod interop;
mod intrusion;
mod isolation;
mod joiner;
mod joining;
mod key_services;
mod kubernetes;
mod laptop;
mod ledger;
#[cfg(feature = "sql")]
mod legal_hold;
mod lifecycle;
mod listed;
mod load;
mod logins;
mod mail_addresses;
mod mcp;
mod membership;
mod metered_run;
mod model_clouds;
mod model_governance;
mod model_sdks;
mod model_setup;
mod models;
mod monitoring;
#[cfg(target_os = "linux")]
mod network;
mod next_start;
mod old_releases;
mod outbound;
mod packages;
mod packs;
mod pages;
mod peers;
mod people;
mod periods;
mod permits;
mod plan;
mod policy;
mod portable;
mod preload;
mod prices;
mod privacy;
mod proofs;
mod provisioning;
mod quotas;
mod recordings;
mod records;
mod regions;
mod released_directories;
mod residency;
mod rolling;
mod roster;
mod route_gates;
mod runbooks;
#[cfg(feature = "sql")]
mod sample_data;
mod sandbox;
mod scripts;
mod scripts_of_policy;
mod scrub;
mod secret_references;
mod session_quota;
mod sessions;
mod shared_clusters;
mod sick_node;
#[cfg(feature = "sql")]
mod sql;
mod statements;
mod steps;
mod stops;
mod supervision;
mod tokens;
mod torn_files;
mod tour;
mod transparency;
mod upgrade;
mod upgrade_from_release;
mod upstreams;
mod webhook_tls;
mod webhooks;
mod withdrawn_calls;
