//! The sums behind recent previews, kept in memory. Records are only appended, so the next preview of a month reads only
//! what was posted since. Closing a month never uses them.

use std::collections::VecDeque;
use std::sync::Arc;

use only1mcp_domain::ids::AuditIndex;
use only1mcp_domain::limits;
use only1mcp_domain::model::ClosedMonth;
use only1mcp_domain::time::TimestampMs;
use parking_lot::Mutex;

use crate::tally::Tally;
use crate::terms::Terms;

const MONTHS_MAX: usize = 32;
/// Room for the largest month and as much again.
const ITEMS_MAX: usize = 2 * limits::REPORT_GROUPS_HELD_MAX;

/// Everything besides the records that a month's sums depend on.
#[derive(PartialEq, Eq)]
pub(crate) struct PreviewKey {
    tenant: String,
    zone: String,
    shows_basis: bool,
    counts_estimates: bool,
    follows_calls: bool,
    currency: String,
    period: (TimestampMs, TimestampMs),
    /// The ends of the closed months, to which corrections are attributed.
    earlier_ends_ms: Vec<u64>,
    expired_before: Option<TimestampMs>,
}

impl PreviewKey {
    pub(crate) fn new(terms: &Terms, earlier: &[ClosedMonth], expired_before: Option<TimestampMs>) -> Self {
        Self {
            tenant: terms.tenant.clone(),
            zone: terms.zone.clone(),
            shows_basis: terms.shows_basis,
            counts_estimates: terms.counts_estimates,
            follows_calls: terms.corrections_through > 0,
            currency: terms.currency.clone(),
            period: terms.period(),
            earlier_ends_ms: earlier.iter().map(|month| month.ends_at_ms).collect(),
            expired_before,
        }
    }
}

struct Preview {
    key: PreviewKey,
    /// The sums include all records that were posted before this time.
    until: TimestampMs,
    /// The last event when they were computed.
    newest: AuditIndex,
    tally: Arc<Tally>,
}

/// The previews of one node. The least recently used one is dropped first.
#[derive(Default)]
pub struct PreviewCache {
    /// The most recently used comes first.
    previews: Mutex<VecDeque<Preview>>,
}

impl PreviewCache {
    /// Returns the sums for this key with their end and their last event, unless they end after `until`.
    pub(crate) fn find(
        &self,
        key: &PreviewKey,
        until: TimestampMs,
    ) -> Option<(Arc<Tally>, TimestampMs, AuditIndex)> {
        let previews = self.previews.lock();
        let found = previews.iter().find(|one| one.key == *key && one.until <= until)?;
        Some((found.tally.clone(), found.until, found.newest))
    }

    pub(crate) fn keep(&self, key: PreviewKey, until: TimestampMs, newest: AuditIndex, tally: Arc<Tally>) {
        let mut previews = self.previews.lock();
        previews.retain(|old| old.key != key);
        previews.push_front(Preview { key, until, newest, tally });
        previews.truncate(MONTHS_MAX);
        let mut items = 0;
        previews.retain(|one| {
            items += one.tally.items;
            items <= ITEMS_MAX
        });
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn key(number: usize) -> PreviewKey {
        PreviewKey {
            shows_basis: true,
            counts_estimates: true,
            tenant: number.to_string(),
            zone: String::new(),
            period: Default::default(),
            earlier_ends_ms: Vec::new(),
            expired_before: None,
            currency: String::new(),
            follows_calls: Default::default(),
        }
    }

    #[test]
    fn months_and_items_are_bounded() {
        let half = ITEMS_MAX / 2;
        for (months, items, keeps_first) in
            [(MONTHS_MAX, 1, true), (MONTHS_MAX + 1, 1, false), (2, half, true), (2, half + 1, false)]
        {
            let (cache, tally) = (PreviewCache::default(), Arc::new(Tally { items, ..Tally::default() }));
            (0..months)
                .for_each(|number| cache.keep(key(number), TimestampMs(1), AuditIndex(0), tally.clone()));
            assert_eq!(cache.find(&key(0), TimestampMs(1)).is_some(), keeps_first, "{months} of {items}");
        }
    }
}
