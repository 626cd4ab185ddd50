//! Blobs of numbered chunks, each of which is read, decrypted and checked without the others.
//!
//! ```text
//! payload    directory | chunks                                                               (little-endian)
//! directory  magic 4 | chunks u32 | for each: length u32, checksum u32 | checksum of these u32
//! ```
//!
//! Each chunk is appended by itself, and so begins a frame. As a whole the file is an ordinary blob.

use only1mcp_domain::ids::Digest;

use crate::blob::{BLOB_OVERHEAD_BYTES, checksum, damaged};
use crate::error::StorageError;
use crate::open_file::OpenFile;
use crate::segments::{SegmentCopy, Segments, len64};

pub const CHUNKS_MAX: usize = 1 << 20;
/// Consecutive chunks share a frame up to this size, because a frame costs about 100 bytes and a write.
const SHARED_FRAME_BYTES: usize = 2 << 10;
const MAGIC: [u8; 4] = *b"chk1";
const HEAD_BYTES: usize = 8;
const ENTRY_BYTES: usize = 8;
const CHECKSUM_BYTES: usize = 4;

/// Writes a blob as [`crate::blob::write_blob`] does.
/// Errors: `TooLarge`, `Io`.
pub fn write_chunked_blob(
    files: &dyn Segments,
    address: &Digest,
    chunks: &[Vec<u8>],
) -> Result<(), StorageError> {
    let directory = encode_directory(address, chunks)?;
    let payload: Vec<&[u8]> = std::iter::once(&directory).chain(chunks).map(Vec::as_slice).collect();
    let end = checksum(address, &payload);
    files.remove(address, SegmentCopy::Part)?;
    let (mut frame, mut offset) = (Vec::new(), 0);
    for piece in payload.iter().copied().chain([end.as_slice()]) {
        if !frame.is_empty() && frame.len() + piece.len() > SHARED_FRAME_BYTES {
            files.append(address, offset, &frame)?;
            offset += len64(&frame);
            frame.clear();
        }
        frame.extend_from_slice(piece);
    }
    files.append(address, offset, &frame)?;
    files.finish(address)
}

fn encode_directory(address: &Digest, chunks: &[Vec<u8>]) -> Result<Vec<u8>, StorageError> {
    let count = u32::try_from(chunks.len()).ok().filter(|_| chunks.len() <= CHUNKS_MAX);
    let count =
        count.ok_or(StorageError::TooLarge { what: "chunk directory", max: CHUNKS_MAX * ENTRY_BYTES })?;
    let mut out = [MAGIC, count.to_le_bytes()].concat();
    for chunk in chunks {
        let too_large = |_| StorageError::TooLarge { what: "chunk", max: u32::MAX as usize };
        out.extend(u32::try_from(chunk.len()).map_err(too_large)?.to_le_bytes());
        out.extend(checksum(address, &[chunk]));
    }
    out.extend(checksum(address, &[&out]));
    Ok(out)
}

struct Chunk {
    offset: u64,
    bytes: usize,
    checksum: [u8; CHECKSUM_BYTES],
}

/// Returns the length of the directory that begins with `head`.
fn directory_bytes(head: &[u8]) -> Option<usize> {
    let count = usize::try_from(u32::from_le_bytes(*head.strip_prefix(&MAGIC)?.first_chunk()?)).ok()?;
    (count <= CHUNKS_MAX).then(|| HEAD_BYTES + count * ENTRY_BYTES + CHECKSUM_BYTES)
}

fn decode_directory(address: &Digest, directory: &[u8], file_bytes: u64) -> Option<Vec<Chunk>> {
    let (covered, _) =
        directory.split_last_chunk().filter(|(covered, crc)| **crc == checksum(address, &[covered]))?;
    let (entries, _) = covered.get(HEAD_BYTES..)?.as_chunks::<ENTRY_BYTES>();
    let (mut chunks, mut offset) = (Vec::with_capacity(entries.len()), len64(directory));
    for &[a, b, c, d, checksum @ ..] in entries {
        let length = u32::from_le_bytes([a, b, c, d]);
        chunks.push(Chunk { offset, bytes: usize::try_from(length).ok()?, checksum });
        offset += u64::from(length);
    }
    (offset + BLOB_OVERHEAD_BYTES == file_bytes).then_some(chunks)
}

/// An open blob of chunks.
pub struct ChunkedBlob {
    address: Digest,
    file: Box<dyn OpenFile>,
    chunks: Vec<Chunk>,
}

impl ChunkedBlob {
    /// Returns `None` if the blob does not exist.
    /// Errors: `Corrupt`, also for a blob without chunks; `Version`, `Io`.
    pub fn open(files: &dyn Segments, address: &Digest) -> Result<Option<Self>, StorageError> {
        let Some(file) = files.open_file(address)? else { return Ok(None) };
        let invalid = || damaged(address, "its chunk directory is damaged or missing");
        let length = directory_bytes(&file.read(0, HEAD_BYTES)?).ok_or_else(invalid)?;
        let chunks = decode_directory(address, &file.read(0, length)?, file.size()).ok_or_else(invalid)?;
        Ok(Some(Self { address: *address, file, chunks }))
    }

    pub fn chunk_count(&self) -> usize {
        self.chunks.len()
    }

    /// Errors: `Corrupt`, also if there is no such chunk; `Io`.
    pub fn read(&self, number: usize) -> Result<Vec<u8>, StorageError> {
        let invalid = || damaged(&self.address, format!("its chunk {number} is damaged or missing"));
        let chunk = self.chunks.get(number).ok_or_else(invalid)?;
        let bytes = self.file.read(chunk.offset, chunk.bytes)?;
        if checksum(&self.address, &[&bytes]) == chunk.checksum { Ok(bytes) } else { Err(invalid()) }
    }
}
