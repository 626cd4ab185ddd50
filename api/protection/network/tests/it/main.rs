//! Tests of a port with real connections on loopback. Clients at other addresses arrive through the PROXY protocol.

#![allow(
    clippy::unwrap_used,
    clippy::expect_used,
    clippy::panic,
    clippy::indexing_slicing,
    clippy::cast_possible_truncation,
    reason = "tests may fail loudly"
)]

mod addresses;
mod countries;
mod rules;
mod site;
