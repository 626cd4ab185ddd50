//! Finds Redis, or unpacks it with its libraries. The benchmark of budgets compares with it.

use std::path::PathBuf;

use anyhow::Result;

use super::debian;
use super::kit::Kit;
use crate::run;

pub const NAME: &str = "redis-server";
/// The server's package only has a link to an executable in `redis-tools`. The other packages are libraries that it loads.
const PACKAGES: [&str; 4] = ["redis-server", "redis-tools", "libjemalloc2", "liblzf1"];

/// Finds the executable on PATH, or unpacks its packages. Returns its path and a description of its origin.
pub fn ensure(kit: &Kit) -> Result<(PathBuf, String)> {
    if let Some(found) = run::which(NAME) {
        kit.starter(NAME, &found, &[])?;
        let origin = format!("system, {}", found.display());
        return Ok((found, origin));
    }
    let dir = debian::unpack(kit, NAME, &PACKAGES)?;
    kit.starter_with_libraries(NAME, &dir.join("usr/bin").join(NAME), &debian::libraries(&dir))?;
    Ok((kit.path("bin").join(NAME), format!("Debian packages {}", PACKAGES.join(", "))))
}
