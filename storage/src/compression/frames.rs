//! Reads and writes the frames of compressed files. The caller makes sure that a file does not change meanwhile.

use std::collections::BTreeSet;
use std::ops::Range;
use std::sync::Arc;

use only1mcp_domain::ids::Digest;

use super::cache::FrameCache;
use super::codec;
use super::format::{
    FRAME_BYTES, Frame, HEAD_BYTES, Head, TABLE_OFFSET, Table, checked_payload, checksum, header, position,
};
use crate::blob::BlobKind;
use crate::encryption::{Encryptor, Kind, SEALED_BYTES, Stream, data_key_of};
use crate::error::StorageError;
use crate::panic_safety::{PoisoningMutex, lock};
use crate::segment_format::{corrupt, head_bytes};
use crate::segments::{SegmentCopy, Segments, len64};

/// Compressed files in the store `files`, encrypted if there is an `encryptor`.
pub(super) struct FrameStore {
    pub files: Arc<dyn Segments>,
    pub encryptor: Option<Arc<Encryptor>>,
    pub cache: PoisoningMutex<FrameCache>,
}

/// A compressed part that is being written.
pub(super) struct Part {
    address: Digest,
    stream: Option<Arc<Stream>>,
    pub table: Table,
}

impl Part {
    /// Returns the head and body of a frame.
    fn encode(
        &self,
        offset: u64,
        uncompressed: usize,
        payload: &[u8],
    ) -> Result<(Head, Vec<u8>), StorageError> {
        let position = position(&self.address, offset);
        let body = match &self.stream {
            Some(stream) => stream.seal(Kind::CompressedFrame, &position, payload)?,
            None => [payload, &checksum(&position, payload)].concat(),
        };
        match (u32::try_from(uncompressed), u32::try_from(body.len())) {
            (Ok(uncompressed), Ok(length)) => Ok((Head { uncompressed, body: length }, body)),
            _ => Err(StorageError::TooLarge { what: "frame", max: u32::MAX as usize }),
        }
    }
}

impl FrameStore {
    /// Creates a part, which must not exist.
    pub fn begin(&self, address: &Digest) -> Result<Part, StorageError> {
        let part = self.resume(address, Table::new())?;
        self.files.append(address, 0, &header())?;
        Ok(part)
    }

    pub fn resume(&self, address: &Digest, table: Table) -> Result<Part, StorageError> {
        let stream = self.encryptor.as_ref().map(|encryptor| encryptor.stream()).transpose()?;
        Ok(Part { address: *address, stream, table })
    }

    /// Compresses and appends `bytes`. After an error, `part` must not be used again.
    pub fn append(&self, part: &mut Part, bytes: &[u8]) -> Result<(), StorageError> {
        // Every read of a segment begins with its head, so that gets a small frame of its own.
        let first = if part.table.size == 0 { head_bytes(bytes) } else { 0 };
        let (first, rest) = bytes.split_at_checked(first).unwrap_or((&[], bytes));
        let compress =
            if BlobKind::of(&part.address).is_some() { codec::compress_plain } else { codec::compress };
        for piece in first.chunks(FRAME_BYTES).chain(rest.chunks(FRAME_BYTES)) {
            self.append_payload(part, piece.len(), &compress(piece)?)?;
        }
        Ok(())
    }

    /// Appends one frame that is compressed already.
    pub fn append_payload(&self, part: &mut Part, length: usize, payload: &[u8]) -> Result<(), StorageError> {
        let (head, body) = part.encode(part.table.size, length, payload)?;
        let frame = [head.encode(&position(&part.address, part.table.size)), body].concat();
        self.files.append(&part.address, part.table.stored_end, &frame)?;
        part.table.push(head).ok_or(StorageError::TooLarge { what: "frame", max: FRAME_BYTES })
    }

    /// Appends the table and makes the part the whole copy. Returns the length of the file.
    pub fn finish(&self, part: Part) -> Result<u64, StorageError> {
        let (head, body) = part.encode(TABLE_OFFSET, 0, &part.table.encode())?;
        let end = [body, head.encode(&position(&part.address, TABLE_OFFSET))].concat();
        self.files.append(&part.address, part.table.stored_end, &end)?;
        self.files.finish(&part.address)?;
        Ok(part.table.stored_end.saturating_add(len64(&end)))
    }

    /// Finds the intact frames at the beginning of a part with `stored_bytes`.
    pub fn scan_part(&self, address: &Digest, stored_bytes: u64) -> Result<Table, StorageError> {
        let mut table = Table::new();
        loop {
            let head = self.files.read(address, SegmentCopy::Part, table.stored_end, HEAD_BYTES)?;
            let left = stored_bytes.saturating_sub(table.stored_end);
            let head = Head::decode(&position(address, table.size), &head);
            if head.filter(|head| head.stored_bytes() <= left).and_then(|head| table.push(head)).is_none() {
                return Ok(table);
            }
        }
    }

