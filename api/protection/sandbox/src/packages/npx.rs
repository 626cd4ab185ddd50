//! Gives a home directory the projects of `npx`, with only the packages that its command line names.
//!
//! npm would replace links inside a project. So the dependencies are one directory further up, where Node.js also looks.
//! The project keeps its depth, because npm records local packages by relative paths:
//!
//! ```text
//! .npm/_npx/HASH                 -> .npm/shared-HASH/project
//! .npm/shared-HASH/node_modules  -> the installation's
//! ```

use std::os::unix::fs::symlink;
use std::path::Path;
use std::time::Duration;
use std::{fs, io};

use serde_json::Value;

use super::mirror::{copy, mirror, replace, tolerate_races};

pub(super) const SHARED_PREFIX: &str = "shared-";
/// npm reads what is installed from this file, unless the directory of a package is newer.
const INVENTORY: &str = "node_modules/.package-lock.json";
/// How much newer the inventory is made, so that it stays valid if a running server writes beside its code.
const INVENTORY_LEAD: Duration = Duration::from_secs(3_600);

pub(super) fn share(template: &Path, home: &Path) -> io::Result<()> {
    for entry in fs::read_dir(template.join(".npm/_npx")).into_iter().flatten().flatten() {
        let (link, shared) = (
            home.join(".npm/_npx").join(entry.file_name()),
            home.join(format!(".npm/{SHARED_PREFIX}{}", entry.file_name().display())),
        );
        // Once npm has installed something there itself, the project is its own.
        if link.join("package-lock.json").exists() || !entry.path().join(INVENTORY).exists() {
            continue;
        }
        share_project(&entry.path(), &shared.join("project"))?;
        tolerate_races(symlink(entry.path().join("node_modules"), shared.join("node_modules")))?;
        fs::create_dir_all(home.join(".npm/_npx"))?;
        tolerate_races(symlink(shared.join("project"), link))?;
    }
    Ok(())
}

fn share_project(from: &Path, to: &Path) -> io::Result<()> {
    let read = |name: &str| io::Result::Ok(serde_json::from_slice::<Value>(&fs::read(from.join(name))?)?);
    let (manifest, mut inventory) = (read("package.json")?, read(INVENTORY)?);
    let requested = manifest.get("dependencies").and_then(Value::as_object).into_iter().flatten();
    let packages: Vec<_> = requested.map(|(name, _)| Path::new("node_modules").join(name)).collect();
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
