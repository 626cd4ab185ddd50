//! Atomic, durable file writes: write a temporary file, sync it, rename it, and sync the directory. Readers see the old
//! content or the new one, also after a crash.

use std::fs::{self, File, Permissions};
use std::io::{self, ErrorKind, Write as _};
use std::os::unix::fs::{OpenOptionsExt as _, PermissionsExt as _};
use std::path::{Path, PathBuf};

use tempfile::NamedTempFile;

/// A file that is written as a whole.
#[derive(Clone, Copy, Debug)]
#[must_use]
pub struct AtomicFile<'p> {
    path: &'p Path,
    mode: u32,
}

/// Where the content is written before it gets its name. A path must be in the directory of the file.
#[derive(Debug)]
pub enum Temporary {
    /// For a single writer. The next write removes what a crash has left there, so no copy of a secret lingers.
    Fixed(PathBuf),
    /// A fixed name that is locked while it is written: a concurrent writer fails with `WouldBlock`.
    Locked(PathBuf),
    /// A random name: concurrent writers all succeed, and the last one wins.
    Unique,
}

impl<'p> AtomicFile<'p> {
    /// A file that only its owner can read and write.
    pub fn private(path: &'p Path) -> Self {
        Self::with_mode(path, 0o600)
    }

    /// A file with the permissions `mode`, reduced by the umask.
    pub fn with_mode(path: &'p Path, mode: u32) -> Self {
        Self { path, mode }
    }

    /// Creates or replaces the file.
    pub fn replace(self, temporary: Temporary, content: &[u8]) -> io::Result<()> {
        let mut options = File::options();
        options.write(true).mode(self.mode);
        let (file, temporary) = match temporary {
            Temporary::Fixed(path) => {
                // A leftover may have other permissions, or be a link.
                match fs::remove_file(&path) {
                    Err(error) if error.kind() != ErrorKind::NotFound => return Err(error),
                    _ => (options.create_new(true).open(&path)?, path),
                }
            }
            Temporary::Locked(path) => {
                let file = options.create(true).truncate(false).open(&path)?;
                file.try_lock()?;
                file.set_len(0)?;
                (file, path)
            }
            Temporary::Unique => {
                self.write_unique(content)?.persist(self.path)?;
                return sync_parent(self.path);
            }
        };
        write_synced(&file, content)?;
        rename(&temporary, self.path)
    }

    /// Creates the file. Of concurrent writers, exactly one succeeds.
    /// Errors: `AlreadyExists`, with the existing file unchanged.
    pub fn create(self, content: &[u8]) -> io::Result<()> {
        self.write_unique(content)?.persist_noclobber(self.path)?;
        sync_parent(self.path)
    }

    fn write_unique(self, content: &[u8]) -> io::Result<NamedTempFile> {
        let permissions = Permissions::from_mode(self.mode);
        let file = tempfile::Builder::new().permissions(permissions).tempfile_in(parent(self.path))?;
        write_synced(file.as_file(), content)?;
        Ok(file)
    }
}

/// Syncs a file or directory tree that was written piece by piece, and gives it its final name in the same directory.
pub fn publish(partial: &Path, path: &Path) -> io::Result<()> {
    sync_tree(partial)?;
    rename(partial, path)
}

/// Renames a file or directory durably, within its directory. It does not sync the content; [`publish`] does.
pub fn rename(from: &Path, to: &Path) -> io::Result<()> {
    fs::rename(from, to)?;
    sync_parent(to)
}

/// Makes the creation, renaming or removal of `path` durable.
pub fn sync_parent(path: &Path) -> io::Result<()> {
    sync_directory(parent(path))
}

fn parent(path: &Path) -> &Path {
    path.parent().filter(|parent| !parent.as_os_str().is_empty()).unwrap_or(Path::new("."))
}

fn write_synced(mut file: &File, content: &[u8]) -> io::Result<()> {
    file.write_all(content)?;
    file.sync_all()
}

fn sync_tree(path: &Path) -> io::Result<()> {
    let kind = fs::symlink_metadata(path)?.file_type();
    if kind.is_dir() {
        fs::read_dir(path)?.try_for_each(|entry| sync_tree(&entry?.path()))?;
        sync_directory(path)?;
    } else if kind.is_file() {
        File::open(path)?.sync_all()?;
    }
    Ok(())
}

