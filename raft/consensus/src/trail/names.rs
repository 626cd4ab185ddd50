//! Encodes the entries of segments: as rows of this node (an encoded `snapshot.v1.Segment` each) and in snapshots.

use bytes::Bytes;
use only1mcp_domain::audit::ChainHead;
use only1mcp_domain::ids::{AuditIndex, Digest};
use only1mcp_domain::time::TimestampMs;
use only1mcp_proto::snapshot as wire;
use only1mcp_storage::{CostFileName, Engine, RetiredFile, SegmentEntry, SegmentName};
use prost::Message as _;

use crate::convert::{Malformed, malformed};
use crate::store::rows::{self, LoadError};

/// The beginning of a segment's key. The index of its first event follows, 8 bytes, big-endian. Table 0 is this
/// crate's.
const KEY: [u8; 2] = [0, b's'];
const KEY_END: [u8; 2] = [0, b't'];

pub fn segment_to_wire(entry: &SegmentEntry) -> wire::Segment {
    let digest = |digest: &Digest| Bytes::copy_from_slice(&digest.0);
    let costs = |costs: CostFileName| wire::CostFile {
        address: digest(&costs.address),
        bytes: costs.bytes,
        oldest_ms: costs.oldest.0,
        newest_ms: costs.newest.0,
        archived: costs.archived,
    };
    let retired =
        |file: &RetiredFile| wire::RetiredFile { address: digest(&file.address), since_ms: file.since.0 };
    wire::Segment {
        first: entry.name.first.0,
        last: entry.name.last.0,
        address: digest(&entry.name.address),
        bytes: entry.name.bytes,
        hash: digest(&entry.name.hash),
        archived: entry.archived,
        costs: entry.costs.map(costs),
        retired: entry.retired.iter().map(retired).collect(),
    }
}

pub fn segment_from_wire(segment: &wire::Segment) -> Result<SegmentEntry, Malformed> {
    let digest = |bytes: &Bytes| {
        let bytes: Result<[u8; 32], _> = bytes.as_ref().try_into();
        bytes.map(Digest).map_err(|_| malformed("segment name", "a hash is not 32 bytes long"))
    };
    if segment.first == 0 || segment.last < segment.first {
        return Err(malformed("segment name", "it holds no events"));
    }
    let costs = |costs: &wire::CostFile| {
        Ok(CostFileName {
            address: digest(&costs.address)?,
            bytes: costs.bytes,
            oldest: TimestampMs(costs.oldest_ms),
            newest: TimestampMs(costs.newest_ms),
            archived: costs.archived,
        })
    };
    let retired = |file: &wire::RetiredFile| {
        Ok(RetiredFile { address: digest(&file.address)?, since: TimestampMs(file.since_ms) })
    };
    Ok(SegmentEntry {
        name: SegmentName {
            first: AuditIndex(segment.first),
            last: AuditIndex(segment.last),
            address: digest(&segment.address)?,
            bytes: segment.bytes,
            hash: digest(&segment.hash)?,
        },
        archived: segment.archived,
        costs: segment.costs.as_ref().map(costs).transpose()?,
        retired: segment.retired.iter().map(retired).collect::<Result<_, _>>()?,
    })
}

pub fn segment_row(entry: &SegmentEntry) -> (Vec<u8>, Vec<u8>) {
    (segment_key(&entry.name), segment_to_wire(entry).encode_to_vec())
}

fn segment_key(name: &SegmentName) -> Vec<u8> {
    [KEY.as_slice(), &name.first.0.to_be_bytes()].concat()
}

/// Returns whether `next` begins where the chain before it ends.
fn contiguous(before: ChainHead, next: &SegmentName) -> bool {
    next.first.0 == before.index.0.saturating_add(1) && next.last >= next.first
}

/// Reads the entries from the rows, in order and without a gap.
pub fn segments(engine: &dyn Engine) -> Result<Vec<SegmentEntry>, LoadError> {
    let mut out: Vec<SegmentEntry> = Vec::new();
    rows::each_row(engine, KEY.to_vec(), &KEY_END, |key, value| {
        let segment =
            wire::Segment::decode(Bytes::from(value)).map_err(|error| rows::bad_row(&key, error))?;
        let entry = segment_from_wire(&segment).map_err(|error| rows::bad_row(&key, error))?;
        if segment_key(&entry.name) != key {
            return Err(rows::bad_row(&key, "not the segment its key names"));
        }
        if !contiguous(out.last().map(|before| before.name.head()).unwrap_or_default(), &entry.name) {
            return Err(rows::bad_row(&key, "the segments before it end elsewhere"));
        }
        out.push(entry);
        Ok(())
    })?;
    Ok(out)
}
