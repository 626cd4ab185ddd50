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

/// The path of something in the kit of peers.
fn peer(name: &str) -> std::path::PathBuf {
    let beside = concat!(env!("CARGO_MANIFEST_DIR"), "/../../../.peers");
    let kit = std::env::var_os("ONLY1MCP_PEERS").unwrap_or_else(|| beside.into());
    let path = std::path::Path::new(&kit).join(name);
    assert!(path.exists(), "{} is not there: run `cargo xtask test`, which installs it", path.display());
    path.canonicalize().unwrap()
}
