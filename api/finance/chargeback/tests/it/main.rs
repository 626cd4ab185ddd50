//! Tests of the sums, rounding and terms of statements.
#![allow(
    clippy::unwrap_used,
    clippy::panic,
    clippy::indexing_slicing,
    clippy::cast_possible_truncation,
    reason = "tests may fail loudly"
)]

mod lines;
mod previews;
mod shares;
mod sums;
mod terms;
mod world;
