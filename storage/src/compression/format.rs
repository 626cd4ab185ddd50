//! The format of a compressed file. Numbers are little-endian.
//!
//! ```text
//! file    header | frames | body of the table | head of the table
//! header  magic 8 | version u32 | crc32 of these u32
//! frame   head | body
//! head    uncompressed length u32 | length of body u32 | crc32 of position and these u32
//! body    encrypted payload, or without keys: payload | crc32 of position and payload u32
//! ```
//!
//! A frame's position is the file's address and the frame's offset in the uncompressed bytes (u64). Its payload is the
//! output of `codec.rs`. The table's payload repeats the two lengths of every frame, so that a reader finds any frame
//! without reading the others. Its offset is `u64::MAX`, and its uncompressed length is 0.
//!
//! A part has no table yet. Its frames are found by their heads.

use only1mcp_domain::ids::Digest;

use crate::error::StorageError;
use crate::segment_format::corrupt;

/// The maximum uncompressed length of a frame: about a thousand calls. Calls of one session repeat its ids and encrypted
/// personal data, which is stored once per frame. To read one byte, its whole frame is decompressed. Units: bytes.
pub(crate) const FRAME_BYTES: usize = 2 << 20;
pub(super) const HEADER_BYTES: usize = 16;
pub(super) const HEAD_BYTES: usize = 12;
pub(super) const TABLE_OFFSET: u64 = u64::MAX;
/// No uncompressed file begins like this, whether encrypted or not.
const MAGIC: [u8; 8] = *b"o1mcpzst";
const VERSION: u32 = 1;

pub(super) fn header() -> Vec<u8> {
    header_of(VERSION)
}

fn header_of(version: u32) -> Vec<u8> {
    let mut out = [MAGIC.as_slice(), &version.to_le_bytes()].concat();
    out.extend(crc32fast::hash(&out).to_le_bytes());
    out
}

/// Returns whether a file that begins with `bytes` is compressed.
/// Errors: `Corrupt`; `Version` when a later version wrote it.
pub(super) fn is_compressed(address: &Digest, bytes: &[u8]) -> Result<bool, StorageError> {
    let Some(rest) = bytes.strip_prefix(&MAGIC) else { return Ok(false) };
    let version = rest.first_chunk().map(|version| u32::from_le_bytes(*version));
    match version.filter(|version| header_of(*version) == bytes) {
        Some(VERSION) => Ok(true),
        Some(found) => {
            Err(StorageError::Version { path: format!("segment {address}"), found, known: VERSION })
        }
        None => Err(corrupt(address, "its compression header is damaged")),
    }
}

pub(super) fn position(address: &Digest, offset: u64) -> Vec<u8> {
    [address.0.as_slice(), &offset.to_le_bytes()].concat()
}

pub(super) fn checksum(position: &[u8], bytes: &[u8]) -> [u8; 4] {
    let mut hasher = crc32fast::Hasher::new();
    hasher.update(position);
    hasher.update(bytes);
    hasher.finalize().to_le_bytes()
}

/// Returns the payload of a body that is not encrypted.
pub(super) fn checked_payload<'b>(
    address: &Digest,
    offset: u64,
    body: &'b [u8],
) -> Result<&'b [u8], StorageError> {
    match body.split_last_chunk() {
        Some((payload, crc)) if *crc == checksum(&position(address, offset), payload) => Ok(payload),
        _ => Err(corrupt(address, "a frame does not match its checksum")),
    }
}

/// The lengths of a frame.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) struct Head {
    pub uncompressed: u32,
    pub body: u32,
}

impl Head {
    fn lengths(self) -> [u8; 8] {
        ((u64::from(self.body) << 32) | u64::from(self.uncompressed)).to_le_bytes()
    }

    fn from_lengths([a, b, c, d, body @ ..]: [u8; 8]) -> Self {
        Self { uncompressed: u32::from_le_bytes([a, b, c, d]), body: u32::from_le_bytes(body) }
    }

    pub fn encode(self, position: &[u8]) -> Vec<u8> {
        [self.lengths().as_slice(), &checksum(position, &self.lengths())].concat()
    }

