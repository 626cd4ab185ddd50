//! Small files with a checked header that are replaced as a whole, and helpers that `std::fs` lacks: syncing
//! directories, and free disk space.

use std::fs::{File, TryLockError};
use std::io::{self, Read as _};
use std::path::Path;

use crate::atomic_file::{AtomicFile, Temporary};
use crate::error::StorageError;

/// Locks `directory` through its file `name`, until the returned file is closed.
/// Errors: `Locked`, `Io`.
pub(crate) fn lock_directory(directory: &Path, name: &str) -> Result<File, StorageError> {
    let path = directory.join(name);
    let lock = File::options().create(true).truncate(false).write(true).open(&path);
    let lock = lock.map_err(|e| StorageError::io("open", &path, e))?;
    match lock.try_lock() {
        Ok(()) => Ok(lock),
        Err(TryLockError::WouldBlock) => Err(StorageError::Locked { path: directory.display().to_string() }),
        Err(TryLockError::Error(e)) => Err(StorageError::io("lock", &path, e)),
    }
}

/// Makes created, renamed and removed files in `directory` durable.
pub(crate) fn sync_directory(directory: &Path) -> Result<(), StorageError> {
    File::open(directory)
        .and_then(|f| f.sync_all())
        .map_err(|e| StorageError::io("sync directory", directory, e))
}

/// Returns the free space for unprivileged processes on the file system that holds `path`. Units: bytes.
pub fn free_bytes(path: &Path) -> Result<u64, StorageError> {
    disk_space(path).map(|(_, free)| free)
}

/// Returns the used space of the file system that holds `path`, and its free space as [`free_bytes`] does. Units: bytes.
pub fn disk_space(path: &Path) -> Result<(u64, u64), StorageError> {
    let stat = rustix::fs::statvfs(path).map_err(|e| StorageError::io("statvfs", path, e.into()))?;
    let bytes = |blocks: u64| blocks.saturating_mul(stat.f_frsize);
    Ok((bytes(stat.f_blocks.saturating_sub(stat.f_bfree)), bytes(stat.f_bavail)))
}

/// Returns the total and the free inodes of the file system that holds `path`; `None` if it has no limit, like Btrfs.
pub fn inodes(path: &Path) -> Result<Option<(u64, u64)>, StorageError> {
    let stat = rustix::fs::statvfs(path).map_err(|e| StorageError::io("statvfs", path, e.into()))?;
    Ok((stat.f_files > 0).then_some((stat.f_files, stat.f_favail)))
}

pub(crate) fn read_if_exists(path: &Path) -> Result<Option<Vec<u8>>, StorageError> {
    let mut content = Vec::new();
    match File::open(path).and_then(|mut f| f.read_to_end(&mut content)) {
        Ok(_) => Ok(Some(content)),
        Err(e) if e.kind() == io::ErrorKind::NotFound => Ok(None),
        Err(e) => Err(StorageError::io("read", path, e)),
    }
}

/// Replaces the file `path` by `content`, readable by its owner only. After a crash the file holds either the old
/// content or the new one.
pub(crate) fn write_atomic(path: &Path, content: &[u8]) -> Result<(), StorageError> {
    let written = AtomicFile::private(path).replace(Temporary::Fixed(path.with_extension("new")), content);
    written.map_err(|e| StorageError::io("write", path, e))
}

/// A small file with a header line, by which damage and other versions are noticed: `only1mcp <kind> <version> <crc32
/// of the rest, hex>`.
pub(crate) struct CheckedFile {
    pub kind: &'static str,
    pub version: u32,
}

impl CheckedFile {
    pub fn write(&self, path: &Path, content: &[u8]) -> Result<(), StorageError> {
        let mut out = format!("only1mcp {} {} {:08x}\n", self.kind, self.version, crc32fast::hash(content))
            .into_bytes();
        out.extend_from_slice(content);
        write_atomic(path, &out)
    }

    /// Returns the content after the header; `None` where there is no such file.
    /// Errors: `Corrupt`, or `Version` when another version wrote it.
    pub fn read(&self, path: &Path) -> Result<Option<Vec<u8>>, StorageError> {
        let Some(bytes) = read_if_exists(path)? else { return Ok(None) };
        let damaged = || StorageError::corrupt(path, format!("no {} header of only1mcp", self.kind));
        let end = bytes.iter().position(|b| *b == b'\n').ok_or_else(damaged)?;
        let (header, rest) = bytes.split_at_checked(end).ok_or_else(damaged)?;
        let content = rest.get(1..).unwrap_or_default();
        let header = std::str::from_utf8(header).map_err(|_| damaged())?;
        let words: Vec<&str> = header.split(' ').collect();
        let [product, kind, version, crc] = words.as_slice() else { return Err(damaged()) };
        if *product != "only1mcp" || *kind != self.kind {
            return Err(damaged());
        }
        let found: u32 = version.parse().map_err(|_| damaged())?;
        // The version is checked first: another version may have changed what the checksum covers.
        if found != self.version {
            return Err(StorageError::Version {
                path: path.display().to_string(),
                found,
                known: self.version,
            });
        }
        if u32::from_str_radix(crc, 16).ok() != Some(crc32fast::hash(content)) {
            return Err(StorageError::corrupt(path, "checksum does not match"));
        }
        Ok(Some(content.to_vec()))
    }
}
