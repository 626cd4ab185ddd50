//! The stored form of an index: a version byte, then a protobuf message.
//!
//! A change to existing postings or to the fingerprints needs a new version. Nodes rebuild indexes of other versions.
//!
//! A *posting* is four bytes, big-endian: the 27-bit fingerprint of a value, then the 5-bit number of a block that has
//! the value. Each list of postings is sorted and belongs to one tenant and one field. A full segment has about 8,192
//! calls, so a lookup finds a false positive in one segment out of 16,000, and it costs one block.

use bytes::Bytes;
use prost::Message;
use twox_hash::XxHash64;

use crate::span::Span;

const VERSION: u8 = 1;
/// The number of blocks in a segment. A set of blocks is a `u32` with one bit for each.
pub(crate) const BLOCKS: u32 = u32::BITS;
/// Fields with few distinct values. Their combinations are stored as text, so any pattern can be tested against them.
pub(crate) const CATEGORY_FIELDS: [&str; 6] =
    ["kind", "severity", "outcome", "action", "resource_kind", "reason"];

/// Why bytes are not a usable index.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
pub enum FormatError {
    #[error("unknown index version {0}")]
    Version(u8),
    #[error("the index is malformed")]
    Malformed,
}

/// The index of one closed segment.
#[derive(Clone, PartialEq, Debug)]
pub struct SegmentIndex(pub(crate) Stored);

#[derive(Clone, PartialEq, Message)]
pub(crate) struct Stored {
    #[prost(uint64, tag = "1")]
    pub first: u64,
    #[prost(uint64, tag = "2")]
    pub last: u64,
    /// One for each block that has a readable event, ascending.
    #[prost(message, repeated, tag = "3")]
    pub times: Vec<BlockTimes>,
    /// Blocks with an event that could not be decoded.
    #[prost(fixed32, tag = "4")]
    pub undecodable: u32,
    /// Blocks with a dropped payload of the retention class of admissions.
    #[prost(fixed32, tag = "5")]
    pub dropped_admissions: u32,
    #[prost(message, repeated, tag = "6")]
    pub categories: Vec<Category>,
    #[prost(message, repeated, tag = "7")]
    pub tenants: Vec<TenantIndex>,
    /// Whether calls with unknown data subjects have postings. Indexes without them stay valid, because rebuilding those
    /// of archived segments would download the archive.
    #[prost(bool, tag = "8")]
    pub has_unknown_subjects: bool,
}

#[derive(Clone, Copy, PartialEq, Message)]
pub(crate) struct BlockTimes {
    #[prost(uint32, tag = "1")]
    pub block: u32,
    #[prost(uint64, tag = "2")]
    pub oldest_ms: u64,
    #[prost(uint64, tag = "3")]
    pub newest_ms: u64,
}

#[derive(Clone, PartialEq, Message)]
pub(crate) struct Category {
    /// The values of [`CATEGORY_FIELDS`].
    #[prost(string, repeated, tag = "1")]
    pub values: Vec<String>,
}

/// Tenants share no postings. Otherwise one could learn from the positions in its page tokens when a name occurs in
/// another tenant's events. INVARIANT: P7
#[derive(Clone, PartialEq, Message)]
pub(crate) struct TenantIndex {
    #[prost(string, tag = "1")]
    pub tenant: String,
    #[prost(message, repeated, tag = "2")]
    pub categories: Vec<CategoryBlocks>,
    /// Postings of actors and impersonators. The later events of a call also count for the actor of its admission.
    #[prost(bytes = "bytes", tag = "3")]
    pub actors: Bytes,
    /// Postings of resource ids, except those that repeat the event's call. The later events of a call also count for
    /// the item of its admission.
    #[prost(bytes = "bytes", tag = "4")]
    pub items: Bytes,
    #[prost(bytes = "bytes", tag = "5")]
    pub calls: Bytes,
    /// Admissions of calls that do not complete in this segment, sorted by call.
    #[prost(message, repeated, tag = "6")]
    pub unfinished: Vec<CallEvent>,
    /// Events of calls whose admission is not in this segment.
    #[prost(message, repeated, tag = "7")]
    pub continued: Vec<CallEvent>,
}

#[derive(Clone, Copy, PartialEq, Message)]
pub(crate) struct CategoryBlocks {
    /// A position in [`Stored::categories`].
    #[prost(uint32, tag = "1")]
    pub category: u32,
    #[prost(fixed32, tag = "2")]
    pub blocks: u32,
}

#[derive(Clone, PartialEq, Message)]
pub(crate) struct CallEvent {
    #[prost(bytes = "bytes", tag = "1")]
    pub call: Bytes,
    #[prost(uint32, tag = "2")]
    pub block: u32,
    #[prost(uint32, tag = "3")]
    pub category: u32,
}

/// Returns the posting of `value` for block 0. Each segment has its own seed, so no two values collide in all of them.
pub(crate) fn fingerprint(segment: Span, value: &[u8]) -> u32 {
    let [a, b, c, d, ..] = XxHash64::oneshot(segment.from, value).to_be_bytes();
    u32::from_be_bytes([a, b, c, d]) & !(BLOCKS - 1)
}

/// Returns the set that holds only `block`.
pub(crate) fn bit(block: u32) -> u32 {
    1 << (block % BLOCKS)
}

fn block_events(segment: Span) -> u64 {
    segment.to.saturating_sub(segment.from) / u64::from(BLOCKS) + 1
}

/// Returns the block that holds the event `index`.
pub(crate) fn block_of(segment: Span, index: u64) -> u32 {
    u32::try_from(index.saturating_sub(segment.from) / block_events(segment)).unwrap_or(u32::MAX)
}

/// Returns the events of `block`. The last blocks of a short segment are empty.
pub(crate) fn block_span(segment: Span, block: u32) -> Span {
    let events = block_events(segment);
    let from = segment.from.saturating_add(events.saturating_mul(block.into()));
    segment.intersect(Span { from, to: from.saturating_add(events - 1) })
}

impl SegmentIndex {
    /// The events of its segment.
    pub fn span(&self) -> Span {
        Span { from: self.0.first, to: self.0.last }
    }

    pub fn encode(&self) -> Vec<u8> {
        [[VERSION].as_slice(), &self.0.encode_to_vec()].concat()
    }

    /// Decodes what [`SegmentIndex::encode`] wrote. The caller has verified a checksum over the bytes.
    /// Errors: `FormatError`.
    pub fn decode(bytes: Vec<u8>) -> Result<Self, FormatError> {
        match bytes.first() {
            Some(&VERSION) => {}
            Some(&other) => return Err(FormatError::Version(other)),
            None => return Err(FormatError::Malformed),
        }
        let stored = Stored::decode(Bytes::from(bytes).slice(1..)).map_err(|_| FormatError::Malformed)?;
        let is_valid = (1..=stored.last).contains(&stored.first)
            && stored.categories.iter().all(|category| category.values.len() == CATEGORY_FIELDS.len());
        if is_valid { Ok(Self(stored)) } else { Err(FormatError::Malformed) }
    }
}
