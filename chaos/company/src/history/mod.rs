//! Fills a data directory with the company's history, and measures the real binary on it. The benchmarks of `node` use it.

#![allow(
    clippy::unwrap_used,
    clippy::panic,
    clippy::indexing_slicing,
    clippy::disallowed_types,
    reason = "a benchmark may fail loudly, and measures real time"
)]

pub mod figures;
pub mod filled;
pub mod measure;
pub mod server;
