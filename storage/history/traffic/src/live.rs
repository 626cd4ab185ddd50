//! The summaries of the current hour, which the background task counts and requests read, and the sums of the hours
//! before it that requests have added up.

use std::collections::VecDeque;
use std::ops::Range;
use std::sync::Arc;
use std::sync::atomic::AtomicBool;

use only1mcp_domain::ids::TenantId;
use parking_lot::Mutex;
use tokio::sync::{Notify, watch};
use tokio::time::{Duration, timeout};

use crate::summary::{ByTenant, Summary, Timeline};
use crate::trail::Batch;

/// How long a request waits for the newest events to be counted.
const CATCH_UP_TIMEOUT: Duration = Duration::from_secs(2);

/// Each can take several megabytes.
const SUMS_KEPT_MAX: usize = 8;

/// What decides the stored part of a report.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct SumKey {
    pub(crate) tenant: TenantId,
    pub(crate) days: u64,
    /// A request that an hour's end overtakes has the same last hour as the next ones, but an earlier first hour.
    pub(crate) hours: Range<u64>,
    pub(crate) has_previous: bool,
}

/// The stored part of a report's period, and the days of the period before it.
#[derive(Default)]
pub struct StoredSum {
    pub(crate) period: Summary,
    pub previous: Timeline,
}

/// How far the trail is counted. Earlier hours are stored, unless that failed.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Default)]
pub(crate) struct Progress {
    /// Since the Unix epoch.
    pub(crate) hour: u64,
    pub(crate) audit_index: u64,
}

/// What a node's requests share with the background task.
#[derive(Default)]
pub struct LiveTraffic {
    current: Mutex<(u64, ByTenant)>,
    /// The newest last. They are dropped at the end of each hour.
    sums: Mutex<VecDeque<(SumKey, Arc<StoredSum>)>>,
    pub(crate) progress: watch::Sender<Progress>,
    /// A request waits for the newest events.
    pub(crate) catch_up: Notify,
    /// A request lacked a summary.
    pub(crate) is_missed: AtomicBool,
}

impl LiveTraffic {
    pub(crate) fn begin(&self, hour: u64) {
        self.progress.send_replace(Progress { hour, audit_index: 0 });
        *self.current.lock() = (hour, ByTenant::new());
        self.sums.lock().clear();
    }

    pub(crate) fn kept_sum(&self, key: &SumKey) -> Option<Arc<StoredSum>> {
        self.sums.lock().iter().find(|(kept, _)| kept == key).map(|(_, sum)| sum.clone())
    }

    pub(crate) fn keep_sum(&self, key: SumKey, sum: Arc<StoredSum>) {
        let mut sums = self.sums.lock();
        sums.push_back((key, sum));
        if sums.len() > SUMS_KEPT_MAX {
            sums.pop_front();
        }
    }

    pub(crate) fn add(&self, batch: Batch) {
        batch.add_to(&mut self.current.lock().1);
    }

    pub(crate) fn summaries(&self) -> ByTenant {
        self.current.lock().1.clone()
    }

    /// Returns `None` if another hour is being counted.
    pub(crate) fn summary(&self, hour: u64, tenant: &TenantId) -> Option<Summary> {
        let current = self.current.lock();
        (current.0 == hour).then(|| current.1.get(tenant).cloned().unwrap_or_default())
    }

    /// Returns whether the trail was counted up to `target` in time.
    pub(crate) async fn reach(&self, target: Progress) -> bool {
        let mut progress = self.progress.subscribe();
        self.catch_up.notify_one();
        matches!(timeout(CATCH_UP_TIMEOUT, progress.wait_for(|reached| *reached >= target)).await, Ok(Ok(_)))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_oldest_sum_goes_beyond_sums_kept_max() {
        let live = LiveTraffic::default();
        let key = |days: usize| SumKey {
            tenant: TenantId::system(),
            days: days as u64,
            hours: 0..24,
            has_previous: true,
        };
        (0..SUMS_KEPT_MAX).for_each(|days| live.keep_sum(key(days), Arc::default()));
        assert!(live.kept_sum(&key(0)).is_some());
        assert!(live.kept_sum(&SumKey { hours: 1..24, ..key(0) }).is_none());
        live.keep_sum(key(SUMS_KEPT_MAX), Arc::default());
        assert!(live.kept_sum(&key(0)).is_none() && live.kept_sum(&key(1)).is_some());
    }
}
