//! Finds or installs `llvm-profdata`. Its file formats change with LLVM's major version, so it has to match rustc's.

use std::path::{Path, PathBuf};

use anyhow::{Context, Result};

use super::conda;
use super::kit::Kit;
use crate::run;
use crate::workspace::rustc;

const NAME: &str = "llvm-profdata";

/// Returns the path of rustup's `llvm-profdata`, of Debian's, or of one from conda-forge.
pub fn ensure_profdata(kit: &Kit) -> Result<PathBuf> {
    let about = rustc().args(["--version", "--verbose"]).read()?;
    let version = about.lines().find_map(|line| line.strip_prefix("LLVM version: ")?.split('.').next());
    let major = version.context("rustc does not name its LLVM version")?;
    let libraries = rustc().args(["--print", "target-libdir"]).read()?;
    let of_rustup =
        Some(Path::new(&libraries).with_file_name("bin").join(NAME)).filter(|file| file.is_file());
    if let Some(found) = of_rustup.or_else(|| run::which(&format!("{NAME}-{major}"))) {
        return Ok(found);
    }
    let advice = || format!("run `rustup component add llvm-tools`, or put {NAME}-{major} on PATH");
    let conda = conda::program().with_context(|| format!("{NAME} {major} is missing: {}", advice()))?;
    let spec = format!("llvm-tools={major}");
    let bin = conda::install(kit, &conda, &spec, &[]).with_context(advice)?;
    Ok(bin.join(NAME))
}
