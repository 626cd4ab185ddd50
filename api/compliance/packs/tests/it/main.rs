//! Tests that a pack verifies, and that tampered and forged ones do not.
#![allow(clippy::unwrap_used, clippy::panic, clippy::indexing_slicing, reason = "tests may fail loudly")]

mod history;
mod samples;
mod tampering;
