//! Helpers for the tests of any crate: fuzzing, golden files, the paths of peers, child processes, and sample data.
//!
//! It has no dependencies, so that it never delays a test's build. Helpers that need a crate of the product are in a
//! `test-support` directory beside that crate.

#![allow(
    clippy::unwrap_used,
    clippy::expect_used,
    clippy::panic,
    clippy::indexing_slicing,
    reason = "tests may fail loudly"
)]

pub mod country_database;
pub mod fuzz;
pub mod golden;
pub mod peers;
pub mod process;
pub mod specified_queries;
pub mod table;
