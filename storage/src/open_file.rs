//! [`OpenFile`]: a whole copy that is opened once and then read without locks or shared caches.

use crate::compression::FRAME_BYTES;
use crate::error::StorageError;
use crate::segments::len64;

/// A whole copy as it was when it was opened, even if it is replaced, re-encrypted or removed later.
pub trait OpenFile: Send + Sync {
    /// Units: bytes.
    fn size(&self) -> u64;

    /// Returns at most `length` bytes from `offset`; fewer only at the end.
    fn read(&self, offset: u64, length: usize) -> Result<Vec<u8>, StorageError>;

    /// Returns as many bytes of a segment from `offset` as are best read at once; none only at the end. The chain's
    /// hashes in its records may be zero.
    fn read_payloads(&self, offset: u64) -> Result<Vec<u8>, StorageError> {
        self.read(offset, FRAME_BYTES)
    }
}

/// A file that was read into memory.
pub(crate) struct LoadedFile(pub Vec<u8>);

impl OpenFile for LoadedFile {
    fn size(&self) -> u64 {
        len64(&self.0)
    }

    fn read(&self, offset: u64, length: usize) -> Result<Vec<u8>, StorageError> {
        let rest = usize::try_from(offset).ok().and_then(|from| self.0.get(from..)).unwrap_or_default();
        Ok(rest.get(..length).unwrap_or(rest).to_vec())
    }
}
