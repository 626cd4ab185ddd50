//! Tests of the model APIs' wire formats.
#![allow(
    clippy::unwrap_used,
    clippy::expect_used,
    clippy::panic,
    clippy::indexing_slicing,
    reason = "tests may fail loudly"
)]

mod answers;
mod bounds;
mod items;
mod kit;
mod prefixes;
mod requests;
mod rewrites;
mod usage;
