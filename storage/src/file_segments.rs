//! [`Segments`] in a directory. The file `ADDRESS` is a whole segment; `ADDRESS.part` is one that is being written or
//! fetched.

use std::fs::{File, OpenOptions};
use std::io;
use std::os::unix::fs::{FileExt as _, OpenOptionsExt as _};
use std::path::{Path, PathBuf};

use only1mcp_domain::ids::Digest;

use crate::atomic_file;
use crate::error::StorageError;
use crate::files::sync_directory;
use crate::open_file::OpenFile;
use crate::pending_writes::StoreKind;
use crate::segments::{SegmentCopy, Segments, missing_segment, wrong_offset};

const PART: &str = ".part";

/// Segments in a directory of files.
#[derive(Debug)]
pub struct FileSegments {
    directory: PathBuf,
}

impl FileSegments {
    /// Opens the segments in `directory`, which is created if it does not exist.
    pub fn open(directory: impl AsRef<Path>) -> Result<Self, StorageError> {
        let directory = directory.as_ref().to_path_buf();
        std::fs::create_dir_all(&directory)
            .map_err(|e| StorageError::io("create directory", &directory, e))?;
        Ok(Self { directory })
    }

    /// Opens the segments in `directory` for reading only. Nothing is created, and a missing directory counts as empty.
    pub fn existing(directory: impl AsRef<Path>) -> Self {
        Self { directory: directory.as_ref().to_path_buf() }
    }

    fn path(&self, address: &Digest, copy: SegmentCopy) -> PathBuf {
        match copy {
            SegmentCopy::Whole => self.directory.join(address.to_string()),
            SegmentCopy::Part => self.directory.join(format!("{address}{PART}")),
        }
    }
}

fn none_if_missing<T>(
    result: io::Result<T>,
    operation: &'static str,
    path: &Path,
) -> Result<Option<T>, StorageError> {
    match result {
        Ok(value) => Ok(Some(value)),
        Err(e) if e.kind() == io::ErrorKind::NotFound => Ok(None),
        Err(e) => Err(StorageError::io(operation, path, e)),
    }
}

struct DiskFile {
    file: File,
    path: PathBuf,
    bytes: u64,
}

impl DiskFile {
    fn open(path: PathBuf) -> Result<Option<Self>, StorageError> {
        let Some(file) = none_if_missing(File::open(&path), "open", &path)? else { return Ok(None) };
        let bytes = file.metadata().map_err(|e| StorageError::io("read", &path, e))?.len();
        Ok(Some(Self { file, path, bytes }))
    }
}

impl OpenFile for DiskFile {
    fn size(&self) -> u64 {
        self.bytes
    }

    fn read(&self, offset: u64, length: usize) -> Result<Vec<u8>, StorageError> {
        // The buffer is sized by the file, not by the request.
        let left = usize::try_from(self.bytes.saturating_sub(offset)).unwrap_or(usize::MAX);
        read_at_most(&self.file, offset, length.min(left))
            .map_err(|e| StorageError::io("read", &self.path, e))
    }
}

fn read_at_most(file: &File, offset: u64, length: usize) -> io::Result<Vec<u8>> {
    let mut out = vec![0; length];
    let mut filled = 0;
    while let Some(rest) = out.get_mut(filled..).filter(|rest| !rest.is_empty()) {
        let at = offset.saturating_add(u64::try_from(filled).unwrap_or(u64::MAX));
        match file.read_at(rest, at) {
            Ok(0) => break,
            Ok(read) => filled = filled.saturating_add(read),
            Err(e) if e.kind() == io::ErrorKind::Interrupted => {}
            Err(e) => return Err(e),
        }
    }
    out.truncate(filled);
    Ok(out)
}

impl Segments for FileSegments {
    fn size(&self, address: &Digest, copy: SegmentCopy) -> Result<Option<u64>, StorageError> {
        let path = self.path(address, copy);
        Ok(none_if_missing(std::fs::metadata(&path), "stat", &path)?.map(|meta| meta.len()))
    }

    fn read(
        &self,
        address: &Digest,
        copy: SegmentCopy,
        offset: u64,
        length: usize,
    ) -> Result<Vec<u8>, StorageError> {
        DiskFile::open(self.path(address, copy))?
            .ok_or_else(|| missing_segment(address))?
            .read(offset, length)
    }

    fn open_file(&self, address: &Digest) -> Result<Option<Box<dyn OpenFile>>, StorageError> {
        let Some(file) = DiskFile::open(self.path(address, SegmentCopy::Whole))? else { return Ok(None) };
        Ok(Some(Box::new(file)))
    }

    fn append(&self, address: &Digest, offset: u64, bytes: &[u8]) -> Result<(), StorageError> {
        let _pending = StoreKind::Segments.begin_write();
        let path = self.path(address, SegmentCopy::Part);
        let failed = |e| StorageError::io("write", &path, e);
        let file = OpenOptions::new()
            .write(true)
            .create(offset == 0)
            .truncate(false)
            .mode(0o600)
            .open(&path)
            .map_err(failed)?;
        let end = file.metadata().map_err(failed)?.len();
        if end != offset {
            return Err(wrong_offset(address, end, offset));
        }
        file.write_all_at(bytes, offset).map_err(failed)
    }

    fn finish(&self, address: &Digest) -> Result<(), StorageError> {
        let _pending = StoreKind::Segments.begin_write();
        let (part, whole) = (self.path(address, SegmentCopy::Part), self.path(address, SegmentCopy::Whole));
        atomic_file::publish(&part, &whole).map_err(|e| StorageError::io("sync and rename", &part, e))
    }

    fn remove(&self, address: &Digest, copy: SegmentCopy) -> Result<(), StorageError> {
        let _pending = StoreKind::Segments.begin_write();
        let path = self.path(address, copy);
        if none_if_missing(std::fs::remove_file(&path), "remove", &path)?.is_some() {
            sync_directory(&self.directory)?;
        }
        Ok(())
    }

    fn addresses(&self) -> Result<Vec<Digest>, StorageError> {
        self.list_addresses(Digest::parse_hex)
    }

    fn parts(&self) -> Result<Vec<Digest>, StorageError> {
        self.list_addresses(|name| Digest::parse_hex(name.strip_suffix(PART)?))
    }
}

impl FileSegments {
    fn list_addresses(&self, address: impl Fn(&str) -> Option<Digest>) -> Result<Vec<Digest>, StorageError> {
        let Some(entries) = none_if_missing(std::fs::read_dir(&self.directory), "list", &self.directory)?
        else {
            return Ok(Vec::new());
        };
        let mut out = Vec::new();
        for entry in entries {
            let name = entry.map_err(|e| StorageError::io("list", &self.directory, e))?.file_name();
            out.extend(name.to_str().and_then(&address));
        }
        out.sort_unstable();
        Ok(out)
    }
}
