//! Blobs: small files that are stored beside the audit segments, and written whole. Those of `chunked_blob.rs` can
//! be read in parts.
//!
//! They share the segments' store, so they are encrypted and re-encrypted in the same way. The first eight bytes of a
//! blob's address name its kind. A file is the payload, then the CRC-32 of address and payload (little-endian).

use only1mcp_domain::ids::Digest;

use crate::error::StorageError;
use crate::segments::{SegmentCopy, Segments, len64};

/// The part of a blob's address that follows its kind.
pub type BlobKey = [u8; 24];

/// The bytes that a blob's file has in addition to its payload.
pub const BLOB_OVERHEAD_BYTES: u64 = 4;

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum BlobKind {
    /// The cost records of one audit segment.
    Costs,
    /// The time bounds and filters of one audit segment. It can be rebuilt from the segment.
    Index,
    /// Any other derived file: cost totals, call summaries and columns. They share a kind, because older versions never
    /// delete a blob whose kind they do not know.
    Totals,
    /// The recorded content of calls. Other members have copies.
    Recordings,
}

impl BlobKind {
    const ALL: [Self; 4] = [Self::Costs, Self::Index, Self::Totals, Self::Recordings];

    fn tag(self) -> &'static [u8; 8] {
        match self {
            Self::Costs => b"o1mcpcst",
            Self::Index => b"o1mcpidx",
            Self::Totals => b"o1mcptot",
            Self::Recordings => b"o1mcprec",
        }
    }

    pub fn address(self, key: &BlobKey) -> Digest {
        let mut address = [0; 32];
        let (tag, rest) = address.split_at_mut(8);
        tag.copy_from_slice(self.tag());
        rest.copy_from_slice(key);
        Digest(address)
    }

    /// Returns the address of the blob of this kind that belongs to the content with the hash `digest`.
    pub fn address_for(self, digest: &Digest) -> Digest {
        self.address(&digest.0.first_chunk().copied().unwrap_or_default())
    }

    /// Returns the kind and key of a blob; `None` for the address of an audit segment.
    pub fn of(address: &Digest) -> Option<(Self, BlobKey)> {
        let kind = Self::ALL.into_iter().find(|kind| address.0.starts_with(kind.tag()))?;
        Some((kind, *address.0.last_chunk()?))
    }
}

pub(crate) fn checksum(address: &Digest, payload: &[&[u8]]) -> [u8; 4] {
    let mut hasher = crc32fast::Hasher::new();
    hasher.update(&address.0);
    payload.iter().for_each(|piece| hasher.update(piece));
    hasher.finalize().to_le_bytes()
}

/// Writes a blob durably. It replaces one with the same address. One address must not be written concurrently.
pub fn write_blob(files: &dyn Segments, address: &Digest, payload: &[u8]) -> Result<(), StorageError> {
    files.remove(address, SegmentCopy::Part)?;
    files.append(address, 0, &[payload, &checksum(address, &[payload])].concat())?;
    files.finish(address)
}

/// Works as [`write_blob`] for the payload `head`, then `body`. The head can be read without decrypting the body.
pub fn write_blob_with_head(
    files: &dyn Segments,
    address: &Digest,
    head: &[u8],
    body: &[u8],
) -> Result<(), StorageError> {
    files.remove(address, SegmentCopy::Part)?;
    files.append(address, 0, head)?;
    files.append(address, len64(head), &[body, &checksum(address, &[head, body])].concat())?;
    files.finish(address)
}

/// Returns the payload of a blob; `None` if the copy does not exist.
/// Errors: `Corrupt`, `Io`.
pub fn read_blob(
    files: &dyn Segments,
    address: &Digest,
    copy: SegmentCopy,
) -> Result<Option<Vec<u8>>, StorageError> {
    let Some(size) = files.size(address, copy)? else { return Ok(None) };
    let mut bytes = files.read(address, copy, 0, usize::try_from(size).unwrap_or(usize::MAX))?;
    match bytes.split_last_chunk() {
        Some((payload, crc)) if *crc == checksum(address, &[payload]) => {
            bytes.truncate(payload.len());
            Ok(Some(bytes))
        }
        _ => Err(damaged(address, "its checksum does not match")),
    }
}

pub(crate) fn damaged(address: &Digest, detail: impl Into<String>) -> StorageError {
    StorageError::Corrupt { what: format!("blob {address}"), detail: detail.into() }
}
