//! Recent reports, kept in memory. Records are only appended, so a later report with the same start and the same groups
//! continues one of these and reads only what was posted since.

use std::collections::VecDeque;
use std::sync::Arc;

use only1mcp_domain::ids::AuditIndex;
use only1mcp_domain::time::{HOUR_MS, TimestampMs};
use parking_lot::{Mutex, MutexGuard};

use crate::key::TotalsKey;
use crate::report::Report;

/// A forecast takes one report for each of 35 days.
const REPORTS_MAX: usize = 2_048;
/// Enough for the forecast of a budget with 5,000 accounts.
const BYTES_MAX: usize = 64 << 20;
/// A report of fewer records is computed quickly.
const RECORDS_MIN_DEFAULT: u64 = 10_000;

#[derive(Clone)]
pub(crate) struct CachedReport {
    /// Stands for the tenant, the start, the groups, the filter and the watermark of expired records.
    pub(crate) key: TotalsKey,
    /// The report has all records that were posted before this time.
    pub(crate) until: TimestampMs,
    /// The last event when it was computed.
    pub(crate) newest: AuditIndex,
    pub(crate) report: Arc<Report>,
}

/// The reports of one node. The least recently used one is dropped first.
pub struct ReportCache {
    records_min: u64,
    /// The most recently used comes first.
    reports: Mutex<VecDeque<CachedReport>>,
}

impl Default for ReportCache {
    fn default() -> Self {
        Self::new(RECORDS_MIN_DEFAULT)
    }
}

impl ReportCache {
    /// Creates a cache for the reports of periods with at least `records_min` records.
    pub fn new(records_min: u64) -> Self {
        Self { records_min, reports: Mutex::default() }
    }

    fn lock(&self) -> MutexGuard<'_, VecDeque<CachedReport>> {
        self.reports.lock()
    }

    /// Returns the longest report with this key that does not reach beyond `until`.
    pub(crate) fn find(&self, key: TotalsKey, until: TimestampMs) -> Option<CachedReport> {
        let mut reports = self.lock();
        let usable = reports.iter().enumerate().filter(|(_, one)| one.key == key && one.until <= until);
        let position = usable.max_by_key(|(_, one)| one.until).map(|(position, _)| position)?;
        let found = reports.remove(position)?;
        reports.push_front(found.clone());
        Some(found)
    }

    pub(crate) fn keep(&self, key: TotalsKey, until: TimestampMs, newest: AuditIndex, report: &Report) {
        if report.records < self.records_min || report.groups.bytes() > BYTES_MAX {
            return;
        }
        let new = CachedReport { key, until, newest, report: Arc::new(report.clone()) };
        // A period that ends on the hour may be requested again. Any other ended with the time of its request.
        let is_replaced = |old: &CachedReport| {
            old.key == key
                && (old.until == until || (old.until < until && !old.until.0.is_multiple_of(HOUR_MS)))
        };
        let mut reports = self.lock();
        reports.retain(|old| !is_replaced(old));
        reports.push_front(new);
        reports.truncate(REPORTS_MAX);
        let mut bytes = 0;
        reports.retain(|one| {
            bytes += one.report.groups.bytes();
            bytes <= BYTES_MAX
        });
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::groups::Groups;
    use crate::history::Bounds;
    use crate::sums::Sums;

    const KEY: TotalsKey = [1; 24];

    fn report(records: u64) -> Report {
        Report { groups: Groups::new(Bounds::default()), records }
    }

    fn hour(number: usize) -> TimestampMs {
        TimestampMs(number as u64 * HOUR_MS)
    }

    #[test]
    fn only_the_newest_reports_of_enough_records_are_kept() {
        let cache = ReportCache::default();
        cache.keep(KEY, hour(1), AuditIndex(0), &report(RECORDS_MIN_DEFAULT - 1));
        assert!(cache.lock().is_empty());
        for (count, has_first) in [(REPORTS_MAX, true), (REPORTS_MAX + 1, false)] {
            let cache = ReportCache::default();
            (1..=count).for_each(|number| {
                cache.keep(KEY, hour(number), AuditIndex(0), &report(RECORDS_MIN_DEFAULT))
            });
            assert_eq!(cache.find(KEY, hour(1)).is_some(), has_first);
        }
    }

    #[test]
    fn a_running_period_takes_one_place() {
        let cache = ReportCache::new(0);
        (0..10).for_each(|ms| cache.keep(KEY, hour(1).plus_ms(ms), AuditIndex(0), &report(1)));
        let ends: Vec<_> = cache.lock().iter().map(|one| one.until).collect();
        assert_eq!(ends, [hour(1).plus_ms(9), hour(1)]);
    }

    #[test]
    fn memory_is_bounded() {
        for (key_bytes, kept) in [(BYTES_MAX / 2 - 1_024, 2), (BYTES_MAX / 2, 1)] {
            let (cache, mut large) = (ReportCache::new(0), report(1));
            large.groups.add(&"k".repeat(key_bytes), &Sums::default()).unwrap();
            (1..=2).for_each(|number| cache.keep(KEY, hour(number), AuditIndex(0), &large));
            assert_eq!(cache.lock().len(), kept);
        }
    }
}
