//! The chain hashes of the newest events.
//!
//! Signing a checkpoint needs the hash at its size and at the previous checkpoint's. Under load those events are in
//! closed segments already, where reading one decompresses and caches a whole frame.

use std::collections::VecDeque;

use only1mcp_domain::audit::ChainedEvent;
use only1mcp_domain::ids::{AuditIndex, Digest};

/// 2 MiB. It spans the time between two checkpoints at up to about 10,000 calls a second.
const HASHES_MAX: usize = 1 << 16;

#[derive(Default)]
pub(super) struct RecentHashes {
    /// Without gaps, newest first.
    hashes: VecDeque<Digest>,
    newest: AuditIndex,
}

impl RecentHashes {
    /// Adds the next event of the chain.
    pub fn push(&mut self, event: &ChainedEvent) {
        self.hashes.truncate(HASHES_MAX - 1);
        self.hashes.push_front(event.hash);
        self.newest = event.index;
    }

    pub fn get(&self, index: AuditIndex) -> Option<Digest> {
        self.hashes.get(usize::try_from(self.newest.0.checked_sub(index.0)?).ok()?).copied()
    }
}

#[cfg(test)]
mod tests {
    use only1mcp_domain::audit::ChainHead;

    use super::*;

    #[test]
    fn only_the_newest_hashes_are_kept() {
        let (mut recent, mut head) = (RecentHashes::default(), ChainHead::default());
        let first = head.append(Vec::new());
        recent.push(&first);
        (1..HASHES_MAX).for_each(|_| recent.push(&head.append(Vec::new())));
        let next = head.append(Vec::new());
        assert_eq!([recent.get(first.index), recent.get(next.index)], [Some(first.hash), None]);
        recent.push(&next);
        assert_eq!([recent.get(first.index), recent.get(next.index)], [None, Some(next.hash)]);
    }
}
