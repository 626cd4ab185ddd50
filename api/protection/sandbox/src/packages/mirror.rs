//! Mirrors the launchers' directories. It runs inside the sandbox, because both sides may contain links.

use std::fs::{self, File, Metadata};
use std::io;
use std::os::unix::fs::{MetadataExt as _, symlink};
use std::path::Path;
use std::time::{Duration, SystemTime};

use super::npx;
use crate::Launch;

/// Where the launchers keep their downloads, below a home directory.
const CACHES: [&str; 3] = [".npm/_cacache", ".cache/uv", ".local/share/uv"];
/// The modification time of every copy, which tells it from a file that a process has written.
const COPIED_AT: Duration = Duration::from_secs(1);
pub(super) const UNFINISHED: &str = "copying";

pub(crate) fn are_installed(template: &Path) -> bool {
    CACHES.iter().any(|cache| template.join(cache).exists())
}

/// Adds what `home` lacks, and renews outdated copies.
pub(crate) fn share(template: &Path, home: &Path, launch: &mut Launch) -> io::Result<()> {
    for cache in CACHES.iter().filter(|cache| template.join(cache).is_dir()) {
        let is_linked =
            |path: &Path, found: &Metadata| is_download(path.strip_prefix(template).unwrap_or(path), found);
        mirror(&template.join(cache), &home.join(cache), &is_linked)?;
    }
    npx::share(template, home, launch)
}

/// Whether a launcher only ever replaces this entry of its cache as a whole.
fn is_download(path: &Path, found: &Metadata) -> bool {
    match names(path).as_slice() {
        [".npm", "_cacache", "content-v2", ..] => found.is_file(),
        [".cache", "uv", store, _] if store.starts_with("archive-") => true,
        [".cache", "uv", store, ..] if store.starts_with("files-") || store.starts_with("simple-") => {
            found.is_file() && path.extension().is_none_or(|extension| extension != "lock")
        }
        [".local", "share", "uv", "python", name] => !name.starts_with('.'),
        _ => false,
    }
}

pub(super) fn mirror(from: &Path, to: &Path, is_linked: &dyn Fn(&Path, &Metadata) -> bool) -> io::Result<()> {
    fs::create_dir_all(to)?;
    for entry in fs::read_dir(from)? {
        let entry = entry?;
        let (source, target) = (entry.path(), to.join(entry.file_name()));
        tolerate_races(entry.metadata().and_then(|found| match found {
            _ if found.is_symlink() => symlink(fs::read_link(&source)?, target),
            _ if is_linked(&source, &found) => symlink(source, target),
            _ if found.is_dir() => mirror(&source, &target, is_linked),
            _ if found.is_file() => copy(&source, &found, &target),
            _ => Ok(()),
        }))?;
    }
    Ok(())
}

/// Moves the files that a process has written below `from`, unless one has written the same below `to`.
pub(super) fn move_written(from: &Path, to: &Path) -> io::Result<()> {
    for entry in fs::read_dir(from)? {
        let entry = entry?;
        let (found, target) = (entry.metadata()?, to.join(entry.file_name()));
        if found.is_dir() {
            move_written(&entry.path(), &target)?;
        } else if found.is_file()
            && !is_copy(&found)
            && !target.symlink_metadata().is_ok_and(|old| !is_copy(&old))
        {
            fs::create_dir_all(to)?;
            fs::rename(entry.path(), target)?;
        }
    }
    Ok(())
}

/// Another process of the same user may be starting, and the launcher may be removing its temporary files.
pub(super) fn tolerate_races(result: io::Result<()>) -> io::Result<()> {
    match result {
        Err(error) if matches!(error.kind(), io::ErrorKind::AlreadyExists | io::ErrorKind::NotFound) => {
            Ok(())
        }
        other => other,
    }
}

/// Never replaces a file that a process has written, except npm's index. npm rewrites that when it reads it, and would
/// return to the version that an outdated one names.
pub(super) fn copy(source: &Path, found: &Metadata, target: &Path) -> io::Result<()> {
    let is_outdated = |old: &Metadata| {
        if is_copy(old) {
            (old.ctime(), old.ctime_nsec()) < (found.ctime(), found.ctime_nsec())
        } else {
            matches!(names(source).as_slice(), [.., "_cacache", "index-v5", _, _, _])
        }
    };
    if target.symlink_metadata().is_ok_and(|old| !is_outdated(&old)) {
        return Ok(());
    }
    replace(target, SystemTime::UNIX_EPOCH + COPIED_AT, |next| fs::copy(source, next).map(drop))
}

/// Puts the file that `write` creates in the place of `target`, in one step.
pub(super) fn replace(
    target: &Path,
    modified: SystemTime,
    write: impl FnOnce(&Path) -> io::Result<()>,
) -> io::Result<()> {
    let next = target.with_added_extension(format!("{}.{UNFINISHED}", std::process::id()));
    write(&next)?;
    File::open(&next)?.set_modified(modified)?;
    fs::rename(next, target)
}

pub(super) fn is_copy(found: &Metadata) -> bool {
    found.modified().is_ok_and(|at| at == SystemTime::UNIX_EPOCH + COPIED_AT)
}

pub(super) fn names(path: &Path) -> Vec<&str> {
    path.iter().map(|name| name.to_str().unwrap_or_default()).collect()
}
