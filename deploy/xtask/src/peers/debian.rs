//! Unpacks executables from Debian's packages without installing them. This needs no root rights and leaves the system
//! unchanged.

use std::path::{Path, PathBuf};

use anyhow::{Context, Result, bail};

use super::kit::Kit;
use crate::run::{self, Cmd};

/// An executable and the package that holds it.
pub struct Program {
    pub name: &'static str,
    pub package: &'static str,
    /// Path of the executable inside the package.
    pub path: &'static str,
}

/// Finds the executable on PATH or in `/usr/sbin`, or unpacks its package. Returns its path and a description of its
/// origin.
pub fn ensure(kit: &Kit, program: &Program) -> Result<(PathBuf, String)> {
    let Program { name, package, path } = program;
    let (found, origin) = match on_system(name) {
        Some(found) => {
            let origin = format!("system, {}", found.display());
            (found, origin)
        }
        None => (unpack(kit, name, &[*package])?.join(path), format!("Debian package {package}")),
    };
    kit.starter(name, &found, &[])?;
    Ok((found, origin))
}

/// As `ensure`, and also unpacks what the package depends on and this machine lacks. Returns the executable's origin.
pub fn ensure_with_dependencies(kit: &Kit, program: &Program) -> Result<String> {
    let Program { name, package, path } = program;
    if on_system(name).is_some() {
        return Ok(ensure(kit, program)?.1);
    }
    let dir = unpack_with_dependencies(kit, name, &[*package])?;
    kit.starter_with_libraries(name, &dir.join(path), &libraries(&dir))?;
    Ok(format!("Debian package {package}"))
}

/// Unpacks packages into one directory, which is named after the first of them.
pub fn unpack(kit: &Kit, name: &str, packages: &[&str]) -> Result<PathBuf> {
    kit.install(packages.first().unwrap_or(&name), &format!("apt {}", packages.join(" ")), |dir| {
        fill(dir, name, &packages.join(", "), || Ok(packages.iter().map(ToString::to_string).collect()))
    })
}

/// As `unpack`, with what the packages depend on and this machine lacks.
pub fn unpack_with_dependencies(kit: &Kit, name: &str, packages: &[&str]) -> Result<PathBuf> {
    let recipe = format!("apt {} with dependencies", packages.join(" "));
    kit.install(packages.first().unwrap_or(&name), &recipe, |dir| {
        fill(dir, name, &packages.join(", "), || with_lacking(packages))
    })
}

/// Returns where packages that were unpacked into `dir` have their shared libraries.
pub fn libraries(dir: &Path) -> [PathBuf; 3] {
    let own = format!("lib/{}-linux-gnu", std::env::consts::ARCH);
    let usual = dir.join("usr").join(&own);
    // libpulse, which Chromium loads, looks for its other half by an absolute path.
    [usual.join("pulseaudio"), usual, dir.join(own)]
}

/// Finds an executable that is installed on this machine.
pub fn on_system(name: &str) -> Option<PathBuf> {
    // Servers are in `/usr/sbin`, which may be on root's PATH only.
    run::which(name).or_else(|| Some(Path::new("/usr/sbin").join(name)).filter(|file| file.is_file()))
}

/// Asks apt which packages an installation of these would add, without making it.
fn with_lacking(packages: &[&str]) -> Result<Vec<String>> {
    let asked = ["install", "--simulate", "--reinstall", "--no-install-recommends"];
    let plan = Cmd::new("apt-get").args(asked).args(packages).read()?;
    Ok(plan
        .lines()
        .filter_map(|line| line.strip_prefix("Inst ")?.split(' ').next())
        .map(str::to_owned)
        .collect())
}

/// Downloads packages and unpacks them into `dir`. If the download fails, updates the package lists, which needs root
/// rights, and tries again.
fn fill(dir: &Path, name: &str, wanted: &str, packages: impl Fn() -> Result<Vec<String>>) -> Result<()> {
    if run::which("apt-get").is_none() || run::which("dpkg").is_none() {
        bail!("{name} is not on PATH: install it (Debian: {wanted}) and put it on PATH");
    }
    let fetch = || Cmd::new("apt-get").dir(dir).args(["download"]).args(packages()?).quiet();
    if fetch().is_err() {
        // What did arrive may be of an older version than the rest will be.
        archives(dir)?.iter().try_for_each(std::fs::remove_file)?;
        if Cmd::new("id").args(["-u"]).read()? == "0" {
            Cmd::new("apt-get").args(["update"]).quiet()?;
        }
        fetch()
            .with_context(|| format!("apt-get cannot fetch {wanted}; as root, run `apt-get update` first"))?;
    }
    for file in archives(dir)? {
        Cmd::new("dpkg").args([Path::new("-x"), &file, dir]).read()?;
        std::fs::remove_file(&file).with_context(|| format!("cannot remove {}", file.display()))?;
    }
    Ok(())
}

fn archives(dir: &Path) -> Result<Vec<PathBuf>> {
    let files = std::fs::read_dir(dir)?.filter_map(|entry| Some(entry.ok()?.path()));
    Ok(files.filter(|path| path.extension().is_some_and(|ext| ext == "deb")).collect())
}
