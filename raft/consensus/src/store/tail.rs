//! An unencrypted in-memory cache of the newest log entries, so that `apply` and replication need not decrypt them.
//!
//! Payloads are copied into chunks. A received payload is a slice of a larger network buffer, which it would keep
//! allocated, and payloads of many sizes would fragment the heap.

use std::collections::VecDeque;

use bytes::{Bytes, BytesMut};
use only1mcp_domain::limits;

use crate::types::{RaftEntry, RaftVote};

const CHUNK_BYTES: usize = 512 << 10;
/// A larger payload gets its own allocation, so that at most an eighth of a chunk stays unused.
const CHUNKED_BYTES_MAX: usize = CHUNK_BYTES / 8;

#[derive(Default)]
pub(super) struct Tail {
    /// Without gaps, up to the end of the log.
    entries: VecDeque<RaftEntry>,
    bytes: usize,
    /// The unused part of the newest chunk.
    chunk: BytesMut,
    /// The vote, once one was saved.
    pub vote: Option<RaftVote>,
}

pub(super) fn size_bytes(entry: &RaftEntry) -> usize {
    match &entry.payload {
        openraft::EntryPayload::Normal(bytes) => bytes.0.len(),
        openraft::EntryPayload::Blank | openraft::EntryPayload::Membership(_) => 256,
    }
}

impl Tail {
    pub fn push(&mut self, mut entry: RaftEntry) {
        if let openraft::EntryPayload::Normal(payload) = &mut entry.payload {
            payload.0 = self.copy(&payload.0);
        }
        self.bytes += size_bytes(&entry);
        self.entries.push_back(entry);
        while self.bytes > limits::LOG_CACHE_BYTES_MAX {
            self.bytes -= self.entries.pop_front().as_ref().map_or(self.bytes, size_bytes);
        }
    }

    fn copy(&mut self, payload: &[u8]) -> Bytes {
        if payload.len() > CHUNKED_BYTES_MAX {
            return Bytes::copy_from_slice(payload);
        }
        if self.chunk.capacity() < payload.len() {
            self.chunk = BytesMut::with_capacity(CHUNK_BYTES);
        }
        self.chunk.extend_from_slice(payload);
        self.chunk.split().freeze()
    }

    /// Keeps the entries whose index is `kept`: those up to a truncation, or after a purge.
    pub fn keep(&mut self, kept: impl Fn(u64) -> bool) {
        self.entries.retain(|entry| kept(entry.log_id.index));
        self.bytes = self.entries.iter().map(size_bytes).sum();
    }

    pub fn last(&self) -> Option<u64> {
        self.entries.back().map(|entry| entry.log_id.index)
    }

    /// Returns at most `count` of the log's entries in `from..to`; `None` if they may begin before the tail.
    pub fn read(&self, from: u64, to: u64, count: u64) -> Option<Vec<RaftEntry>> {
        let skipped = usize::try_from(from.checked_sub(self.entries.front()?.log_id.index)?).ok()?;
        let (rest, end) =
            (self.entries.range(skipped.min(self.entries.len())..), to.min(from.saturating_add(count)));
        Some(rest.take_while(|entry| entry.log_id.index < end).cloned().collect())
    }
}

#[cfg(test)]
mod tests {
    use only1mcp_storage::LogPosition;
    use openraft::EntryPayload;

    use super::*;
    use crate::types::EntryBytes;

    fn entry(index: u64, payload: Bytes) -> RaftEntry {
        RaftEntry {
            log_id: crate::convert::log_id(LogPosition { term: 1, node: 1, index }),
            payload: EntryPayload::Normal(EntryBytes(payload)),
        }
    }

    #[test]
    fn entries_do_not_keep_their_network_buffer_allocated() {
        let buffer: Bytes = (0..=u8::MAX).cycle().take(2 * CHUNKED_BYTES_MAX).collect();
        // These fill more than one chunk.
        let lengths = [0, 1, CHUNKED_BYTES_MAX, CHUNKED_BYTES_MAX + 1].repeat(10);
        let entries =
            || lengths.iter().enumerate().map(|(at, length)| entry(at as u64, buffer.slice(at..at + length)));
        let mut tail = Tail::default();
        entries().for_each(|entry| tail.push(entry));
        assert!(buffer.is_unique());
        assert_eq!(tail.read(0, u64::MAX, u64::MAX), Some(entries().collect()));
    }

    #[test]
    fn the_oldest_entries_go_beyond_the_bound() {
        let entry = |index, bytes| entry(index, vec![0; bytes].into());
        let found = |tail: &Tail, from| tail.read(from, 9, 9).map(|entries| entries.len());
        let mut tail = Tail::default();
        tail.push(entry(4, 1));
        tail.push(entry(5, limits::LOG_CACHE_BYTES_MAX - 1));
        assert_eq!([3, 4, 5, 7].map(|from| found(&tail, from)), [None, Some(2), Some(1), Some(0)]);
        tail.push(entry(6, 1));
        assert_eq!([4, 5].map(|from| found(&tail, from)), [None, Some(2)]);
    }
}
