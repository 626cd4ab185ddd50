//! Tests of forecasts and spikes, on cost records and totals in memory.
#![allow(
    clippy::unwrap_used,
    clippy::indexing_slicing,
    clippy::cast_possible_truncation,
    reason = "tests may fail loudly"
)]

mod budgets;
mod profile;
mod spikes;
mod world;
