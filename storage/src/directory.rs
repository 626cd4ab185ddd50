//! A node's data directory: its exclusive lock, its paths, and its small files.

mod repair;

use std::fs::{DirBuilder, File, TryLockError};
use std::os::unix::fs::DirBuilderExt as _;
use std::path::{Path, PathBuf};

use crate::error::StorageError;
use crate::files::{CheckedFile, lock_directory, sync_directory};

const FORMAT: CheckedFile = CheckedFile { kind: "data", version: 1 };
const NODE_ID: CheckedFile = CheckedFile { kind: "node-id", version: 1 };
const IDENTITY: CheckedFile = CheckedFile { kind: "identity", version: 1 };
const SIGNING_KEY: CheckedFile = CheckedFile { kind: "signing-key", version: 1 };
const CHECKPOINTS: CheckedFile = CheckedFile { kind: "checkpoints", version: 1 };
const KEY_RING: CheckedFile = CheckedFile { kind: "key-ring", version: 1 };
const GENERATIONS: CheckedFile = CheckedFile { kind: "generations", version: 1 };
const SEALED_BYTES: CheckedFile = CheckedFile { kind: "sealed-bytes", version: 1 };

/// An open and locked data directory. It holds the files `lock`, `format`, `node-id`, `identity`, `key-ring`,
/// `signing-key`, `sealed-bytes`, `checkpoints`, `log.end` and the directories `log/`, `state/`, `journal/` and `segments/`. The
/// lock is held until this value is dropped.
#[derive(Debug)]
pub struct DataDirectory {
    root: PathBuf,
    _lock: Option<File>,
    copies: repair::Copies,
}

impl DataDirectory {
    /// Opens and locks the directory, which is created if it does not exist.
    /// Errors: `Locked` when another process uses it, `Version`, `Io`.
    pub fn open(root: impl AsRef<Path>) -> Result<Self, StorageError> {
        let root = root.as_ref().to_path_buf();
        make_directory(&root)?;
        let lock = lock_directory(&root, "lock")?;
        let directory = Self { _lock: Some(lock), ..Self::unlocked(root) };
        let format = directory.root.join("format");
        if FORMAT.read(&format)?.is_none() {
            FORMAT.write(&format, b"")?;
        }
        for part in [directory.log(), directory.state(), directory.journal(), directory.segments()] {
            make_directory(&part)?;
        }
        sync_directory(&directory.root)?;
        Ok(directory)
    }

    /// Opens and locks an existing directory for reading only. Nothing is created or written.
    /// Errors: `Locked` when another process uses it, `Version`, `Corrupt` when its `format` file is missing, `Io`.
    pub fn existing(root: impl AsRef<Path>) -> Result<Self, StorageError> {
        let root = root.as_ref().to_path_buf();
        let path = root.join("lock");
        let lock = File::open(&path).map_err(|e| StorageError::io("open", &path, e))?;
        match lock.try_lock() {
            Ok(()) => {}
            Err(TryLockError::WouldBlock) => {
                return Err(StorageError::Locked { path: root.display().to_string() });
            }
            Err(TryLockError::Error(e)) => return Err(StorageError::io("lock", &path, e)),
        }
        let directory = Self { _lock: Some(lock), ..Self::unlocked(root) };
        let format = directory.root.join("format");
        match FORMAT.read(&format)? {
            Some(_) => Ok(directory),
            None => Err(StorageError::corrupt(&format, "missing")),
        }
    }

    /// Returns a view for reading the small files of a directory on which a node runs. They are replaced atomically.
    pub fn unlocked(root: impl AsRef<Path>) -> Self {
        Self { root: root.as_ref().to_path_buf(), _lock: None, copies: repair::Copies::default() }
    }

    pub fn root(&self) -> &Path {
        &self.root
    }

    /// The directory of Raft's log and vote.
    pub fn log(&self) -> PathBuf {
        self.root.join("log")
    }

    /// The directory of the replicated state's rows.
    pub fn state(&self) -> PathBuf {
        self.root.join("state")
    }

    pub fn journal(&self) -> PathBuf {
        self.root.join("journal")
    }

    /// The directory of closed audit segments.
    pub fn segments(&self) -> PathBuf {
        self.root.join("segments")
    }

    /// Returns the id of the node that this directory belongs to; `None` before the node has one.
    pub fn node_id(&self) -> Result<Option<u64>, StorageError> {
        let path = self.root.join("node-id");
        let Some(content) = NODE_ID.read(&path)? else { return Ok(None) };
        let id = std::str::from_utf8(&content).ok().and_then(|t| t.trim_end().parse().ok());
        id.map(Some).ok_or_else(|| StorageError::corrupt(&path, "not a number"))
    }