/// Users also export to write-only directories, and to shares that cannot sync a directory. There, everything is synced.
fn sync_directory(directory: &Path) -> io::Result<()> {
    let synced = File::open(directory).and_then(|directory| directory.sync_all());
    synced.or_else(|error| match error.kind() {
        ErrorKind::PermissionDenied | ErrorKind::InvalidInput | ErrorKind::Unsupported => {
            rustix::fs::sync();
            Ok(())
        }
        _ => Err(error),
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn setup() -> (tempfile::TempDir, PathBuf, PathBuf) {
        let directory = tempfile::tempdir().unwrap();
        let (path, temporary) = (directory.path().join("file"), directory.path().join("file.new"));
        (directory, path, temporary)
    }

    fn mode(path: &Path) -> u32 {
        fs::metadata(path).unwrap().permissions().mode() & 0o777
    }

    #[test]
    fn replace_sets_the_mode_and_leaves_open_readers_the_old_content() {
        let (directory, path, new) = setup();
        for temporary in [Temporary::Fixed(new.clone()), Temporary::Locked(new), Temporary::Unique] {
            AtomicFile::private(&path).replace(Temporary::Unique, b"old content").unwrap();
            assert_eq!(mode(&path), 0o600);
            let reader = File::open(&path).unwrap();
            AtomicFile::with_mode(&path, 0o700).replace(temporary, b"new").unwrap();
            assert_eq!(io::read_to_string(reader).unwrap(), "old content");
            assert_eq!((fs::read(&path).unwrap(), mode(&path)), (b"new".to_vec(), 0o700));
            assert_eq!(fs::read_dir(&directory).unwrap().count(), 1);
        }
    }

    #[test]
    fn leftover_does_not_pass_on_its_permissions() {
        let (_directory, path, new) = setup();
        fs::write(&new, "left over").unwrap();
        fs::set_permissions(&new, Permissions::from_mode(0o666)).unwrap();
        AtomicFile::private(&path).replace(Temporary::Fixed(new), b"key").unwrap();
        assert_eq!((fs::read(&path).unwrap(), mode(&path)), (b"key".to_vec(), 0o600));
    }

    #[test]
    fn locked_temporary_refuses_a_second_writer() {
        let (_directory, path, new) = setup();
        fs::write(&path, "old").unwrap();
        fs::write(&new, "first writer").unwrap();
        let first = File::open(&new).unwrap();
        first.lock().unwrap();
        let write = || AtomicFile::private(&path).replace(Temporary::Locked(new.clone()), b"second");
        assert_eq!(write().unwrap_err().kind(), ErrorKind::WouldBlock);
        assert_eq!([&path, &new].map(|path| fs::read_to_string(path).unwrap()), ["old", "first writer"]);
        first.unlock().unwrap();
        write().unwrap();
        assert_eq!(fs::read(&path).unwrap(), b"second");
    }

    #[test]
    fn create_never_overwrites() {
        let (directory, path, _) = setup();
        let file = AtomicFile::private(&path);
        file.create(b"first").unwrap();
        assert_eq!(file.create(b"second").unwrap_err().kind(), ErrorKind::AlreadyExists);
        assert_eq!(fs::read(&path).unwrap(), b"first");
        assert_eq!(fs::read_dir(&directory).unwrap().count(), 1);
    }

    #[test]
    fn publish_moves_a_tree_without_following_links() {
        let (_directory, path, partial) = setup();
        fs::create_dir_all(partial.join("inner")).unwrap();
        fs::write(partial.join("inner/data"), "data").unwrap();
        std::os::unix::fs::symlink("missing", partial.join("link")).unwrap();
        publish(&partial, &path).unwrap();
        assert_eq!(fs::read(path.join("inner/data")).unwrap(), b"data");
        assert_eq!(publish(&partial, &path).unwrap_err().kind(), ErrorKind::NotFound);
    }

    #[test]
    fn bare_file_name_is_in_the_working_directory() {
        assert_eq!(parent(Path::new("file")), Path::new("."));
    }
}
