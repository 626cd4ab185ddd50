//! Finds the checkout, the product's binary, and the targets of the workspace's packages.

use std::env;
use std::path::{Path, PathBuf};

use anyhow::{Context, Result};
use serde_json::Value;

use crate::run;

/// Returns the checkout that this xtask was built from.
pub fn root() -> Result<PathBuf> {
    let here = Path::new(env!("CARGO_MANIFEST_DIR"));
    let root = here.ancestors().nth(2).context("xtask lies two directories below the checkout")?;
    anyhow::ensure!(
        root.join("Cargo.lock").is_file(),
        "{} is not the checkout any more: start xtask with `cargo xtask` inside it",
        root.display()
    );
    Ok(root.to_path_buf())
}

/// Returns the path of a soak run's report in `target/soak`, and creates that directory.
pub fn soak_report(date: &str, name: &str) -> Result<PathBuf> {
    let dir = root()?.join("target/soak");
    std::fs::create_dir_all(&dir).with_context(|| format!("cannot create {}", dir.display()))?;
    Ok(dir.join(format!("{date}-{name}.md")))
}

/// Returns the cargo that started xtask, so that all commands use the same toolchain.
pub fn cargo() -> String {
    env::var("CARGO").unwrap_or_else(|_| "cargo".to_owned())
}

/// Returns the compiler that cargo uses.
pub fn rustc() -> run::Cmd {
    run::Cmd::new(env::var("RUSTC").unwrap_or_else(|_| "rustc".to_owned()))
}

/// Returns the directory of that compiler.
pub fn sysroot() -> Result<PathBuf> {
    Ok(rustc().args(["--print", "sysroot"]).read()?.into())
}

/// Returns the path of the product's debug binary, which is in the same build directory as xtask.
pub fn product_binary() -> Result<PathBuf> {
    let own_path = env::current_exe().context("cannot find the path of xtask itself")?;
    let profile = own_path.parent().context("xtask's own path has no directory")?;
    Ok(profile.with_file_name("debug").join(format!("only1mcp{}", env::consts::EXE_SUFFIX)))
}

/// Lists the checkout's files that git does not ignore, relative to its root.
pub fn files() -> Result<Vec<String>> {
    let root = root()?;
    let flags = ["ls-files", "-z", "--cached", "--others", "--exclude-standard"];
    let listed = run::Cmd::new("git").args(flags).read()?;
    // A file that was deleted but not yet committed is still listed.
    Ok(listed.split('\0').filter(|name| root.join(name).is_file()).map(str::to_owned).collect())
}

/// Returns what `cargo metadata` reports about the packages of the workspace at `root`.
pub fn metadata(root: &Path) -> Result<Value> {
    let args = ["metadata", "--no-deps", "--format-version", "1", "--manifest-path"];
    let text = run::Cmd::new(cargo()).args(args).args([root.join("Cargo.toml")]).read()?;
    serde_json::from_str(&text).context("the output of cargo metadata is not valid JSON")
}

/// One buildable target of a package of this workspace.
#[derive(Clone)]
pub struct Target {
    pub package: String,
    pub name: String,
    pub kind: String,
    pub source: PathBuf,
}

/// Lists all targets of the workspace's packages, as `cargo metadata` reports them.
pub fn targets() -> Result<Vec<Target>> {
    let metadata = metadata(&root()?)?;
    let mut found = Vec::new();
    for package in list(&metadata, "packages") {
        for target in list(package, "targets") {
            for kind in list(target, "kind") {
                found.push(Target {
                    package: text_of(package, "name"),
                    name: text_of(target, "name"),
                    kind: kind.as_str().unwrap_or_default().to_owned(),
                    source: text_of(target, "src_path").into(),
                });
            }
        }
    }
    Ok(found)
}

pub fn list<'a>(value: &'a Value, key: &str) -> impl Iterator<Item = &'a Value> {
    value.get(key).and_then(Value::as_array).into_iter().flatten()
}

pub fn text_of(value: &Value, key: &str) -> String {
    value.get(key).and_then(Value::as_str).unwrap_or_default().to_owned()
}
