//! The Debian packages that the binary needs beside it in an image. A release keeps them, so that it can be made again.

use std::path::{Path, PathBuf};

use anyhow::{Context, Result, bail};

use super::release::Release;
use super::tree::{self, Tree};
use crate::run::Cmd;

/// `gcc-N-base`, which libgcc depends on, holds its licence and nothing to run; it is added by its name there.
pub const PACKAGES: [&str; 4] = ["base-files", "ca-certificates", "libc6", "libgcc-s1"];

pub struct Package {
    pub file: PathBuf,
    /// Its paragraph, as dpkg keeps it.
    pub control: String,
}

impl Package {
    pub fn field(&self, name: &str) -> &str {
        self.control.lines().find_map(|line| line.strip_prefix(name)?.strip_prefix(": ")).unwrap_or_default()
    }
}

/// Downloads the newest that apt knows into an empty directory.
pub fn download(dir: &Path) -> Result<()> {
    let fetch = |names: &[&str]| {
        let done = Cmd::new("apt-get").dir(dir).args(["download"]).args(names).quiet();
        done.context("apt-get cannot fetch the image's packages; as root, run `apt-get update` first")
    };
    fetch(&PACKAGES)?;
    fetch(&[&gcc_base(&read_all(dir)?)?])
}

/// Puts the packages into the release, from `given` or from apt, and returns them sorted by name.
pub fn gather(release: &Release, given: Option<&Path>) -> Result<Vec<Package>> {
    let kept = Tree::new(release.made.join("runtime"))?;
    match given {
        None => download(&kept.root)?,
        Some(given) => {
            for package in read_all(&std::path::absolute(given)?).context("--runtime")? {
                let name = package.file.file_name().unwrap_or_default().to_string_lossy();
                kept.copy(&package.file, &name)?;
            }
        }
    }
    let found = read_all(&kept.root)?;
    let once = |name: &str| {
        let fits = |package: &&Package| {
            package.field("Package") == name
                && ["all", release.architecture].contains(&package.field("Architecture"))
        };
        match found.iter().filter(fits).count() {
            1 => Ok(()),
            count => bail!(
                "--runtime must hold one package {name} for {}, and holds {count}",
                release.architecture
            ),
        }
    };
    PACKAGES.into_iter().try_for_each(once)?;
    once(&gcc_base(&found)?)?;
    Ok(found)
}

fn gcc_base(packages: &[Package]) -> Result<String> {
    let libgcc = packages.iter().find(|package| package.field("Package") == "libgcc-s1");
    let base =
        libgcc.and_then(|libgcc| libgcc.field("Depends").split(' ').find(|word| word.ends_with("-base")));
    Ok(base.context("libgcc-s1 names no package with its licence")?.to_owned())
}

fn read_all(dir: &Path) -> Result<Vec<Package>> {
    let read = |name: String| {
        let file = dir.join(name);
        Ok(Package { control: Cmd::new("dpkg-deb").args([Path::new("--field"), &file]).read()?, file })
    };
    tree::files(dir)?.into_iter().filter(|name| name.ends_with(".deb")).map(read).collect()
}
