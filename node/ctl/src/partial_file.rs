//! The file of an export in progress. It gets its name only when it is complete. Until then, a state file beside it says
//! how much of it is durable, and where the export continues. The state file is created first, empty, so a partial file
//! without one is somebody else's.

use std::fs::{File, OpenOptions, Permissions, TryLockError};
use std::io::{ErrorKind, Read as _, Seek as _, SeekFrom, Write as _};
use std::os::unix::fs::{MetadataExt as _, PermissionsExt as _};
use std::path::{Path, PathBuf};

use anyhow::{Context as _, ensure};
use only1mcp_domain::hex;
use only1mcp_storage::atomic_file;
use serde::Serialize;
use serde::de::DeserializeOwned;
use sha2::{Digest as _, Sha256};

use crate::audit::progress::{read_state, remove_state, write_state};

const READ_BYTES: usize = 256 << 10;

pub(crate) struct PartialFile {
    /// The [`destination`].
    path: PathBuf,
    file: File,
    hasher: Sha256,
    /// Whether it is complete or can be resumed. Otherwise dropping it removes its files.
    is_kept: bool,
}

fn partial_path(path: &Path) -> PathBuf {
    path.with_added_extension("partial")
}

fn state_path(path: &Path) -> PathBuf {
    path.with_added_extension("partial.state")
}

/// Returns the file that an export to `path` replaces, without symbolic links.
/// Errors: its directory is missing, or it is not a regular file. Renaming would replace a pipe or a device.
pub(crate) fn destination(path: &Path) -> anyhow::Result<PathBuf> {
    let cannot_write = || format!("cannot write {}", path.display());
    ensure!(!path.is_dir(), "{}: it is a directory; name a file", cannot_write());
    if path.symlink_metadata().is_ok() {
        ensure!(path.is_file(), "{}: name a regular file, or a link to one", cannot_write());
        return path.canonicalize().with_context(cannot_write);
    }
    let path = std::path::absolute(path).with_context(cannot_write)?;
    let (directory, name) = path.parent().zip(path.file_name()).with_context(cannot_write)?;
    Ok(directory.canonicalize().with_context(cannot_write)?.join(name))
}

/// The error for an interrupted export to `path` that does not fit this run.
pub(crate) fn refuse_resume(path: &Path, why: &str) -> anyhow::Error {
    let state = state_path(destination(path).as_deref().unwrap_or(path));
    anyhow::anyhow!(
        "cannot resume from {}: {why}; run without --resume to start over (CANNOT_RESUME)",
        state.display()
    )
}

/// Returns the state of an interrupted export to `path`; `None` if there is none.
pub(crate) fn saved_state<S: DeserializeOwned>(path: &Path) -> anyhow::Result<Option<S>> {
    let text = read_state(&state_path(&destination(path)?))?;
    let state = text.filter(|text| !text.is_empty()).map(|text| serde_json::from_str(&text)).transpose();
    state.map_err(|_| refuse_resume(path, "it is not the state of such an export"))
}

impl PartialFile {
    /// Begins a new file, in place of an interrupted one. It gets the permissions of the file that it will replace.
    pub(crate) fn create(path: &Path) -> anyhow::Result<Self> {
        let path = destination(path)?;
        if !state_path(&path).exists() {
            ensure!(
                partial_path(&path).symlink_metadata().is_err(),
                "{} is in the way, and is not an interrupted export; move it, or choose another name",
                partial_path(&path).display()
            );
            write_state(&state_path(&path), "")?;
        }
        let mut locked = Self::lock(path)?;
        locked.is_kept = false;
        if let Ok(earlier) = std::fs::metadata(&locked.path) {
            // The owner must be able to resume. A file system without permissions is not an error.
            drop(locked.file.set_permissions(Permissions::from_mode(earlier.permissions().mode() | 0o600)));
        }
        write_state(&state_path(&locked.path), "")?;
        locked.truncated(0)
    }

    /// Opens the file of an interrupted export, and discards what follows its first `bytes`.
    /// `checksum` is the [`Self::checksum`] of those.
    pub(crate) fn reopen(path: &Path, bytes: u64, checksum: &str) -> anyhow::Result<Self> {
        let path = destination(path)?;
        if std::fs::metadata(partial_path(&path)).map_or(0, |file| file.len()) < bytes {
            return Err(refuse_resume(&path, "the partial file is missing or too short"));
        }
        let mut locked = Self::lock(path)?;
        locked
            .hash_beginning(bytes)
            .with_context(|| format!("cannot read {}", partial_path(&locked.path).display()))?;
        if checksum != locked.checksum() {
            return Err(refuse_resume(&locked.path, "the partial file was changed or damaged"));
        }
        locked.truncated(bytes)
    }

