//! Helpers of the tests: waiting for callbacks, and copying directories.

use std::path::Path;
use std::sync::mpsc::{Receiver, channel};

use std::sync::Arc;

use only1mcp_storage::{EncryptionKeys, Encryptor, Flushed, Key32, StorageError};

/// Returns a callback and the receiver of its result.
pub fn waiter() -> (Flushed, Receiver<Result<(), StorageError>>) {
    let (tx, rx) = channel();
    (Box::new(move |result| drop(tx.send(result))), rx)
}

pub fn ignore() -> Flushed {
    Box::new(|_| ())
}

/// Calls `append` and waits until the bytes are on disk.
pub fn durably<T>(append: impl FnOnce(Flushed) -> Result<T, StorageError>) -> T {
    let (flushed, wait) = waiter();
    let out = append(flushed).unwrap();
    wait.recv().unwrap().unwrap();
    out
}

pub fn copy_directory(from: &Path, to: &Path) {
    std::fs::create_dir_all(to).unwrap();
    for entry in std::fs::read_dir(from).unwrap() {
        let entry = entry.unwrap();
        let target = to.join(entry.file_name());
        if entry.file_type().unwrap().is_dir() {
            copy_directory(&entry.path(), &target);
        } else {
            std::fs::copy(entry.path(), target).unwrap();
        }
    }
}

pub fn is_corrupt<T>(result: &Result<T, StorageError>) -> bool {
    matches!(result, Err(StorageError::Corrupt { .. }))
}

/// Returns the files in `directory` whose names end with `suffix`, in order.
pub fn files(directory: &Path, suffix: &str) -> Vec<std::path::PathBuf> {
    let mut out: Vec<_> = std::fs::read_dir(directory).unwrap().map(|e| e.unwrap().path()).collect();
    out.retain(|p| p.to_str().unwrap().ends_with(suffix));
    out.sort();
    out
}

/// Returns where the records end in a Raft log file that has preallocated space: at the byte before the zeros.
pub fn records_end(path: &Path) -> usize {
    std::fs::read(path).unwrap().iter().rposition(|byte| *byte != 0).unwrap()
}

/// Returns the keys of one node. Each `ring` has different keys.
pub fn keys(ring: u8) -> EncryptionKeys {
    let key = |byte: u8| Key32::take(&mut [byte ^ ring; 32]);
    let data = [(1, key(0x11)), (2, key(0x22))].into();
    EncryptionKeys {
        ring: [ring; 16],
        data,
        current: 2,
        names: key(0x33),
        generations: std::collections::BTreeMap::new(),
    }
}

/// Returns a new encryptor, as at the start of a process.
pub fn encryptor(ring: u8) -> Arc<Encryptor> {
    Arc::new(Encryptor::with_system_randomness(keys(ring)).unwrap())
}