    /// Durable on return.
    pub fn write_node_id(&self, id: u64) -> Result<(), StorageError> {
        NODE_ID.write(&self.root.join("node-id"), format!("{id}\n").as_bytes())
    }

    /// Returns what the node stores about itself besides its id, as uninterpreted bytes.
    pub fn identity(&self) -> Result<Option<Vec<u8>>, StorageError> {
        IDENTITY.read(&self.root.join("identity"))
    }

    /// Returns the node's encrypted signing key, as uninterpreted bytes. Without the file the node creates a new key.
    pub fn signing_key(&self) -> Result<Option<Vec<u8>>, StorageError> {
        SIGNING_KEY.read(&self.root.join("signing-key"))
    }

    /// Durable on return.
    pub fn write_signing_key(&self, content: &[u8]) -> Result<(), StorageError> {
        self.write_and_remember(&SIGNING_KEY, content)
    }

    /// Returns the last checkpoint that the node signed and the newest one it has received, as uninterpreted bytes.
    pub fn checkpoints(&self) -> Result<Option<Vec<u8>>, StorageError> {
        CHECKPOINTS.read(&self.root.join("checkpoints"))
    }

    /// Durable on return.
    pub fn write_checkpoints(&self, content: &[u8]) -> Result<(), StorageError> {
        self.write_and_remember(&CHECKPOINTS, content)
    }

    /// Returns the node's wrapped data keys, as uninterpreted bytes. `None` in a directory that is not encrypted, or
    /// not yet.
    pub fn key_ring(&self) -> Result<Option<Vec<u8>>, StorageError> {
        KEY_RING.read(&self.root.join("key-ring"))
    }

    /// Replaces the key ring as a whole; durable on return.
    pub fn write_key_ring(&self, content: &[u8]) -> Result<(), StorageError> {
        self.write_and_remember(&KEY_RING, content)
    }

    /// Returns a data key's id and the number of bytes encrypted under it, as [`DataDirectory::write_sealed_bytes`] stored
    /// them.
    pub fn sealed_bytes(&self) -> Result<Option<(u32, u64)>, StorageError> {
        let path = self.root.join("sealed-bytes");
        let Some(content) = SEALED_BYTES.read(&path)? else { return Ok(None) };
        let text = std::str::from_utf8(&content).ok().and_then(|text| text.trim_end().split_once(' '));
        let parts = text.and_then(|(key, bytes)| Some((key.parse().ok()?, bytes.parse().ok()?)));
        parts.map(Some).ok_or_else(|| StorageError::corrupt(&path, "not a data key and a number"))
    }

    /// Stores how many bytes were encrypted under a data key; durable on return. This is a file of its own because
    /// earlier versions would refuse a key ring with an additional field.
    pub fn write_sealed_bytes(&self, data_key: u32, bytes: u64) -> Result<(), StorageError> {
        SEALED_BYTES.write(&self.root.join("sealed-bytes"), format!("{data_key} {bytes}\n").as_bytes())
    }

    /// Returns the generation keys of a directory that is not encrypted, as uninterpreted bytes. They are not
    /// encrypted either.
    pub fn generations(&self) -> Result<Option<Vec<u8>>, StorageError> {
        GENERATIONS.read(&self.root.join("generations"))
    }

    /// Replaces the generation keys as a whole; durable on return.
    pub fn write_generations(&self, content: &[u8]) -> Result<(), StorageError> {
        self.write_and_remember(&GENERATIONS, content)
    }

    /// Whether a log, a journal or rows were ever created here.
    pub fn holds_data(&self) -> bool {
        let begun = [self.log().join("format"), self.journal().join("format"), self.state().join("current")];
        begun.iter().any(|path| path.exists())
    }

    /// Replaces the identity as a whole; durable on return.
    pub fn write_identity(&self, content: &[u8]) -> Result<(), StorageError> {
        self.write_and_remember(&IDENTITY, content)
    }
}

/// Creates `path` and its missing parents, accessible by the owner only, and makes them durable.
fn make_directory(path: &Path) -> Result<(), StorageError> {
    if path.is_dir() {
        return Ok(());
    }
    DirBuilder::new()
        .recursive(true)
        .mode(0o700)
        .create(path)
        .map_err(|e| StorageError::io("create directory", path, e))?;
    match path.parent() {
        Some(parent) if !parent.as_os_str().is_empty() => sync_directory(parent),
        _ => sync_directory(Path::new(".")),
    }
}