    /// Two exports to one file would mix their lines. A file system without locks is not an error.
    fn lock(path: PathBuf) -> anyhow::Result<Self> {
        let partial = partial_path(&path);
        let cannot_write = || format!("cannot write {}", partial.display());
        let mut options = OpenOptions::new();
        // Creating a file never follows a link. One that existed is checked before it is written.
        let file = match options.read(true).write(true).create_new(true).open(&partial) {
            Err(error) if error.kind() == ErrorKind::AlreadyExists => {
                options.create_new(false).open(&partial)
            }
            created => created,
        };
        let file = file.with_context(cannot_write)?;
        let opened = file.metadata().with_context(cannot_write)?;
        let named = partial.symlink_metadata().with_context(cannot_write)?;
        ensure!(
            named.is_file()
                && named.nlink() <= 1
                && (named.dev(), named.ino()) == (opened.dev(), opened.ino()),
            "{}: it is a link or a special file; remove it",
            cannot_write()
        );
        ensure!(
            !matches!(file.try_lock(), Err(TryLockError::WouldBlock)),
            "another export is writing {}; wait for it, or choose another name",
            partial.display()
        );
        Ok(Self { path, file, hasher: Sha256::new(), is_kept: true })
    }

    fn hash_beginning(&mut self, bytes: u64) -> std::io::Result<()> {
        let (mut beginning, mut buffer) = ((&self.file).take(bytes), vec![0; READ_BYTES]);
        while let count @ 1.. = beginning.read(&mut buffer)? {
            self.hasher.update(buffer.split_at(count).0);
        }
        Ok(())
    }

    fn truncated(mut self, bytes: u64) -> anyhow::Result<Self> {
        let end = self.file.set_len(bytes).and_then(|()| self.file.seek(SeekFrom::End(0)));
        end.with_context(|| format!("cannot write {}", partial_path(&self.path).display()))?;
        Ok(self)
    }

    pub(crate) fn append(&mut self, text: &[u8]) -> anyhow::Result<()> {
        self.file
            .write_all(text)
            .with_context(|| format!("cannot write {}", partial_path(&self.path).display()))?;
        self.hasher.update(text);
        Ok(())
    }

    /// Returns the SHA-256 of what [`Self::append`] has written, in this run and those that it continues.
    pub(crate) fn checksum(&self) -> String {
        hex::encode(&self.hasher.clone().finalize())
    }

    /// Appends all of `source`.
    pub(crate) fn append_file(&mut self, source: &mut File) -> anyhow::Result<()> {
        let copied = source.rewind().and_then(|()| std::io::copy(source, &mut self.file));
        copied.map(drop).with_context(|| format!("cannot write {}", partial_path(&self.path).display()))
    }

    /// Makes what was appended durable, and then `state`.
    pub(crate) fn save(&mut self, state: &impl Serialize) -> anyhow::Result<()> {
        self.file.sync_data()?;
        write_state(&state_path(&self.path), &serde_json::to_string(state)?)?;
        self.is_kept = true;
        Ok(())
    }

    /// Gives the file its name.
    pub(crate) fn finish(&mut self) -> anyhow::Result<()> {
        let renamed =
            self.file.sync_all().and_then(|()| atomic_file::rename(&partial_path(&self.path), &self.path));
        renamed.with_context(|| format!("cannot write {}", self.path.display()))?;
        self.is_kept = true;
        remove_state(&state_path(&self.path))
    }
}

