//! Tests of webhook delivery to real HTTP receivers on loopback, from an in-memory cluster with a real domain state.
#![allow(
    clippy::unwrap_used,
    clippy::expect_used,
    clippy::panic,
    clippy::indexing_slicing,
    clippy::cast_possible_truncation,
    reason = "tests may fail loudly"
)]

mod alerts;
mod buckets;
mod delivery;
mod intrusions;
mod mail;
mod memory;
mod node;
mod notices;
mod patients;
mod receiver;
mod recipients;
mod schedules;
mod sinks;
mod spikes;
mod standard;
mod takeover;
mod vendors;
