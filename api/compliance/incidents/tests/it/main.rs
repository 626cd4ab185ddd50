//! Investigations of event sequences as `apply` writes them.
#![allow(clippy::unwrap_used, clippy::indexing_slicing, reason = "tests may fail loudly")]

mod events;
mod investigation;
