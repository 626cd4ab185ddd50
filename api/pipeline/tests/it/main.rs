//! Tests of the pipeline with a small protocol that is not MCP.
#![allow(clippy::unwrap_used, clippy::panic, clippy::indexing_slicing, reason = "tests may fail loudly")]

mod protocol;
mod skipped_steps;
mod steps;
mod tokens;
