//! The file format of a closed segment.
//!
//! ```text
//! header   magic 8 | version u32 | events u32 | first u64 | inner bytes u64 | address 32 | crc32 of these u32   (LE)
//! inner    first u64 | events u32 | hash before the first 32 | records                                          (BE)
//! record   length of body u32 | crc32 of body u32 | body: index u64 | digest 32 | hash 32 | canonical bytes     (BE)
//! table    offset of each record in the file u64 | crc32 of these u32                                           (LE)
//! ```
//!
//! Version 2 is a segment from which payloads were dropped. The index, digest and hash of such an event stay. A mark
//! (`only1mcp_domain::audit::Expired`) replaces its canonical bytes.
//!
//! The address is the SHA3-256 of the inner bytes. They depend on the events alone, so they are equal on every node.
//! The table gives access to a record without reading those before it, and can be computed again from the records.

use only1mcp_domain::audit::{ChainHead, ChainedEvent};
use only1mcp_domain::hash::Sha3;
use only1mcp_domain::ids::{AuditIndex, Digest};
use only1mcp_domain::limits::{ROW_BYTES_MAX, SEGMENT_EVENTS_MAX};

use crate::error::StorageError;

pub(crate) const VERSION: u32 = 1;
/// The version of a segment in which a mark replaces the canonical bytes of at least one event.
pub(crate) const VERSION_EXPIRED: u32 = 2;
const MAGIC: [u8; 8] = *b"o1mcpseg";
pub(crate) const HEADER_BYTES: usize = 68;
pub(crate) const INNER_HEAD_BYTES: usize = 44;
pub(crate) const RECORD_HEAD_BYTES: usize = 8;
const BODY_HEAD_BYTES: usize = 72;
pub(crate) const RECORD_BYTES_MAX: usize = RECORD_HEAD_BYTES + BODY_HEAD_BYTES + ROW_BYTES_MAX;
pub(crate) const TABLE_ENTRY_BYTES: u64 = 8;
pub(crate) const TABLE_CRC_BYTES: u64 = 4;
/// The offset of the first record.
pub(crate) const FIRST_RECORD: u64 = (HEADER_BYTES + INNER_HEAD_BYTES) as u64;

/// A segment's name: its events, their hash, and the chain's hash after them.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct SegmentName {
    pub first: AuditIndex,
    pub last: AuditIndex,
    /// SHA3-256 of the inner bytes.
    pub address: Digest,
    /// The size of the whole file.
    pub bytes: u64,
    /// The chain's hash at `last`.
    pub hash: Digest,
}

impl SegmentName {
    pub fn holds(&self, index: AuditIndex) -> bool {
        self.first <= index && index <= self.last
    }

    /// Returns the chain's head after this segment.
    pub fn head(&self) -> ChainHead {
        ChainHead { index: self.last, hash: self.hash }
    }
}

pub(crate) fn corrupt(address: &Digest, detail: impl Into<String>) -> StorageError {
    StorageError::Corrupt { what: format!("segment {address}"), detail: detail.into() }
}

/// Reads numbers and hashes from the front of a byte slice.
struct Front<'a>(&'a [u8]);

impl Front<'_> {
    fn take<const N: usize>(&mut self) -> Option<[u8; N]> {
        let (taken, rest) = self.0.split_first_chunk::<N>()?;
        self.0 = rest;
        Some(*taken)
    }
}

/// The header of a segment's file.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct Header {
    pub first: u64,
    pub events: u32,
    pub inner_bytes: u64,
    pub address: Digest,
    /// Whether payloads were dropped from the segment.
    pub expired: bool,
}

impl Header {
    pub fn encode(&self) -> Vec<u8> {
        let mut out = Vec::with_capacity(HEADER_BYTES);
        out.extend_from_slice(&MAGIC);
        let version = if self.expired { VERSION_EXPIRED } else { VERSION };
        out.extend_from_slice(&version.to_le_bytes());
        out.extend_from_slice(&self.events.to_le_bytes());
        out.extend_from_slice(&self.first.to_le_bytes());
        out.extend_from_slice(&self.inner_bytes.to_le_bytes());
        out.extend_from_slice(&self.address.0);
        let crc = crc32fast::hash(&out);
        out.extend_from_slice(&crc.to_le_bytes());
        out
    }

    /// Parses a header.
    /// Errors: `Corrupt`; `Version` when a later version wrote it.
    pub fn decode(address: &Digest, bytes: &[u8]) -> Result<Self, StorageError> {
        let mut front = Front(bytes);
        let mut parse = || {
            let magic: [u8; 8] = front.take()?;
            let [version, events] = [front.take()?, front.take()?].map(u32::from_le_bytes);
            let [first, inner_bytes] = [front.take()?, front.take()?].map(u64::from_le_bytes);
            let own = Digest(front.take()?);
            let crc = u32::from_le_bytes(front.take()?);
            let expired = version == VERSION_EXPIRED;
            Some((magic, version, Self { first, events, inner_bytes, address: own, expired }, crc))
        };
        let (magic, version, header, crc) =
            parse().ok_or_else(|| corrupt(address, "its header is truncated"))?;
        if magic != MAGIC {
            return Err(corrupt(address, "it is not a segment"));
        }
        let covered = bytes.get(..HEADER_BYTES.saturating_sub(4)).unwrap_or_default();
        if crc != crc32fast::hash(covered) {
            return Err(corrupt(address, "its header's checksum does not match"));
        }
        if version != VERSION && version != VERSION_EXPIRED {
            return Err(StorageError::Version {
                path: format!("segment {address}"),
                found: version,
                known: VERSION_EXPIRED,
            });
        }
        let events = usize::try_from(header.events).unwrap_or(usize::MAX);
        if events == 0 || events > SEGMENT_EVENTS_MAX || header.first == 0 {
            return Err(corrupt(address, "its header has an invalid number of events"));
        }
        Ok(header)
    }

