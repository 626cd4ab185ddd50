//! Open files of a node's history. Reads block, and errors are texts for the node's log.

use only1mcp_domain::ids::AuditIndex;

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
