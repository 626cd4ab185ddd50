//! Tests of the bytes on disk and on the wire: every kind of value is encoded and decoded, stored forms are compared
//! byte by byte, and invalid input is refused.
#![allow(
    clippy::unwrap_used,
    clippy::expect_used,
    clippy::panic,
    clippy::indexing_slicing,
    clippy::cast_possible_truncation,
    reason = "tests may fail loudly"
)]

mod attribution;
mod checkers;
mod clock;
mod data_protection;
mod descriptors;
mod flow;
mod gen_activity;
mod gen_alone;
mod gen_archive_key;
mod gen_backup;
mod gen_catalog;
mod gen_command;
mod gen_controls;
mod gen_corrections;
mod gen_cost;
mod gen_epoch;
mod gen_handling;
mod gen_homes;
mod gen_interop;
mod gen_leases;
mod gen_ledger;
mod gen_model;
mod gen_past;
mod gen_people;
mod gen_policy;
mod gen_record;
mod gen_resident;
mod gen_retention;
mod gen_reviews;
mod gen_row;
mod gen_sandbox;
mod gen_schedules;
mod gen_sinks;
mod gen_statements;
mod gen_subject;
mod gen_tags;
mod gen_token;
mod gen_webhook;
mod golden;
mod incidents;
mod infrastructure;
mod inspection;
mod intrusion;
mod invalid_input;
mod model;
mod model_providers;
mod network;
mod price_variants;
mod purged_costs;
mod random;
mod recording;
mod released;
mod round_trip;
mod secrets;
mod self_service;
mod vacated;
