//! Finds an executable on PATH, or installs it from conda-forge.

use std::path::{Path, PathBuf};

use anyhow::{Context, Result};

use super::kit::Kit;
use crate::run::{self, Cmd};

/// Returns the conda that is on PATH.
pub fn program() -> Option<PathBuf> {
    ["micromamba", "mamba", "conda"].into_iter().find_map(run::which)
}

/// Returns the executable's path and origin; `None` if it is not on PATH, and neither is a conda. `spec` is `PACKAGE==VERSION`.
pub fn find(kit: &Kit, name: &str, spec: &str) -> Result<Option<(PathBuf, String)>> {
    if let Some(found) = run::which(name) {
        let origin = format!("system, {}", found.display());
        return Ok(Some((found, origin)));
    }
    let Some(conda) = program() else {
        return Ok(None);
    };
    let bin = install(kit, &conda, spec, &["--no-deps"])
        .with_context(|| format!("cannot install from conda-forge: put `{name}` on PATH"))?;
    Ok(Some((bin.join(name), format!("conda-forge, {}", package_of(spec)))))
}

fn package_of(spec: &str) -> &str {
    spec.split('=').next().unwrap_or(spec)
}

/// Installs a package into an environment of its own. Returns the directory of its executables.
pub fn install(kit: &Kit, conda: &Path, spec: &str, flags: &[&str]) -> Result<PathBuf> {
    let dir = kit.install(package_of(spec), spec, |dir| {
        Cmd::new(conda)
            // A cache of its own: other peers are installed at the same time, and would wait for its lock.
            .env("CONDA_PKGS_DIRS", dir.join("cache"))
            .args(["create", "--yes", "--override-channels", "--channel", "conda-forge"])
            .args(flags)
            .args([spec, "--prefix"])
            .args([dir.join("env")])
            .quiet()
    })?;
    Ok(dir.join("env/bin"))
}
