//! Tests of both renderings, on literal result rows.
#![allow(
    clippy::unwrap_used,
    clippy::expect_used,
    clippy::panic,
    clippy::indexing_slicing,
    clippy::cast_possible_truncation,
    reason = "tests may fail loudly"
)]

mod fuzz;
mod rendering;
mod samples;
mod sources;
