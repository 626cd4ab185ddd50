//! Tests of enforcement over a real replicated state in one process. Every call is decided, held for, journaled,
//! applied and settled as in a cluster of one node.
#![allow(
    clippy::unwrap_used,
    clippy::expect_used,
    clippy::panic,
    clippy::indexing_slicing,
    clippy::cast_possible_truncation,
    reason = "tests may fail loudly"
)]

mod alone;
mod counts;
mod fallback;
mod incarnations;
mod keys;
mod lifted_limits;
mod limits;
mod models;
mod money;
mod other_engines;
mod peer;
mod preview;
mod restarts;
mod routes;
mod session_permits;
mod tokens;
mod world;
