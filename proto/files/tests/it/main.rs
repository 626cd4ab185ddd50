//! Tests of the package as its users see it: files in, records out, and back.

#![allow(
    clippy::unwrap_used,
    clippy::expect_used,
    clippy::panic,
    clippy::indexing_slicing,
    clippy::cast_possible_truncation,
    reason = "tests may fail loudly"
)]

mod authentication;
mod bounds;
mod compliance;
mod cost_reporting;
mod directory;
mod fuzz;
mod meaning;
mod readers;
mod references;
mod round_trip;
mod schema;
mod specification;
mod waf;
mod world;
