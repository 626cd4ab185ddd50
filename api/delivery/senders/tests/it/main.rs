//! Tests of the senders: mail against a real server, SMS by what is asked and how answers are read.
#![allow(
    clippy::unwrap_used,
    clippy::expect_used,
    clippy::panic,
    clippy::indexing_slicing,
    reason = "tests may fail loudly"
)]

mod mail;
mod oauth;
mod slow_servers;
mod sms;
