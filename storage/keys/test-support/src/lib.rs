//! Starts the key services that tests run against: a simulated AWS KMS, SoftHSM and Vault.

#![allow(
    clippy::unwrap_used,
    clippy::expect_used,
    clippy::panic,
    clippy::indexing_slicing,
    reason = "tests may fail loudly"
)]

pub mod moto;
pub mod softhsm;
pub mod vault_server;