    /// Reads the table of a whole copy with `stored_bytes`.
    pub fn read_table(&self, address: &Digest, stored_bytes: u64) -> Result<Table, StorageError> {
        let read = |at, length| self.files.read(address, SegmentCopy::Whole, at, length);
        Table::read(address, stored_bytes, read, |body| self.open(address, TABLE_OFFSET, &body))
    }

    /// Returns at most `length` uncompressed bytes from `offset`.
    pub fn read(
        &self,
        (address, copy): (&Digest, SegmentCopy),
        table: &Table,
        offset: u64,
        length: usize,
    ) -> Result<Vec<u8>, StorageError> {
        let length = length.min(usize::try_from(table.size.saturating_sub(offset)).unwrap_or(usize::MAX));
        let mut out = Vec::new();
        while out.len() < length {
            let (at, left) = (offset.saturating_add(len64(&out)), length - out.len());
            let Some(frame) = table.frame_at(at) else { break };
            let skip = usize::try_from(at.saturating_sub(frame.offset)).unwrap_or(usize::MAX);
            let bytes = self.decompress(address, copy, frame, skip..skip.saturating_add(left))?;
            if skip == 0 && bytes.len() == length && out.is_empty() {
                return Ok(Arc::unwrap_or_clone(bytes));
            }
            let rest = bytes.get(skip..).unwrap_or_default();
            out.reserve_exact(left);
            out.extend_from_slice(rest.get(..left).unwrap_or(rest));
        }
        Ok(out)
    }

    /// Returns the compressed bytes of a frame of the whole copy.
    pub fn read_payload(&self, address: &Digest, frame: Frame) -> Result<Vec<u8>, StorageError> {
        let stored = self.read_stored(address, SegmentCopy::Whole, frame)?;
        self.open(address, frame.offset, stored.get(HEAD_BYTES..).unwrap_or_default())
    }

    /// Returns the id of the data key of the body at `stored_at`.
    fn data_key(&self, address: &Digest, copy: SegmentCopy, stored_at: u64) -> Result<u32, StorageError> {
        data_key_of(&self.files.read(address, copy, stored_at, SEALED_BYTES)?, "segment")
    }

    /// Returns the data keys of all frames, and of a whole copy's table. A part may be continued under another key.
    pub fn data_keys(
        &self,
        address: &Digest,
        copy: SegmentCopy,
        table: &Table,
    ) -> Result<BTreeSet<u32>, StorageError> {
        let bodies = table.frames.iter().map(|frame| frame.stored_at.saturating_add(HEAD_BYTES as u64));
        let table = (copy == SegmentCopy::Whole).then_some(table.stored_end);
        bodies.chain(table).map(|at| self.data_key(address, copy, at)).collect()
    }

    /// Whether a whole copy uses an older data key. Its first body has its oldest key.
    pub fn has_old_key(&self, address: &Digest, table: &Table) -> Result<bool, StorageError> {
        let Some(encryptor) = &self.encryptor else { return Ok(false) };
        let first =
            table.frames.first().map_or(table.stored_end, |frame| frame.stored_at + HEAD_BYTES as u64);
        Ok(self.data_key(address, SegmentCopy::Whole, first)? != encryptor.current())
    }

    fn read_stored(
        &self,
        address: &Digest,
        copy: SegmentCopy,
        frame: Frame,
    ) -> Result<Vec<u8>, StorageError> {
        let length = HEAD_BYTES.saturating_add(frame.head.body_bytes());
        let stored = self.files.read(address, copy, frame.stored_at, length)?;
        if !stored.starts_with(&frame.head.encode(&position(address, frame.offset))) {
            return Err(corrupt(
                address,
                format!("the frame at {} is damaged or was moved", frame.stored_at),
            ));
        }
        Ok(stored)
    }

    /// Authenticates a body and returns its payload.
    fn open(&self, address: &Digest, offset: u64, body: &[u8]) -> Result<Vec<u8>, StorageError> {
        match &self.encryptor {
            Some(encryptor) => encryptor.open(Kind::CompressedFrame, &position(address, offset), body),
            None => checked_payload(address, offset, body).map(<[u8]>::to_vec),
        }
    }

    /// Returns the bytes of a frame, of which the reader wants those in `wanted`.
    fn decompress(
        &self,
        address: &Digest,
        copy: SegmentCopy,
        frame: Frame,
        wanted: Range<usize>,
    ) -> Result<Arc<Vec<u8>>, StorageError> {
        let stored = self.read_stored(address, copy, frame)?;
        if let Some(bytes) = lock(&self.cache)?.get(address, frame.offset, &stored, &wanted) {
            return Ok(bytes);
        }
        let payload = self.open(address, frame.offset, stored.get(HEAD_BYTES..).unwrap_or_default())?;
        let failed = || corrupt(address, format!("the frame at {} cannot be decompressed", frame.stored_at));
        let bytes =
            Arc::new(codec::decompress(&payload, frame.head.uncompressed_bytes()).ok_or_else(failed)?);
        lock(&self.cache)?.insert(*address, frame.offset, stored, Arc::clone(&bytes), &wanted);
        Ok(bytes)
    }
}
