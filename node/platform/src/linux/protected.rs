//! Keeps the node's files out of the paths that a sandbox allows.
//!
//! Landlock can only allow, and a rule for a directory covers everything below it. So a directory with a protected path
//! further down is replaced by its other entries. The directory that directly contains a protected path is not: it also
//! holds that file's backups and replacements. Only a path inside it can be allowed.

use std::convert::Infallible;
use std::fs;
use std::os::fd::{AsRawFd as _, OwnedFd};
use std::path::{Path, PathBuf};

use rustix::fs::{Mode, OFlags};

/// An open path that a rule may name.
pub(crate) enum Part {
    /// Nothing protected is below it.
    Whole(OwnedFd),
    /// A directory that was replaced by its entries. A right on it would also apply to the protected paths.
    Ancestor(OwnedFd),
}

/// The protected paths, absolute and without links.
pub(crate) struct Protected(Vec<PathBuf>);

impl Protected {
    pub(crate) fn new(paths: &[PathBuf]) -> Self {
        let mut resolved = Vec::new();
        for path in paths.iter().flat_map(std::path::absolute) {
            // If the path is a link, replacing the link is as bad as reading its target.
            let link = path.parent().zip(path.file_name()).map(|(parent, name)| resolve(parent).join(name));
            resolved.extend(link);
            resolved.push(resolve(&path));
        }
        Self(resolved)
    }

    /// Passes `allow` `path`, or the parts of it that are not protected. Returns whether that was all of it.
    /// Errors: those of `allow`. A path that cannot be opened is skipped.
    pub(crate) fn visit<E>(
        &self,
        path: &Path,
        allow: &mut impl FnMut(Part) -> Result<(), E>,
    ) -> Result<bool, E> {
        self.visit_with(path, OFlags::empty(), allow)
    }

    /// Returns the files and directories that allowing `paths` opens, without links.
    pub(crate) fn opened_by(&self, paths: &[PathBuf]) -> Vec<PathBuf> {
        let mut opened = Vec::new();
        for path in paths {
            let Ok(_) = self.visit(path, &mut |part: Part| {
                if let Part::Whole(handle) = part {
                    opened.extend(real_path(&handle));
                }
                Ok::<(), Infallible>(())
            });
        }
        opened
    }

    fn visit_with<E>(
        &self,
        path: &Path,
        flags: OFlags,
        allow: &mut impl FnMut(Part) -> Result<(), E>,
    ) -> Result<bool, E> {
        let Ok(handle) = rustix::fs::open(path, flags | OFlags::PATH | OFlags::CLOEXEC, Mode::empty()) else {
            return Ok(true);
        };
        // The handle is checked, not the path: a running process could replace a part of that with a link.
        let Some(real) = real_path(&handle) else {
            return Ok(false);
        };
        if self
            .0
            .iter()
            .any(|protected| real.starts_with(protected) || protected.parent() == Some(real.as_path()))
        {
            return Ok(false);
        }
        if !self.0.iter().any(|protected| protected.starts_with(&real)) {
            return allow(Part::Whole(handle)).map(|()| true);
        }
        allow(Part::Ancestor(handle))?;
        for entry in fs::read_dir(&real).into_iter().flatten().flatten() {
            if entry.file_type().is_ok_and(|kind| !kind.is_symlink()) {
                self.visit_with(&entry.path(), OFlags::NOFOLLOW, allow)?;
            }
        }
        Ok(false)
    }
}

fn real_path(handle: &OwnedFd) -> Option<PathBuf> {
    fs::read_link(format!("/proc/self/fd/{}", handle.as_raw_fd())).ok()
}

/// Resolves the links in the part of an absolute path that exists.
fn resolve(path: &Path) -> PathBuf {
    match (fs::canonicalize(path), path.parent().zip(path.file_name())) {
        (Ok(real), _) => real,
        (Err(_), Some((parent, name))) => resolve(parent).join(name),
        (Err(_), None) => path.to_owned(),
    }
}

#[cfg(test)]
mod tests {
    use std::os::unix::fs::symlink;

    use super::*;

    #[test]
    fn no_path_opens_a_protected_one() {
        let directory = tempfile::tempdir().unwrap();
        let root = directory.path().canonicalize().unwrap();
        for name in ["lib/node/data/log", "lib/node/shared", "lib/other", "vault/keys", "mount", "docs"] {
            fs::create_dir_all(root.join(name)).unwrap();
        }
        symlink(root.join("vault/keys"), root.join("mount/keys")).unwrap();
        symlink(root.join("lib/node/data"), root.join("docs/link")).unwrap();
        symlink("/usr", root.join("lib/elsewhere")).unwrap();
        let paths = ["lib/node/data", "mount/keys", "lib/later/socket"].map(|name| root.join(name));
        let protected = Protected::new(&paths);
        fs::create_dir(root.join("lib/later")).unwrap();
        let allowed = |path: &str| {
            let mut found = Vec::new();
            let is_whole = protected.visit(&root.join(path), &mut |part: Part| {
                let Part::Whole(handle) = part else { return Ok(()) };
                let real = fs::read_link(format!("/proc/self/fd/{}", handle.as_raw_fd()))?;
                found.push(real.strip_prefix(&root).unwrap().display().to_string());
                std::io::Result::Ok(())
            });
            found.sort();
            (found.join(" "), is_whole.unwrap())
        };
        for path in ["lib/node", "lib/node/data", "lib/node/data/log", "docs/link", "docs/../vault", "mount"]
        {
            assert_eq!(allowed(path), (String::new(), false), "{path}");
        }
        assert_eq!(allowed("."), ("docs lib/other".to_owned(), false));
        assert_eq!(allowed("lib/node/shared"), ("lib/node/shared".to_owned(), true));
        assert_eq!(allowed("missing"), (String::new(), true));
    }
}
