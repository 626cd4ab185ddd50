//! Checks the import rules between the gateway's modules.

use std::fs;
use std::path::Path;

/// The modules that `upstream/` may use. None of them knows about calls or client sessions.
const BELOW_UPSTREAM: &[&str] = &[
    "config",
    "cookies",
    "crypto",
    "fuzz_kit",
    "json",
    "lifecycle",
    "placement",
    "ports",
    "protocol",
    "reach",
    "trace",
    "upstream",
];

/// `depth`: the number of modules between `upstream` and the files in `directory`.
fn check_imports(directory: &Path, depth: usize) {
    for entry in fs::read_dir(directory).unwrap() {
        let path = entry.unwrap().path();
        if path.is_dir() {
            check_imports(&path, depth + 1);
            continue;
        }
        let source = fs::read_to_string(&path).unwrap();
        for rest in source.split("crate::").skip(1) {
            let module = rest.split(|c: char| !c.is_alphanumeric() && c != '_').next().unwrap();
            assert!(BELOW_UPSTREAM.contains(&module), "{} uses crate::{module}", path.display());
        }
        let to_root = "super::".repeat(depth + if path.ends_with("mod.rs") { 1 } else { 2 });
        assert!(!source.contains(&to_root), "{} leaves upstream/ through {to_root}", path.display());
    }
}

#[test]
fn upstream_imports_neither_call_nor_session() {
    check_imports(&Path::new(env!("CARGO_MANIFEST_DIR")).join("src/upstream"), 0);
}
