//! Writes `THIRD-PARTY`, the notices of everything in the binary that others made, and refuses an incomplete one.
//!
//! Most texts come from the crates' archives. `deploy/notices` supplies what those lack.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Write as _;
use std::path::{Path, PathBuf};

use anyhow::{Context, Result, ensure};
use serde_json::Value;

use super::crates::{Crate, Crates};
use super::tree;
use crate::workspace::{self, list, text_of};

const INDEX: &str = "deploy/notices/index.json";
/// How the names of license files, and of directories of them, begin.
const LICENSES: [&str; 4] = ["LICENSE", "LICENCE", "UNLICENSE", "COPYING"];
/// The same for files that accompany a license but do not replace it.
const ATTRIBUTIONS: [&str; 2] = ["COPYRIGHT", "NOTICE"];
/// Files of these types often come from elsewhere, and no package manager records it.
const ASSETS: [&str; 12] = [
    ".ttf", ".otf", ".woff", ".woff2", ".svg", ".png", ".jpg", ".webp", ".ico", ".mmdb", ".min.js",
    ".min.css",
];

/// Errors: the notices of this checkout are incomplete.
pub fn check_notices() -> Result<()> {
    render(&Crates::of_product()?).map(drop)
}

/// Lists embedded works and crates, and then each legal text once.
/// Errors: a crate or asset has no notice, or the index is stale.
pub fn render(crates: &Crates) -> Result<String> {
    let root = workspace::root()?;
    let index: Value = serde_json::from_str(&tree::read(&root.join(INDEX))?).context(INDEX)?;
    let problems = problems(&index, crates, &workspace::files()?)?;
    ensure!(
        problems.is_empty(),
        "third-party notices are incomplete; update {INDEX}:\n{}",
        problems.join("\n")
    );

    let supplied = |entry: &Value| -> Result<String> {
        let file = match text_of(entry, "license").as_str() {
            "Apache-2.0" => root.join("LICENSE"),
            license => root.join(INDEX).with_file_name(format!("{license}.txt")),
        };
        Ok(format!("{}\n\n{}", text_of(entry, "notice"), tree::read(&file)?.trim_end()))
    };
    let mut texts = BTreeMap::<String, BTreeSet<String>>::new();
    let mut page = "Only1MCP includes these works.\n\n".to_owned();
    for work in list(&index, "embedded") {
        writeln!(page, "{}: {}", text_of(work, "name"), text_of(work, "notice"))?;
        if work.get("license").is_some() {
            texts.entry(supplied(work)?).or_default().insert(text_of(work, "name"));
        }
    }
    page += "\nIt includes these crates, unmodified. Their source code is at the addresses given.\n\n";
    for ((name, version), known) in crates.of_others() {
        let license = known.licence.as_deref().unwrap_or("see below");
        writeln!(page, "{name} {version} ({license}): https://crates.io/crates/{name}/{version}")?;
        let own = legal_files(&known.directory, false)?.into_iter().map(|file| tree::read(&file));
        for text in own.chain(supplement(&index, name).map(supplied)) {
            texts.entry(text?.trim().to_owned()).or_default().insert(format!("{name} {version}"));
        }
    }
    for (text, users) in texts {
        write!(page, "\n======== Applies to:\n{}\n========\n\n{text}\n", Vec::from_iter(users).join("\n"))?;
    }
    Ok(page)
}

fn problems(index: &Value, crates: &Crates, files: &[String]) -> Result<Vec<String>> {
    let mut problems = Vec::new();
    for ((name, version), known) in crates.of_others() {
        match supplement(index, name).map(|entry| text_of(entry, "license")) {
            Some(license) if !offers(known, &license) => {
                problems.push(format!("{name} {version} is not licensed under {license}"));
            }
            None if !has_license_file(&known.directory)? => {
                problems.push(format!("{name} {version} has no license file"));
            }
            Some(_) | None => {}
        }
    }
    let entries = list(index, "without_license_file").chain(list(index, "embedded"));
    for listed in entries.flat_map(|entry| names(entry, "crates")) {
        if !crates.of_others().any(|((name, _), _)| name == listed) {
            problems.push(format!("{listed} is no longer in the binary"));
        }
    }
    let credited = list(index, "embedded").flat_map(|work| names(work, "files"));
    let declared: BTreeSet<&str> = names(index, "own_assets").chain(credited).collect();
    for file in files.iter().filter(|file| ASSETS.iter().any(|end| file.ends_with(end))) {
        if !file.contains("/tests/") && !declared.contains(file.as_str()) {
            problems.push(format!("{file} has no declared origin"));
        }
    }
    Ok(problems)
}

