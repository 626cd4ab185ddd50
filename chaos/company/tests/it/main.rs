//! Short runs of the simulated company.

#![allow(clippy::unwrap_used, clippy::indexing_slicing, reason = "tests may fail loudly")]

mod history;
mod soak;