    /// Returns `None` for a head that is truncated, damaged or moved.
    pub fn decode(position: &[u8], bytes: &[u8]) -> Option<Self> {
        let head = Self::from_lengths(*bytes.first_chunk()?);
        (head.encode(position) == bytes).then_some(head)
    }

    pub fn uncompressed_bytes(self) -> usize {
        usize::try_from(self.uncompressed).unwrap_or(usize::MAX)
    }

    pub fn body_bytes(self) -> usize {
        usize::try_from(self.body).unwrap_or(usize::MAX)
    }

    /// Returns the length of head and body.
    pub fn stored_bytes(self) -> u64 {
        HEAD_BYTES as u64 + u64::from(self.body)
    }
}

#[derive(Clone, Copy, Debug)]
pub(super) struct Frame {
    /// Where the frame begins in the uncompressed bytes.
    pub offset: u64,
    /// Where its head begins in the file.
    pub stored_at: u64,
    pub head: Head,
}

/// The frames of a file.
#[derive(Debug)]
pub(super) struct Table {
    pub frames: Vec<Frame>,
    /// The length of the uncompressed bytes.
    pub size: u64,
    /// Where the last frame ends in the file.
    pub stored_end: u64,
}

impl Table {
    pub fn new() -> Self {
        Self { frames: Vec::new(), size: 0, stored_end: HEADER_BYTES as u64 }
    }

    /// Reads the table of a whole copy with `stored_bytes`. `open` authenticates its body and returns the payload.
    pub fn read(
        address: &Digest,
        stored_bytes: u64,
        read: impl Fn(u64, usize) -> Result<Vec<u8>, StorageError>,
        open: impl FnOnce(Vec<u8>) -> Result<Vec<u8>, StorageError>,
    ) -> Result<Self, StorageError> {
        let damaged = || corrupt(address, "its frame table is damaged or missing");
        let head = read(stored_bytes.saturating_sub(HEAD_BYTES as u64), HEAD_BYTES)?;
        let head = Head::decode(&position(address, TABLE_OFFSET), &head).ok_or_else(damaged)?;
        let start = stored_bytes.checked_sub(head.stored_bytes()).ok_or_else(damaged)?;
        let payload = open(read(start, head.body_bytes())?)?;
        Self::decode(&payload).filter(|table| table.stored_end == start).ok_or_else(damaged)
    }

    /// Adds the next frame; `None` if no frame can have that length.
    pub fn push(&mut self, head: Head) -> Option<()> {
        (1..=FRAME_BYTES).contains(&head.uncompressed_bytes()).then(|| {
            self.frames.push(Frame { offset: self.size, stored_at: self.stored_end, head });
            self.size = self.size.saturating_add(u64::from(head.uncompressed));
            self.stored_end = self.stored_end.saturating_add(head.stored_bytes());
        })
    }

    pub fn frame_at(&self, offset: u64) -> Option<Frame> {
        let next = self.frames.partition_point(|frame| frame.offset <= offset);
        self.frames.get(next.checked_sub(1)?).copied().filter(|_| offset < self.size)
    }

    pub fn encode(&self) -> Vec<u8> {
        self.frames.iter().flat_map(|frame| frame.head.lengths()).collect()
    }

    pub fn decode(payload: &[u8]) -> Option<Self> {
        let (entries, []) = payload.as_chunks::<8>() else { return None };
        let mut table = Self::new();
        entries.iter().try_for_each(|entry| table.push(Head::from_lengths(*entry)))?;
        Some(table)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn frame_bytes() {
        let max = u32::try_from(FRAME_BYTES).unwrap();
        for (uncompressed, valid) in [(0, false), (1, true), (max, true), (max + 1, false)] {
            assert_eq!(Table::decode(&Head { uncompressed, body: 9 }.lengths()).is_some(), valid);
        }
    }

    #[test]
    fn later_version_is_refused() {
        let refused = is_compressed(&Digest::default(), &header_of(VERSION + 1));
        assert!(matches!(refused, Err(StorageError::Version { found: 2, known: 1, .. })), "{refused:?}");
    }
}
