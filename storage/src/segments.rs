//! The interface to a node's closed segments. Whole segments are immutable files named by the hash of their content.
//! Parts are copies that are not whole yet. A snapshot that is being received is stored as a part too.

use std::collections::BTreeSet;

use bytes::Bytes;
use only1mcp_domain::ids::Digest;

use crate::compression::{FRAME_BYTES, codec};
use crate::error::{StorageError, data_keys_unavailable};
use crate::open_file::{LoadedFile, OpenFile};
use crate::segment_format::corrupt;

/// One of the two files that an address may have.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum SegmentCopy {
    /// Finished: never changes again.
    Whole,
    /// Being written or fetched.
    Part,
}

/// One frame of a compressed file, decrypted but not decompressed.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct CompressedFrame {
    pub payload: Bytes,
    pub uncompressed_bytes: u32,
}

impl CompressedFrame {
    /// Errors: `Corrupt`, with `address` as the file that the frame belongs to.
    pub(crate) fn decompress(&self, address: &Digest) -> Result<Vec<u8>, StorageError> {
        let length = usize::try_from(self.uncompressed_bytes).ok().filter(|length| *length <= FRAME_BYTES);
        let bytes = length.and_then(|length| codec::decompress(&self.payload, length));
        bytes.ok_or_else(|| corrupt(address, "a frame cannot be decompressed"))
    }
}

/// A store of segments. Unlike the other stores it does not close itself after a failure: a segment that cannot be read
/// is written or fetched again.
pub trait Segments: Send + Sync + 'static {
    /// Returns the size of a copy; `None` when it does not exist. Units: bytes.
    fn size(&self, address: &Digest, copy: SegmentCopy) -> Result<Option<u64>, StorageError>;

    /// Returns whether a whole copy exists, intact or not. Nothing of it is read.
    fn exists(&self, address: &Digest) -> Result<bool, StorageError> {
        Ok(self.size(address, SegmentCopy::Whole)?.is_some())
    }

    /// Returns the size of the whole copy on the disk; `None` when it does not exist. Nothing of it is read.
    fn stored_bytes(&self, address: &Digest) -> Result<Option<u64>, StorageError> {
        self.size(address, SegmentCopy::Whole)
    }

    /// Opens the whole copy; `None` when it does not exist. By default it is read into memory.
    fn open_file(&self, address: &Digest) -> Result<Option<Box<dyn OpenFile>>, StorageError> {
        if !self.exists(address)? {
            return Ok(None);
        }
        Ok(Some(Box::new(LoadedFile(self.read(address, SegmentCopy::Whole, 0, usize::MAX)?))))
    }

    /// Returns at most `length` bytes from `offset`; fewer only at the end.
    /// Errors: `Refused` when there is no such copy.
    fn read(
        &self,
        address: &Digest,
        copy: SegmentCopy,
        offset: u64,
        length: usize,
    ) -> Result<Vec<u8>, StorageError>;

    /// Appends to the part, which must end at `offset`. An offset of 0 begins a new part. The bytes are durable only
    /// after [`Segments::finish`]: a crash may shorten the part.
    /// Errors: `Refused` when the part has another length.
    fn append(&self, address: &Digest, offset: u64, bytes: &[u8]) -> Result<(), StorageError>;

    /// Returns the frame of the whole copy that begins at `offset`, after authenticating it. `None` if the copy is not
    /// compressed, or no frame begins there.
    fn read_frame(&self, address: &Digest, offset: u64) -> Result<Option<CompressedFrame>, StorageError> {
        let _ = (address, offset);
        Ok(None)
    }

    /// Like [`Segments::append`] with the bytes of `frame`. A compressed part takes the frame as it is, unchecked.
    fn append_frame(
        &self,
        address: &Digest,
        offset: u64,
        frame: &CompressedFrame,
    ) -> Result<(), StorageError> {
        self.append(address, offset, &frame.decompress(address)?)
    }

    /// Makes the part the whole copy, which replaces an existing one; durable on return.
    fn finish(&self, address: &Digest) -> Result<(), StorageError>;

    /// Removes a copy if it exists.
    fn remove(&self, address: &Digest, copy: SegmentCopy) -> Result<(), StorageError>;

    /// Returns the addresses of all whole copies, ascending.
    fn addresses(&self) -> Result<Vec<Digest>, StorageError>;

    /// Re-encrypts a whole copy if it is under an older data key; durable on return. Returns the number of bytes
    /// written, 0 if there was nothing to do.
    fn reencrypt(&self, address: &Digest) -> Result<u64, StorageError> {
        let _ = address;
        Ok(0)
    }

    /// Compresses the files that are begun from now on, if the store can. The first two releases cannot read
    /// them.
    fn enable_compression(&self) {}

    /// Compresses a whole copy if it is uncompressed and compression is enabled; durable on return. Returns the number
    /// of bytes written, 0 if there was nothing to do. After an error or a crash, one of the two forms is intact.
    fn compress(&self, address: &Digest) -> Result<u64, StorageError> {
        let _ = address;
        Ok(0)
    }

    /// Returns the addresses of all parts, ascending. A part may become whole or be removed at any time, so a caller
    /// who needs both lists has to get the parts first.
    fn parts(&self) -> Result<Vec<Digest>, StorageError>;

    /// Returns the ids of the data keys that encrypt a copy; none when there is no such copy.
    fn sealed_under(&self, address: &Digest, copy: SegmentCopy) -> Result<BTreeSet<u32>, StorageError> {
        let _ = (address, copy);
        Err(data_keys_unavailable("segment"))
    }
}

