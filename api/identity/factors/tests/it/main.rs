//! Tests of the factors: against published vectors, their stored forms, and a real browser.
#![allow(
    clippy::unwrap_used,
    clippy::expect_used,
    clippy::panic,
    clippy::indexing_slicing,
    reason = "tests may fail loudly"
)]

mod browser;
mod codes;
mod passkeys;
mod passwords;
mod stored;
