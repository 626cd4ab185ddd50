//! Tests that the measured limits are those that `apply` enforces, and that none is forgotten.
#![allow(
    clippy::unwrap_used,
    clippy::expect_used,
    clippy::panic,
    clippy::indexing_slicing,
    clippy::cast_possible_truncation,
    reason = "tests may fail loudly"
)]

#[allow(dead_code, reason = "shared with the tests of the domain")]
#[path = "../../../domain/tests/it/apply_records.rs"]
mod apply_records;
#[allow(dead_code, reason = "shared with the tests of the domain")]
#[path = "../../../domain/tests/it/apply_world.rs"]
mod apply_world;
mod coverage;
mod replicated;
