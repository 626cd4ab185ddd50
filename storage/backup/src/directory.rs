//! A directory that holds backups. Only its owner can read the files.

use std::collections::BTreeSet;
use std::fs::{DirBuilder, File, OpenOptions, TryLockError};
use std::io::{ErrorKind, Read as _};
use std::os::unix::fs::{DirBuilderExt as _, OpenOptionsExt as _};
use std::path::{Path, PathBuf};
use std::sync::Arc;

use anyhow::{Context as _, bail, ensure};
use only1mcp_storage::atomic_file::{self, AtomicFile, Temporary};
use only1mcp_storage::{FileSegments, Segments, free_bytes};

use crate::place::{Part, Place, WriteOutcome};

#[derive(Debug)]
pub(crate) struct Directory {
    root: PathBuf,
    location: String,
    /// The lock of a directory that was opened for writing.
    lock: Option<File>,
}

impl Directory {
    /// Opens a directory for writing. Creates it if needed, and locks it against other backups.
    pub(crate) fn create(at: &str) -> anyhow::Result<Self> {
        let root = Path::new(at);
        for part in Part::ALL {
            let directory = root.join(part.name());
            let made = DirBuilder::new().recursive(true).mode(0o700).create(&directory);
            made.with_context(|| format!("cannot make {}", directory.display()))?;
        }
        let path = root.join("lock");
        let lock = OpenOptions::new().create(true).truncate(false).write(true).mode(0o600).open(&path);
        let lock = lock.with_context(|| format!("cannot open {}", path.display()))?;
        match lock.try_lock() {
            Ok(()) => {}
            Err(TryLockError::WouldBlock) => bail!(
                "another backup into {at} is under way: try again when it has finished (BACKUP_LOCATION_BUSY)"
            ),
            Err(TryLockError::Error(error)) => return Err(error).context("the directory cannot be locked"),
        }
        Ok(Self { root: root.to_owned(), location: at.to_owned(), lock: Some(lock) })
    }

    pub(crate) fn existing(at: &str) -> anyhow::Result<Self> {
        let root = Path::new(at);
        let found = root.join(Part::Manifests.name()).is_dir();
        ensure!(found, "{at} holds no backups: there is no directory `manifests`");
        Ok(Self { root: root.to_owned(), location: at.to_owned(), lock: None })
    }
}

impl Place for Directory {
    fn location(&self) -> &str {
        &self.location
    }

    fn files(&self, part: Part) -> Arc<dyn Segments> {
        Arc::new(FileSegments::existing(self.root.join(part.name())))
    }

    fn names(&self, part: Part) -> anyhow::Result<Vec<String>> {
        let directory = self.root.join(part.name());
        let mut out = Vec::new();
        if !directory.is_dir() {
            return Ok(out);
        }
        for entry in
            std::fs::read_dir(&directory).with_context(|| format!("reading {}", directory.display()))?
        {
            out.extend(entry?.file_name().to_str().map(str::to_owned));
        }
        out.sort_unstable();
        Ok(out)
    }

    fn read(&self, name: &str, max: u64) -> anyhow::Result<Option<Vec<u8>>> {
        let path = self.root.join(name);
        let file = match File::open(&path) {
            Err(error) if error.kind() == std::io::ErrorKind::NotFound => return Ok(None),
            other => other?,
        };
        ensure!(file.metadata()?.len() <= max, "it is too large");
        let mut bytes = Vec::new();
        file.take(max).read_to_end(&mut bytes)?;
        Ok(Some(bytes))
    }

    fn write(&self, name: &str, content: &[u8]) -> anyhow::Result<()> {
        let path = self.root.join(name);
        AtomicFile::private(&path)
            .replace(Temporary::Fixed(path.with_file_name("part")), content)
            .with_context(|| format!("cannot write {}", path.display()))
    }

    /// Does not rely on the lock, which may not reach other machines that have the directory mounted.
    fn write_new(&self, name: &str, content: &[u8]) -> anyhow::Result<WriteOutcome> {
        let path = self.root.join(name);
        match AtomicFile::private(&path).create(content) {
            Ok(()) => Ok(WriteOutcome::New),
            Err(error) if error.kind() == ErrorKind::AlreadyExists => Ok(WriteOutcome::AlreadyExists),
            Err(error) => Err(error).with_context(|| format!("cannot write {}", path.display())),
        }
    }

    fn remove(&self, name: &str) -> anyhow::Result<()> {
        let path = self.root.join(name);
        match std::fs::remove_file(&path) {
            Err(error) if error.kind() == ErrorKind::NotFound => return Ok(()),
            other => other.with_context(|| format!("cannot delete {}", path.display()))?,
        }
        Ok(atomic_file::sync_parent(&path)?)
    }

    fn sweep(&self, names: &[String]) -> anyhow::Result<()> {
        if self.lock.is_some() {
            names.iter().try_for_each(|name| std::fs::remove_file(self.root.join(name)))?;
        }
        Ok(())
    }

    fn free_bytes(&self) -> anyhow::Result<Option<u64>> {
        Ok(Some(free_bytes(&self.root)?))
    }

    /// These are the files that were written after the newest backup, for example by a copy that was interrupted.
    fn unconfirmed_segments(&self) -> anyhow::Result<BTreeSet<String>> {
        let modified = |part: Part, name: &str| {
            std::fs::metadata(self.root.join(part.name()).join(name)).and_then(|file| file.modified()).ok()
        };
        let manifests = self.names(Part::Manifests)?;
        let newest = manifests.iter().filter_map(|name| modified(Part::Manifests, name)).max();
        let is_newer = |name: &String| modified(Part::Segments, name).is_none_or(|at| Some(at) >= newest);
        Ok(self.names(Part::Segments)?.into_iter().filter(is_newer).collect())
    }
}