fn names<'a>(entry: &'a Value, key: &str) -> impl Iterator<Item = &'a str> {
    list(entry, key).filter_map(Value::as_str)
}

fn supplement<'a>(index: &'a Value, name: &str) -> Option<&'a Value> {
    list(index, "without_license_file").find(|entry| names(entry, "crates").any(|listed| listed == name))
}

/// Whether `license` alone satisfies the crate's license expression.
fn offers(known: &Crate, license: &str) -> bool {
    known
        .licence
        .as_deref()
        .is_some_and(|all| !all.contains(" AND ") && all.split(" OR ").any(|one| one == license))
}

/// A license further down does not count: it belongs to code that the crate bundles.
fn has_license_file(directory: &Path) -> Result<bool> {
    Ok(children(directory)?.iter().any(|path| is_named(path, &LICENSES)))
}

/// Searches subdirectories too, because bundled C code, fonts and data keep their licenses beside them.
fn legal_files(directory: &Path, is_legal: bool) -> Result<Vec<PathBuf>> {
    let mut found = Vec::new();
    for path in children(directory)? {
        if path.is_dir() {
            found.extend(legal_files(&path, is_named(&path, &LICENSES))?);
        } else if path.extension().is_none_or(|extension| extension != "rs")
            && (is_legal || is_named(&path, &LICENSES) || is_named(&path, &ATTRIBUTIONS))
        {
            found.push(path);
        }
    }
    Ok(found)
}

fn is_named(path: &Path, starts: &[&str]) -> bool {
    let name = path.file_name().unwrap_or_default().to_string_lossy().to_uppercase();
    starts.iter().any(|start| name.trim_start_matches('.').starts_with(start))
}

fn children(directory: &Path) -> Result<Vec<PathBuf>> {
    let entries =
        std::fs::read_dir(directory).with_context(|| format!("cannot read {}", directory.display()))?;
    entries.map(|entry| Ok(entry?.path())).collect()
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    /// Checks a product of one MIT-licensed crate, `a`, whose archive has `file`.
    fn check(index: &Value, file: &str, checkout: &[String]) -> Vec<String> {
        let directory = tempfile::tempdir().unwrap();
        tree::Tree::new(directory.path().to_owned()).unwrap().write(file, "text").unwrap();
        let known = Crate {
            licence: Some("MIT OR ISC".to_owned()),
            sha256: Some(String::new()),
            directory: directory.path().to_owned(),
            needs: BTreeSet::new(),
        };
        let all = BTreeMap::from([(("a".to_owned(), "1".to_owned()), known)]);
        problems(index, &Crates { all, target: PathBuf::new() }, checkout).unwrap()
    }

    #[test]
    fn crate_needs_a_license_file_or_a_matching_entry() {
        assert!(check(&json!({}), "LICENSE-MIT", &[]).is_empty());
        for file in ["README.md", "NOTICE", "vendor/LICENSE"] {
            assert_eq!(check(&json!({}), file, &[]), ["a 1 has no license file"]);
        }
        let index = |name: &str, license: &str| json!({ "without_license_file": [{ "crates": [name], "license": license }] });
        assert!(check(&index("a", "MIT"), "README.md", &[]).is_empty());
        assert_eq!(check(&index("a", "Zlib"), "README.md", &[]), ["a 1 is not licensed under Zlib"]);
        assert_eq!(check(&index("b", "MIT"), "LICENSE", &[]), ["b is no longer in the binary"]);
    }

    #[test]
    fn asset_needs_a_declared_origin() {
        let files = ["a/own.svg", "a/credited.ttf", "a/tests/b.png", "a/new.woff2"].map(str::to_owned);
        let index = json!({ "own_assets": ["a/own.svg"], "embedded": [{ "files": ["a/credited.ttf"] }] });
        assert_eq!(check(&index, "LICENSE", &files), ["a/new.woff2 has no declared origin"]);
    }

    #[test]
    fn extended_notices_have_a_text_for_every_crate_font_and_icon() {
        let crates = Crates::of_product().unwrap();
        let page = render(&crates).unwrap();
        let texts = page.split_once("========").unwrap().1;
        let lines: BTreeSet<&str> = texts.lines().collect();
        for ((name, version), _) in crates.of_others() {
            assert!(lines.contains(format!("{name} {version}").as_str()), "{name}");
        }
        for holder in ["Lucide", "Cole Bemis", "Bitstream", "Unicode, Inc.", "Rust standard library"] {
            assert!(texts.contains(holder), "{holder}");
        }
    }
}
