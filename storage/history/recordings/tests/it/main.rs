//! Recorders with real encryption, on disks in memory, which call each other directly. Time is paused.
#![allow(
    clippy::unwrap_used,
    clippy::indexing_slicing,
    clippy::panic,
    clippy::cast_possible_truncation,
    reason = "tests"
)]

mod copies;
mod limits;
mod world;