    pub fn last(&self) -> AuditIndex {
        AuditIndex(self.first.saturating_add(u64::from(self.events)).saturating_sub(1))
    }

    /// Returns the offset where the records end and the table begins.
    pub fn records_end(&self) -> u64 {
        (HEADER_BYTES as u64).saturating_add(self.inner_bytes)
    }

    pub fn table_bytes(&self) -> u64 {
        u64::from(self.events).saturating_mul(TABLE_ENTRY_BYTES).saturating_add(TABLE_CRC_BYTES)
    }

    pub fn file_bytes(&self) -> u64 {
        self.records_end().saturating_add(self.table_bytes())
    }
}

pub(crate) fn inner_head(first: u64, events: u32, before: Digest) -> Vec<u8> {
    let mut out = Vec::with_capacity(INNER_HEAD_BYTES);
    out.extend_from_slice(&first.to_be_bytes());
    out.extend_from_slice(&events.to_be_bytes());
    out.extend_from_slice(&before.0);
    out
}

/// Returns the first index, the number of events, and the chain's hash before them.
pub(crate) fn parse_inner_head(bytes: &[u8]) -> Option<(u64, u32, Digest)> {
    let mut front = Front(bytes);
    Some((u64::from_be_bytes(front.take()?), u32::from_be_bytes(front.take()?), Digest(front.take()?)))
}

/// Appends an event to `out` as a record.
/// Errors: `TooLarge`.
pub(crate) fn encode_record(event: &ChainedEvent, out: &mut Vec<u8>) -> Result<(), StorageError> {
    let too_large = StorageError::TooLarge { what: "segment record", max: ROW_BYTES_MAX };
    if event.bytes.len() > ROW_BYTES_MAX {
        return Err(too_large);
    }
    let body_bytes = BODY_HEAD_BYTES.saturating_add(event.bytes.len());
    let Ok(length) = u32::try_from(body_bytes) else { return Err(too_large) };
    out.extend_from_slice(&length.to_be_bytes());
    let crc_at = out.len();
    out.extend_from_slice(&[0; 4]);
    out.extend_from_slice(&event.index.0.to_be_bytes());
    out.extend_from_slice(&event.digest.0);
    out.extend_from_slice(&event.hash.0);
    out.extend_from_slice(&event.bytes);
    if let Some((crc, body)) = out.get_mut(crc_at..).and_then(<[u8]>::split_first_chunk_mut) {
        *crc = crc32fast::hash(body).to_be_bytes();
    }
    Ok(())
}

/// Returns the length of header and inner head if `bytes` are the beginning of a segment, and otherwise 0.
pub(crate) fn head_bytes(bytes: &[u8]) -> usize {
    if bytes.starts_with(&MAGIC) { HEADER_BYTES + INNER_HEAD_BYTES } else { 0 }
}

/// A record whose checksum matches.
pub(crate) struct Record<'a> {
    /// The whole record.
    pub stored: &'a [u8],
    pub index: AuditIndex,
    pub digest: Digest,
    pub hash: Digest,
    /// The event's canonical bytes, or the mark that replaces them.
    pub bytes: &'a [u8],
}

impl<'a> Record<'a> {
    /// Returns the length of the record that begins with `head`; `None` if it is invalid.
    pub fn length(head: &[u8]) -> Option<usize> {
        let body = usize::try_from(u32::from_be_bytes(*head.first_chunk()?)).ok()?;
        body.checked_add(RECORD_HEAD_BYTES)
            .filter(|length| body >= BODY_HEAD_BYTES && *length <= RECORD_BYTES_MAX)
    }

    /// Parses the record at the front of `bytes`; `None` when it is truncated or its checksum does not match.
    pub fn parse(bytes: &'a [u8]) -> Option<Self> {
        let stored = bytes.get(..Self::length(bytes)?)?;
        let mut front = Front(stored.get(4..)?);
        if u32::from_be_bytes(front.take()?) != crc32fast::hash(front.0) {
            return None;
        }
        let index = AuditIndex(u64::from_be_bytes(front.take()?));
        let (digest, hash) = (Digest(front.take()?), Digest(front.take()?));
        Some(Self { stored, index, digest, hash, bytes: front.0 })
    }

    /// Returns the chain's head after this record.
    pub fn head(&self) -> ChainHead {
        ChainHead { index: self.index, hash: self.hash }
    }

    pub fn to_event(&self) -> ChainedEvent {
        ChainedEvent { index: self.index, bytes: self.bytes.to_vec(), digest: self.digest, hash: self.hash }
    }
}

/// Computes a segment's address from its inner bytes.
pub(crate) struct AddressHasher(Sha3);

impl AddressHasher {
    pub fn new(inner_head: &[u8]) -> Self {
        let mut hasher = Sha3::default();
        hasher.update(inner_head);
        Self(hasher)
    }

    pub fn update(&mut self, record: &[u8]) {
        self.0.update(record);
    }

    pub fn finish(self) -> Digest {
        self.0.finish()
    }
}

pub(crate) fn encode_table(offsets: &[u64]) -> Vec<u8> {
    let mut out: Vec<u8> = offsets.iter().flat_map(|offset| offset.to_le_bytes()).collect();
    let crc = crc32fast::hash(&out);
    out.extend_from_slice(&crc.to_le_bytes());
    out
}
