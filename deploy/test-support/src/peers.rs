//! Finds the *peers*: the third-party software that `cargo xtask test` installs for tests to run against.

use std::path::{Path, PathBuf};

/// Returns the root of the checkout.
pub fn repository() -> &'static Path {
    Path::new(env!("CARGO_MANIFEST_DIR")).ancestors().nth(2).unwrap()
}

/// Returns a file or directory of the peers. Panics if it is not installed.
pub fn peer_file(path: &str) -> PathBuf {
    let all = std::env::var_os("ONLY1MCP_PEERS").map_or_else(|| repository().join(".peers"), PathBuf::from);
    let path = all.join(path);
    path.canonicalize()
        .unwrap_or_else(|_| panic!("{} is missing: `cargo xtask peers --all` installs it", path.display()))
}

/// Returns the program that starts a peer.
pub fn peer(name: &str) -> PathBuf {
    peer_file(&format!("bin/{name}"))
}
