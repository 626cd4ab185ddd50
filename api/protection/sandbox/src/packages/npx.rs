//! Gives a home directory the projects of `npx`, with only the packages that its command line names.
//!
//! npm would replace links inside a project. So the dependencies are one directory further up, where Node.js also looks.
//! The project keeps its depth, because npm records local packages by relative paths:
//!
//! ```text
//! .npm/_npx/HASH                 -> .npm/shared-HASH/project
//! .npm/shared-HASH/node_modules  -> the installation's
//! ```

use std::ffi::OsStr;
use std::os::unix::fs::symlink;
use std::path::{Path, PathBuf};
use std::time::Duration;
use std::{fs, io};

use only1mcp_domain::hex;
use serde_json::Value;
use sha2::{Digest as _, Sha512};

use super::mirror::{copy, mirror, move_written, replace, tolerate_races};
use crate::Launch;

pub(super) const SHARED_PREFIX: &str = "shared-";
/// npm reads what is installed from this file, unless the directory of a package is newer.
const INVENTORY: &str = "node_modules/.package-lock.json";
/// How much newer the inventory is made, so that it stays valid if a running server writes beside its code.
const INVENTORY_LEAD: Duration = Duration::from_secs(3_600);

pub(super) fn share(template: &Path, home: &Path, launch: &mut Launch) -> io::Result<()> {
    let Ok(projects) = fs::read_dir(template.join(".npm/_npx")) else { return Ok(()) };
    // Updates come through the installation. npm's own would delete what a server keeps beside its code.
    launch.variables.push(("npm_config_prefer_offline".into(), "true".into()));
    for entry in projects.flatten() {
        let (link, shared) = (
            home.join(".npm/_npx").join(entry.file_name()),
            home.join(format!(".npm/{SHARED_PREFIX}{}", entry.file_name().display())),
        );
        if is_installed_by_npm(&link) || !entry.path().join(INVENTORY).exists() {
            continue;
        }
        if launch.command.iter().any(|word| entry.file_name() == project_name(word).as_str()) {
            take_data_of_other_versions(home, &shared.join("project"), &requested_packages(&entry.path())?)?;
        }
        share_project(&entry.path(), &shared.join("project"))?;
        tolerate_races(symlink(entry.path().join("node_modules"), shared.join("node_modules")))?;
        fs::create_dir_all(home.join(".npm/_npx"))?;
        tolerate_races(symlink(shared.join("project"), link))?;
    }
    Ok(())
}

/// Returns the directory name that npx derives from an argument such as `PACKAGE@VERSION`.
fn project_name(word: &OsStr) -> String {
    let package = word.to_str().unwrap_or_default().trim_start_matches("--package=");
    hex::prefix(&Sha512::digest(package), 8)
}

/// Each version has its own project, so an update would leave behind what a server keeps beside its code.
fn take_data_of_other_versions(home: &Path, project: &Path, packages: &[PathBuf]) -> io::Result<()> {
    for entry in fs::read_dir(home.join(".npm")).into_iter().flatten().flatten() {
        let other = entry.path().join("project");
        if other != project && other.is_dir() && !is_installed_by_npm(&other) {
            for package in packages {
                tolerate_races(move_written(&other.join(package), &project.join(package)))?;
            }
        }
    }
    Ok(())
}

/// Once npm has installed something in a project itself, its code cannot be distinguished from data.
fn is_installed_by_npm(project: &Path) -> bool {
    project.join("package-lock.json").exists()
}

/// Returns the paths of the packages that the command line names, below their project.
fn requested_packages(project: &Path) -> io::Result<Vec<PathBuf>> {
    let manifest: Value = serde_json::from_slice(&fs::read(project.join("package.json"))?)?;
    let requested = manifest.get("dependencies").and_then(Value::as_object).into_iter().flatten();
    Ok(requested.map(|(name, _)| Path::new("node_modules").join(name)).collect())
}

fn share_project(from: &Path, to: &Path) -> io::Result<()> {
    let mut inventory: Value = serde_json::from_slice(&fs::read(from.join(INVENTORY))?)?;
    let packages = requested_packages(from)?;
    let is_requested = |path: &Path| packages.iter().any(|package| path.starts_with(package));
    for package in &packages {
        mirror(&from.join(package), &to.join(package), &|_, _| false)?;
    }
    fs::create_dir_all(to.join("node_modules/.bin"))?;
    for command in fs::read_dir(from.join("node_modules/.bin"))?.flatten() {
        let Ok(script) = fs::read_link(command.path()) else { continue };
        let is_own =
            script.strip_prefix("..").is_ok_and(|path| is_requested(&Path::new("node_modules").join(path)));
        let link = to.join("node_modules/.bin").join(command.file_name());
        tolerate_races(symlink(if is_own { script } else { command.path() }, link))?;
    }
    let manifest = from.join("package.json");
    copy(&manifest, &manifest.metadata()?, &to.join("package.json"))?;
    if let Some(Value::Object(installed)) = inventory.get_mut("packages") {
        installed.retain(|path, _| is_requested(Path::new(path)));
    }
    let newest =
        packages.iter().filter_map(|package| to.join(package).metadata().ok()?.modified().ok()).max();
    let modified =
        newest.max(to.join("node_modules").metadata()?.modified().ok()).unwrap_or(std::time::UNIX_EPOCH);
    replace(&to.join(INVENTORY), modified + INVENTORY_LEAD, |next| fs::write(next, inventory.to_string()))
}
