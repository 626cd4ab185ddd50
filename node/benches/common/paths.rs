//! Where benchmarks keep their files, and find the programs that they compare with.

use std::path::{Path, PathBuf};

/// Creates a temporary directory on the disk of the build directory. `/tmp` may be in memory, where fsync costs nothing.
pub fn temp_dir() -> tempfile::TempDir {
    tempfile::Builder::new().prefix("bench-").tempdir_in(env!("CARGO_TARGET_TMPDIR")).unwrap()
}

/// Returns the path of a program to compare with: the one that `cargo xtask bench` found, or without xtask the one in
/// `PATH`.
pub fn program(name: &str) -> PathBuf {
    match std::env::var_os("ONLY1MCP_PEERS") {
        Some(peers) => Path::new(&peers).join("bin").join(name),
        None => PathBuf::from(name),
    }
}
