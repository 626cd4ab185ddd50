//! Where benchmarks keep their files, and find the programs that they compare with.

use std::path::{Path, PathBuf};
use std::sync::LazyLock;

/// Returns the path of the `only1mcp` that `cargo xtask bench` has built with this benchmark's profile.
pub fn binary() -> &'static str {
    static PATH: LazyLock<String> = LazyLock::new(|| {
        let path = std::env::current_exe().unwrap().parent().unwrap().with_file_name("only1mcp");
        path.into_os_string().into_string().unwrap()
    });
    &PATH
}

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
