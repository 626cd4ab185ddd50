//! Names, lists and reads the log's files. A file is named by the offset in the log at which it begins.

use std::path::{Path, PathBuf};

use bytes::Bytes;

use crate::error::StorageError;

/// Shape: `r-00_000_000_000_008_388_700.wal`.
pub(super) fn path_of(directory: &Path, start: u64) -> PathBuf {
    let mut digits = format!("{start:020}");
    for at in [17, 14, 11, 8, 5, 2] {
        digits.insert(at, '_');
    }
    directory.join(format!("r-{digits}.wal"))
}

/// Lists the log's files with their offsets, in order.
pub(super) fn list(directory: &Path) -> Result<Vec<(u64, PathBuf)>, StorageError> {
    let failed = |e| StorageError::io("list", directory, e);
    let mut out = Vec::new();
    for entry in std::fs::read_dir(directory).map_err(failed)? {
        let path = entry.map_err(failed)?.path();
        let digits = path.file_stem().and_then(|name| name.to_str()?.strip_prefix("r-"));
        let start = digits.and_then(|digits| digits.replace('_', "").parse().ok());
        out.extend(start.filter(|start| path_of(directory, *start) == path).map(|start| (start, path)));
    }
    out.sort();
    Ok(out)
}

pub(super) fn read(path: &Path) -> Result<Bytes, StorageError> {
    std::fs::read(path).map(Bytes::from).map_err(|e| StorageError::io("read", path, e))
}

pub(super) fn remove(path: &Path) -> Result<(), StorageError> {
    std::fs::remove_file(path).map_err(|e| StorageError::io("remove", path, e))
}

pub(super) fn damaged_at(path: &Path, byte: usize, detail: &str) -> StorageError {
    StorageError::corrupt(path, format!("damaged at byte {byte}: {detail}"))
}