impl Drop for PartialFile {
    fn drop(&mut self) {
        if !self.is_kept && std::fs::remove_file(partial_path(&self.path)).is_ok() {
            drop(remove_state(&state_path(&self.path)));
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn directory_is_refused_before_the_export_begins() {
        let directory = tempfile::tempdir().unwrap();
        assert!(PartialFile::create(directory.path()).err().unwrap().to_string().contains("is a directory"));
    }

    fn export(path: &Path, text: &str) {
        let mut file = PartialFile::create(path).unwrap();
        file.append(text.as_bytes()).unwrap();
        file.finish().unwrap();
    }

    #[test]
    fn link_is_followed_and_special_files_are_refused() {
        let directory = tempfile::tempdir().unwrap();
        let [target, link, socket] = ["target", "link", "socket"].map(|name| directory.path().join(name));
        std::os::unix::fs::symlink("target", &link).unwrap();
        drop(std::os::unix::net::UnixListener::bind(&socket).unwrap());
        for path in [&link, &socket] {
            assert!(PartialFile::create(path).err().unwrap().to_string().contains("name a regular file"));
        }
        export(&target, "earlier");
        export(&link, "later");
        assert!(link.is_symlink());
        assert_eq!(std::fs::read_to_string(&target).unwrap(), "later");
    }

    #[test]
    fn export_leaves_files_with_the_same_stem_alone() {
        let directory = tempfile::tempdir().unwrap();
        let [csv, jsonl, other] = ["a.csv", "a.jsonl", "a.partial"].map(|name| directory.path().join(name));
        export(&other, "other");
        let mut interrupted = PartialFile::create(&jsonl).unwrap();
        interrupted.append(b"first").unwrap();
        interrupted.save(&1).unwrap();
        let checksum = interrupted.checksum();
        drop((interrupted, PartialFile::create(&other).unwrap()));
        export(&csv, "csv");
        assert_eq!(saved_state::<u32>(&jsonl).unwrap(), Some(1));
        PartialFile::reopen(&jsonl, 5, &checksum).unwrap().finish().unwrap();
        let texts = [csv, jsonl, other].map(|path| std::fs::read_to_string(path).unwrap());
        assert_eq!(texts, ["csv", "first", "other"]);
    }

    #[test]
    fn foreign_file_with_the_partial_name_is_not_overwritten() {
        let directory = tempfile::tempdir().unwrap();
        let [path, other] = ["a", "a.partial"].map(|name| directory.path().join(name));
        export(&other, "other");
        assert!(PartialFile::create(&path).err().unwrap().to_string().contains("is in the way"));
        assert_eq!(std::fs::read_to_string(&other).unwrap(), "other");
        assert_eq!(std::fs::read_dir(directory.path()).unwrap().count(), 1);
    }

    #[test]
    fn link_with_the_partial_name_is_not_written_through() {
        let directory = tempfile::tempdir().unwrap();
        let [soft, hard, target] = ["soft", "hard", "target"].map(|name| directory.path().join(name));
        std::fs::write(&target, "target").unwrap();
        std::os::unix::fs::symlink(&target, partial_path(&soft)).unwrap();
        std::fs::hard_link(&target, partial_path(&hard)).unwrap();
        for path in [soft, hard] {
            write_state(&state_path(&path), "1").unwrap();
            for opened in [PartialFile::create(&path), PartialFile::reopen(&path, 1, "")] {
                assert!(opened.err().unwrap().to_string().starts_with("cannot write"));
            }
        }
        assert_eq!(std::fs::read_to_string(&target).unwrap(), "target");
    }

    #[test]
    fn export_without_a_saved_state_leaves_nothing_or_starts_over() {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("a.csv");
        PartialFile::create(&path).unwrap().append(b"failed").unwrap();
        assert_eq!(std::fs::read_dir(directory.path()).unwrap().count(), 0);

        let mut killed = PartialFile::create(&path).unwrap();
        killed.append(b"killed").unwrap();
        killed.is_kept = true;
        drop(killed);
        assert_eq!(saved_state::<u32>(&path).unwrap(), None);
        export(&path, "new");
        assert_eq!(std::fs::read_to_string(&path).unwrap(), "new");
        assert_eq!(std::fs::read_dir(directory.path()).unwrap().count(), 1);
    }

    #[test]
    fn private_file_stays_private_while_and_after_it_is_replaced() {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("audit.jsonl");
        std::fs::write(&path, "earlier").unwrap();
        std::fs::set_permissions(&path, Permissions::from_mode(0o600)).unwrap();
        let mode = |path: &Path| std::fs::metadata(path).unwrap().permissions().mode() & 0o777;
        let mut file = PartialFile::create(&path).unwrap();
        assert_eq!(mode(&partial_path(&path)), 0o600);
        file.finish().unwrap();
        assert_eq!(mode(&path), 0o600);
    }

    #[test]
    fn second_export_does_not_write_into_the_file_of_the_first() {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("costs.csv");
        let mut first = PartialFile::create(&path).unwrap();
        first.append(b"a\n").unwrap();
        first.save(&1).unwrap();
        for second in [PartialFile::create(&path), PartialFile::reopen(&path, 0, "")] {
            assert!(second.err().unwrap().to_string().starts_with("another export"));
        }
        assert_eq!(saved_state::<u32>(&path).unwrap(), Some(1));
        first.finish().unwrap();
        assert_eq!(std::fs::read_to_string(&path).unwrap(), "a\n");
    }
}
