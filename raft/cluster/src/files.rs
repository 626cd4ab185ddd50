//! The files of a node's history. Reads of open files block, and errors are texts for the node's log.

use only1mcp_domain::ids::AuditIndex;

use crate::derived::{Answer, FileKey, Files};

/// This node's store of derived files: cost totals, call summaries and columns. Any of them may be lost. Errors are texts
/// for this node's log.
pub trait TotalsPort: Files + 'static {
    /// Errors: the file is damaged, or the disk failed.
    fn read(&self, key: FileKey) -> Answer<'_, Option<Vec<u8>>>;

    /// Replaces what is stored under `key`. It may be called concurrently for one key.
    fn write(&self, key: FileKey, payload: Vec<u8>) -> Answer<'_, ()>;

    /// Opens a file that [`Self::write_chunks`] wrote; `None` if it does not exist. It blocks.
    /// Errors: the file is damaged or has no chunks, or the disk failed.
    fn open(&self, key: FileKey) -> Result<Option<Box<dyn ChunkedFile>>, String>;

    /// Works as [`Self::write`]. Each chunk is compressed, encrypted and checked by itself.
    fn write_chunks(&self, key: FileKey, chunks: Vec<Vec<u8>>) -> Answer<'_, ()>;
}

/// A derived file of numbered chunks, which several threads can read at once. It keeps its content when the stored file
/// is replaced or removed.
pub trait ChunkedFile: Send + Sync {
    fn chunk_count(&self) -> usize;

    /// Errors: the chunk is damaged or does not exist, or the disk failed.
    fn read(&self, chunk: usize) -> Result<Vec<u8>, String>;
}

/// A file that is not stored.
impl ChunkedFile for Vec<Vec<u8>> {
    fn chunk_count(&self) -> usize {
        self.len()
    }

    fn read(&self, chunk: usize) -> Result<Vec<u8>, String> {
        self.get(chunk).cloned().ok_or_else(|| format!("there is no chunk {chunk}"))
    }
}

/// The events of one version of a closed segment, in order and without their hashes.
pub trait SegmentPayloads: Send {
    /// Returns the next event's canonical bytes, or the mark of its dropped payload; `None` after the last event.
    fn next_payload(&mut self) -> Result<Option<(AuditIndex, &[u8])>, String>;
}