impl<S: Segments + ?Sized> Segments for std::sync::Arc<S> {
    fn size(&self, address: &Digest, copy: SegmentCopy) -> Result<Option<u64>, StorageError> {
        (**self).size(address, copy)
    }

    fn exists(&self, address: &Digest) -> Result<bool, StorageError> {
        (**self).exists(address)
    }

    fn stored_bytes(&self, address: &Digest) -> Result<Option<u64>, StorageError> {
        (**self).stored_bytes(address)
    }

    fn open_file(&self, address: &Digest) -> Result<Option<Box<dyn OpenFile>>, StorageError> {
        (**self).open_file(address)
    }

    fn read(
        &self,
        address: &Digest,
        copy: SegmentCopy,
        offset: u64,
        length: usize,
    ) -> Result<Vec<u8>, StorageError> {
        (**self).read(address, copy, offset, length)
    }

    fn append(&self, address: &Digest, offset: u64, bytes: &[u8]) -> Result<(), StorageError> {
        (**self).append(address, offset, bytes)
    }

    fn read_frame(&self, address: &Digest, offset: u64) -> Result<Option<CompressedFrame>, StorageError> {
        (**self).read_frame(address, offset)
    }

    fn append_frame(
        &self,
        address: &Digest,
        offset: u64,
        frame: &CompressedFrame,
    ) -> Result<(), StorageError> {
        (**self).append_frame(address, offset, frame)
    }

    fn finish(&self, address: &Digest) -> Result<(), StorageError> {
        (**self).finish(address)
    }

    fn remove(&self, address: &Digest, copy: SegmentCopy) -> Result<(), StorageError> {
        (**self).remove(address, copy)
    }

    fn addresses(&self) -> Result<Vec<Digest>, StorageError> {
        (**self).addresses()
    }

    fn reencrypt(&self, address: &Digest) -> Result<u64, StorageError> {
        (**self).reencrypt(address)
    }

    fn enable_compression(&self) {
        (**self).enable_compression();
    }

    fn compress(&self, address: &Digest) -> Result<u64, StorageError> {
        (**self).compress(address)
    }

    fn parts(&self) -> Result<Vec<Digest>, StorageError> {
        (**self).parts()
    }

    fn sealed_under(&self, address: &Digest, copy: SegmentCopy) -> Result<BTreeSet<u32>, StorageError> {
        (**self).sealed_under(address, copy)
    }
}

pub(crate) fn len64(bytes: &[u8]) -> u64 {
    u64::try_from(bytes.len()).unwrap_or(u64::MAX)
}

pub(crate) fn missing_segment(address: &Digest) -> StorageError {
    StorageError::Refused { operation: "read segment", detail: format!("segment {address} does not exist") }
}

pub(crate) fn wrong_offset(address: &Digest, end: u64, offset: u64) -> StorageError {
    let detail = format!("the part of {address} ends at {end}, not at {offset}");
    StorageError::Refused { operation: "append to segment", detail }
}
