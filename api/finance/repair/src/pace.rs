//! Sizes the batches of a repair. The cost records of one audit segment share a file that nodes hold in memory, and a
//! batch is one event. So after many corrections, batches stay small until another segment has begun.

use std::collections::BTreeMap;

use only1mcp_domain::ids::AuditIndex;
use only1mcp_domain::limits::{CORRECTIONS_PER_ENTRY_MAX, SEGMENT_EVENTS};

const RECENT_MAX: usize = 200_000;
const SMALL_BATCH: usize = 8;

#[derive(Clone, Default)]
pub struct Pace {
    by_event: BTreeMap<u64, usize>,
    recent: usize,
}

impl Pace {
    /// Counts a correction. Events must ascend.
    pub fn count(&mut self, AuditIndex(event): AuditIndex) {
        *self.by_event.entry(event).or_default() += 1;
        self.recent += 1;
        while let Some(old) = self
            .by_event
            .first_entry()
            .filter(|old| event.saturating_sub(*old.key()) >= SEGMENT_EVENTS as u64)
        {
            self.recent -= old.remove();
        }
    }

    pub fn batch_max(&self) -> usize {
        if self.recent < RECENT_MAX { CORRECTIONS_PER_ENTRY_MAX } else { SMALL_BATCH }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn batches_are_small_while_a_segment_is_crowded() {
        let mut pace = Pace::default();
        (1..RECENT_MAX).for_each(|_| pace.count(AuditIndex(1)));
        assert_eq!(pace.batch_max(), CORRECTIONS_PER_ENTRY_MAX);
        pace.count(AuditIndex(SEGMENT_EVENTS as u64));
        assert_eq!(pace.batch_max(), SMALL_BATCH);
        pace.count(AuditIndex(SEGMENT_EVENTS as u64 + 1));
        assert_eq!(pace.batch_max(), CORRECTIONS_PER_ENTRY_MAX);
    }
}
