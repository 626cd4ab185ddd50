//! `apply` builds on the other modules of the crate; none of them imports it.

use std::fs;
use std::path::{Path, PathBuf};

fn files_under(path: PathBuf) -> Vec<PathBuf> {
    if !path.is_dir() {
        return vec![path];
    }
    fs::read_dir(path).unwrap().flat_map(|entry| files_under(entry.unwrap().path())).collect()
}

#[test]
fn no_module_imports_apply() {
    let src = Path::new(env!("CARGO_MANIFEST_DIR")).join("src");
    let mut files = files_under(src.clone());
    files.retain(|file| !file.starts_with(src.join("apply")));
    assert!(files.contains(&src.join("state.rs")));
    for file in files {
        let source = fs::read_to_string(&file).unwrap();
        for line in source.lines().filter(|line| !line.trim_start().starts_with("//")) {
            let imports_apply = line.contains("apply::") || line.contains("::apply");
            assert!(!imports_apply, "{} depends on `apply`: {line}", file.display());
        }
    }
}
