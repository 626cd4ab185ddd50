//! Valid records, a state under test, and sample secrets, for the tests of the domain and of the crates above it.

#![allow(
    clippy::unwrap_used,
    clippy::expect_used,
    clippy::panic,
    clippy::indexing_slicing,
    reason = "tests may fail loudly"
)]

pub mod apply_records;
pub mod apply_world;
pub mod oracle_records;
pub mod secrets;
