//! Tests of SCIM by the requests that directories send, over a store in memory.
#![allow(
    clippy::unwrap_used,
    clippy::expect_used,
    clippy::panic,
    clippy::indexing_slicing,
    reason = "tests may fail loudly"
)]

mod bounds;
mod bulk;
mod fuzz;
mod memory;
mod peer;
mod removals;
mod searches;
mod vendors;
mod writes;
