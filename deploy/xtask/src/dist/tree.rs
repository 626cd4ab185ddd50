//! Directories that become archives, in which nothing shows who made them, when, or with which umask.

use std::fs;
use std::os::unix::fs::PermissionsExt as _;
use std::path::{Path, PathBuf};

use anyhow::{Context, Result};

use super::release::Release;
use crate::run::Cmd;

pub struct Tree {
    pub root: PathBuf,
}

impl Tree {
    pub fn new(root: PathBuf) -> Result<Self> {
        fs::create_dir_all(&root).with_context(|| format!("cannot make {}", root.display()))?;
        Ok(Self { root })
    }

    /// Returns the path for a new file, whose directory exists then.
    pub fn place(&self, inside: impl AsRef<Path>) -> Result<PathBuf> {
        let path = self.root.join(inside);
        Self::new(path.parent().context("a file needs a directory")?.to_owned())?;
        Ok(path)
    }

    pub fn write(&self, inside: &str, content: impl AsRef<[u8]>) -> Result<()> {
        let path = self.place(inside)?;
        fs::write(&path, content).with_context(|| format!("cannot write {}", path.display()))
    }

    pub fn write_executable(&self, inside: &str, content: &str) -> Result<()> {
        self.write(inside, content)?;
        Ok(fs::set_permissions(self.root.join(inside), fs::Permissions::from_mode(0o755))?)
    }

    /// Copies a file, or a directory with all in it.
    pub fn copy(&self, from: &Path, inside: &str) -> Result<()> {
        Cmd::new("cp")
            .args(["--recursive", "--no-target-directory"])
            .args([from, &self.place(inside)?])
            .read()?;
        Ok(())
    }

    /// Gives everything the release's time, and the mode 755 or 644.
    pub fn settle(&self, release: &Release) -> Result<()> {
        Cmd::new("chmod").dir(&self.root).args(["--recursive", "u=rwX,go=rX,a-st", "."]).read()?;
        let time = format!("--date=@{}", release.epoch_s);
        let touch = [".", "-exec", "touch", "--no-dereference", &time, "{}", "+"];
        Cmd::new("find").dir(&self.root).args(touch).read().map(drop)
    }

    /// Returns the start of a tar command that takes files of this directory as those of `owner`.
    pub fn tar(&self, archive: &Path, owner: u32) -> Cmd {
        Cmd::new("tar")
            .dir(&self.root)
            .env("TAR_OPTIONS", "")
            .args(["--format=gnu", "--sort=name", "--numeric-owner"])
            .args([format!("--owner={owner}"), format!("--group={owner}")])
            .args([Path::new("--file"), archive])
    }
}

/// Compresses a file in place, and returns its new path.
pub fn gzip(release: &Release, file: &Path) -> Result<PathBuf> {
    let level = if release.is_fast { "-1" } else { "-9" };
    Cmd::new("gzip").env("GZIP", "").args(["--no-name", level]).args([file]).read()?;
    Ok(file.with_added_extension("gz"))
}

pub fn sha256(file: &Path) -> Result<String> {
    // With `--zero` no file name changes how the line begins.
    let line = Cmd::new("sha256sum").args([Path::new("--zero"), file]).read()?;
    Ok(line.split(' ').next().unwrap_or_default().to_owned())
}

/// Lists the regular files below a directory, relative to it and sorted.
pub fn files(dir: &Path) -> Result<Vec<String>> {
    let listed = Cmd::new("find").args([dir]).args(["-type", "f", "-printf", "%P\\n"]).read()?;
    let mut files: Vec<String> = listed.lines().map(str::to_owned).collect();
    files.sort();
    Ok(files)
}

pub fn read(file: &Path) -> Result<String> {
    let bytes = fs::read(file).with_context(|| format!("cannot read {}", file.display()))?;
    Ok(String::from_utf8_lossy(&bytes).replace("\r\n", "\n"))
}

/// Removes a file or a directory, if it exists.
pub fn remove(path: &Path) -> Result<()> {
    match fs::symlink_metadata(path) {
        Ok(found) if found.is_dir() => fs::remove_dir_all(path),
        Ok(_) => fs::remove_file(path),
        Err(_) => Ok(()),
    }
    .with_context(|| format!("cannot remove {}", path.display()))
}
