//! Tests of the documents of statements, and of templates.
#![allow(
    clippy::unwrap_used,
    clippy::panic,
    clippy::indexing_slicing,
    clippy::cast_possible_truncation,
    reason = "tests may fail loudly"
)]

mod documents;
mod fuzz;
mod samples;
mod templates;
