//! Libraries that are preloaded into a node, to watch or delay its system calls.

use std::process::Command;

/// Builds the C code `source` with `link` as its macro `LINK`, and returns the library's path.
pub fn build_library(source: &str, link: &str) -> String {
    let (file, library, define) = (format!("{link}.c"), format!("{link}.so"), format!("-DLINK={link:?}"));
    std::fs::write(&file, source).unwrap();
    assert!(
        Command::new("cc")
            .args(["-shared", "-fPIC", &define, "-o", &library, &file])
            .status()
            .unwrap()
            .success()
    );
    library
}
