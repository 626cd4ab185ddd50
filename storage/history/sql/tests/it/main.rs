//! Tests of the engine together with the tables, over pipes. `node/tests/it/sql.rs` tests the real process.
#![allow(
    clippy::unwrap_used,
    clippy::expect_used,
    clippy::panic,
    clippy::indexing_slicing,
    clippy::cast_possible_truncation,
    reason = "tests may fail loudly"
)]

mod cost_files;
mod differential;
mod extensions;
mod generator;
mod language;
mod node;
mod postgres;
mod sample;
mod summaries;
