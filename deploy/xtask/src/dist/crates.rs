//! The crates that are compiled into the server and the clients: not those of tests or of build scripts.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

use anyhow::{Context, Result};
use serde_json::Value;

use super::clients::{self, CLIENT};
use super::tree;
use crate::run::Cmd;
use crate::workspace;

pub const PRODUCT: &str = "only1mcp";

/// A crate's name and version.
pub type Id = (String, String);

#[derive(Default)]
pub struct Crate {
    /// An SPDX expression.
    pub licence: Option<String>,
    /// Of its archive at crates.io. The workspace's own crates have none.
    pub sha256: Option<String>,
    pub directory: PathBuf,
    pub needs: BTreeSet<Id>,
}

pub struct Crates {
    pub all: BTreeMap<Id, Crate>,
    /// Cargo's build directory.
    pub target: PathBuf,
}

impl Crates {
    pub fn of_product() -> Result<Self> {
        let cargo = || Cmd::new(workspace::cargo()).args(["--locked", "--color=never"]);
        // `metadata` joins the features of the whole workspace, so only `tree` knows what the product alone needs.
        let tree = |package| {
            let form = ["--edges=normal,no-proc-macro", "--prefix=depth", "--format= {p}"];
            cargo().args(["tree", "--package", package]).args(form)
        };
        let targets = |flag: &str| clients::FILES.map(|(_, target)| format!("{flag}={target}"));
        let trees = [tree(PRODUCT).read()?, tree(CLIENT).args(targets("--target")).read()?];
        let mut all = graph(&trees.join("\n"))?;
        let metadata = cargo().args(["metadata", "--format-version=1", "--filter-platform=host-tuple"]);
        let metadata = metadata.args(targets("--filter-platform")).read()?;
        let metadata: Value = serde_json::from_str(&metadata).context("cargo metadata printed no JSON")?;
        let sums = checksums(&tree::read(&workspace::root()?.join("Cargo.lock"))?);
        for package in workspace::list(&metadata, "packages") {
            let text = |key| workspace::text_of(package, key);
            let id = (text("name"), text("version"));
            let Some(known) = all.get_mut(&id) else { continue };
            // Old crates write `MIT/Apache-2.0`.
            let licence = text("license").split('/').map(str::trim).collect::<Vec<_>>().join(" OR ");
            known.licence = Some(licence).filter(|licence| !licence.is_empty());
            known.sha256 = sums.get(&id).cloned();
            known.directory = Path::new(&text("manifest_path")).with_file_name("");
        }
        Ok(Self { all, target: workspace::text_of(&metadata, "target_directory").into() })
    }

    /// Those from crates.io.
    pub fn of_others(&self) -> impl Iterator<Item = (&Id, &Crate)> {
        self.all.iter().filter(|(_, known)| known.sha256.is_some())
    }
}

/// Reads lines of the form `DEPTH NAME vVERSION …`.
fn graph(tree: &str) -> Result<BTreeMap<Id, Crate>> {
    let (mut all, mut path) = (BTreeMap::<Id, Crate>::new(), Vec::<Id>::new());
    for line in tree.lines().filter(|line| !line.is_empty()) {
        let mut words = line.split(' ');
        let mut read = || {
            let depth: usize = words.next()?.parse().ok()?;
            Some((depth, (words.next()?.to_owned(), words.next()?.strip_prefix('v')?.to_owned())))
        };
        let (depth, id) = read().with_context(|| format!("cargo tree printed `{line}`"))?;
        path.truncate(depth);
        if let Some(parent) = path.last().and_then(|parent| all.get_mut(parent)) {
            parent.needs.insert(id.clone());
        }
        all.entry(id.clone()).or_default();
        path.push(id);
    }
    Ok(all)
}

fn checksums(lock: &str) -> BTreeMap<Id, String> {
    let entry = |package: &str| {
        let field = |name: &str| {
            let value = package.lines().find_map(|line| line.strip_prefix(name)?.strip_prefix(" = "))?;
            Some(value.trim_matches('"').to_owned())
        };
        Some(((field("name")?, field("version")?), field("checksum")?))
    };
    lock.split("[[package]]").filter_map(entry).collect()
}
