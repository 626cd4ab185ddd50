//! The layout rules, which no linter checks: the length of files, the directories and files at the top level,
//! test settings in benchmarks, modules included by path, the layers of crates, and the imports of the MCP gateway.

use std::collections::BTreeSet;
use std::path::Path;

use anyhow::{Context, Result};

use crate::gateway_imports::{Imports, used_by_model_proxy};
use crate::{conversions, layers, mechanisms, workspace};

/// The most lines that a file may have. A longer one has more than one subject and must be split.
const FILE_LINES_MAX: usize = 700;

/// The top-level directories. `raft/DESIGN.md` says what each is for. A new one changes the architecture.
const DIRECTORIES: [&str; 7] = ["api", "chaos", "deploy", "node", "proto", "raft", "storage"];

/// The files that may be at the top level, besides dot files.
const FILES: [&str; 4] = ["Cargo.lock", "Cargo.toml", "LICENSE", "README.md"];

/// Files of any length, because they are generated or legal texts.
const ANY_LENGTH: [&str; 4] = ["Cargo.lock", "LICENSE", "package-lock.json", "kubernetes/full.yaml"];

/// Returns one sentence for each broken rule. Files that git ignores are not checked.
pub fn broken_rules(root: &Path) -> Result<Vec<String>> {
    let files = workspace::files()?;
    let metadata = workspace::metadata(root)?;
    let mut broken = layers::broken_rules(&metadata);
    broken.extend(used_by_model_proxy(&metadata));
    let mut imports = Imports::default();
    let mut top_level = BTreeSet::new();
    for name in files.iter().map(String::as_str) {
        top_level.insert(name.split_once('/').map_or((name, false), |(top, _)| (top, true)));
        let path = root.join(name);
        if ANY_LENGTH.iter().any(|end| path.ends_with(end)) {
            continue;
        }
        let bytes = std::fs::read(&path).with_context(|| format!("cannot read {name}"))?;
        broken.extend(too_long(name, &bytes));
        broken.extend(mechanisms::broken_rules(name, &bytes));
        broken.extend(conversions::broken_rules(name, &bytes));
        broken.extend(test_setting_in_benchmark(name, &bytes));
        broken.extend(module_by_path(name, &bytes));
        imports.add_file(name, &bytes);
    }
    broken.extend(imports.broken_rules());
    broken.extend(top_level.into_iter().filter_map(|(name, is_directory)| misplaced(name, is_directory)));
    Ok(broken)
}

fn too_long(name: &str, bytes: &[u8]) -> Option<String> {
    // Binary fixtures have no lines.
    let text = std::str::from_utf8(bytes).ok()?;
    let lines = text.lines().count();
    (lines > FILE_LINES_MAX)
        .then(|| format!("{name} has {lines} lines; split it, {FILE_LINES_MAX} is the most a file may have"))
}

/// Release builds ignore test settings, so such a benchmark would not measure what it claims.
fn test_setting_in_benchmark(name: &str, bytes: &[u8]) -> Option<String> {
    (name.contains("/benches/") && String::from_utf8_lossy(bytes).contains("ONLY1MCP_TEST_"))
        .then(|| format!("{name} uses an ONLY1MCP_TEST_* variable, which release builds ignore"))
}

/// A file that is included by its path is compiled once for each user, and cargo does not know what it depends on.
fn module_by_path(name: &str, bytes: &[u8]) -> Option<String> {
    let text = std::str::from_utf8(bytes).ok().filter(|_| name.ends_with(".rs"))?;
    let number = text.lines().position(|line| line.trim_start().starts_with("#[path"))? + 1;
    Some(format!(
        "{name}:{number} includes a module by its path; share test code through a `test-support` crate"
    ))
}

fn misplaced(name: &str, is_directory: bool) -> Option<String> {
    let is_allowed = if is_directory { DIRECTORIES.contains(&name) } else { FILES.contains(&name) };
    (!is_allowed && !name.starts_with('.')).then(|| {
        format!("{name} does not belong at the top level; the directories are {}", DIRECTORIES.join(", "))
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn file_may_have_700_lines_at_most() {
        assert_eq!(too_long("a.rs", "x\n".repeat(FILE_LINES_MAX).as_bytes()), None);
        assert!(too_long("a.rs", "x\n".repeat(FILE_LINES_MAX + 1).as_bytes()).unwrap().contains("701 lines"));
        assert_eq!(too_long("a.bin", &[0xff; 2_000]), None);
    }

    #[test]
    fn benchmarks_may_not_use_test_settings() {
        let source = br#"command.env("ONLY1MCP_TEST_DAYS_AHEAD", "1");"#;
        assert!(test_setting_in_benchmark("chaos/benchmarks/benches/pack/mod.rs", source).is_some());
        assert_eq!(test_setting_in_benchmark("node/tests/it/proofs.rs", source), None);
        assert_eq!(test_setting_in_benchmark("chaos/benchmarks/benches/pack/mod.rs", b"ONLY1MCP_KEY"), None);
    }

    #[test]
    fn only_known_names_and_dot_files_are_top_level() {
        assert_eq!(misplaced("raft", true), None);
        assert_eq!(misplaced(".ci", true), None);
        assert_eq!(misplaced("README.md", false), None);
        assert!(misplaced("utils", true).is_some());
        assert!(misplaced("raft", false).is_some(), "a file must not have a directory's name");
        assert!(misplaced("notes.txt", false).is_some());
    }

    #[test]
    fn module_included_by_path_is_refused() {
        let source = b"mod a;\n    #[path = \"../b.rs\"]\nmod b;";
        for name in ["node/tests/it/main.rs", "node/src/lib.rs", "chaos/benches/a.rs"] {
            assert!(module_by_path(name, source).unwrap().starts_with(&format!("{name}:2 ")));
        }
        assert_eq!(module_by_path("deploy/manual/a.md", source), None);
        assert_eq!(module_by_path("node/src/lib.rs", b"// Not `#[path]`.\nmod a;"), None);
    }
}
