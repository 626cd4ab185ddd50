//! Runs the `only1` binary without a gateway. These tests run on every system that it is built for.

#![allow(clippy::unwrap_used, clippy::indexing_slicing, clippy::panic, reason = "tests may fail loudly")]

mod logins;
