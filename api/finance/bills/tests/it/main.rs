//! Tests of reading bills, and of comparing them with recorded costs.
#![allow(clippy::unwrap_used, clippy::indexing_slicing, reason = "tests may fail loudly")]

mod compare;
mod fuzz;
mod providers;
mod read;
