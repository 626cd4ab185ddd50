//! Tests with OpenLDAP's server.
#![allow(
    clippy::unwrap_used,
    clippy::expect_used,
    clippy::panic,
    clippy::indexing_slicing,
    reason = "tests may fail loudly"
)]

mod active_directory;
mod dialects;
mod groups;
mod logins;
mod scripted;
mod settings;
