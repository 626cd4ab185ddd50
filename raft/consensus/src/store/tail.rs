//! An unencrypted in-memory cache of the newest log entries, so that `apply` and replication need not decrypt them.

use std::collections::VecDeque;

use only1mcp_domain::limits;

use crate::types::{RaftEntry, RaftVote};

#[derive(Default)]
pub(super) struct Tail {
    /// Without gaps, up to the end of the log.
    entries: VecDeque<RaftEntry>,
    bytes: usize,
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
    pub fn push(&mut self, entry: RaftEntry) {
        self.bytes += size_bytes(&entry);
        self.entries.push_back(entry);
        while self.bytes > limits::LOG_CACHE_BYTES_MAX {
            self.bytes -= self.entries.pop_front().as_ref().map_or(self.bytes, size_bytes);
        }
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

    #[test]
    fn the_oldest_entries_go_beyond_the_bound() {
        let entry = |index, bytes| RaftEntry {
            log_id: crate::convert::log_id(LogPosition { term: 1, node: 1, index }),
            payload: EntryPayload::Normal(EntryBytes(vec![0; bytes].into())),
        };
        let found = |tail: &Tail, from| tail.read(from, 9, 9).map(|entries| entries.len());
        let mut tail = Tail::default();
        tail.push(entry(4, 1));
        tail.push(entry(5, limits::LOG_CACHE_BYTES_MAX - 1));
        assert_eq!([3, 4, 5, 7].map(|from| found(&tail, from)), [None, Some(2), Some(1), Some(0)]);
        tail.push(entry(6, 1));
        assert_eq!([4, 5].map(|from| found(&tail, from)), [None, Some(2)]);
    }
}
