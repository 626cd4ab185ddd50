//! Metrics of this node's deliveries, summed over all webhooks, or over all sinks.

use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, Weak};

use parking_lot::Mutex;

/// Marks a singleton job that has nothing to deliver.
const IDLE: u64 = u64::MAX;

/// The delivery status of a singleton job that this node holds. It counts until the job's worker drops it.
#[derive(Debug)]
pub(crate) struct JobStatus {
    failing: AtomicBool,
    /// Audit index up to which everything is delivered, or `IDLE`.
    done_to: AtomicU64,
}

impl JobStatus {
    pub(crate) fn idle(&self) {
        self.set(false, IDLE);
    }

    /// Everything up to `done_to` is delivered, and more is waiting.
    pub(crate) fn busy(&self, failing: bool, done_to: u64) {
        self.set(failing, done_to);
    }

    fn set(&self, failing: bool, done_to: u64) {
        self.failing.store(failing, Ordering::Relaxed);
        self.done_to.store(done_to, Ordering::Relaxed);
    }
}

#[derive(Default)]
pub(crate) struct Metrics {
    delivered: AtomicU64,
    failed: AtomicU64,
    held: Mutex<Vec<Weak<JobStatus>>>,
}

/// The values of all metrics at one moment.
#[derive(Clone, Copy, PartialEq, Eq, Default, Debug)]
pub struct MetricsSnapshot {
    pub delivered: u64,
    pub failed: u64,
    /// Number of webhooks that this node delivers to.
    pub held: u64,
    /// Number of those whose last attempt failed.
    pub failing: u64,
    /// Number of audit events after the cursor of the webhook that is furthest behind; 0 if nothing waits.
    pub lag: u64,
}

impl Metrics {
    pub(crate) fn delivered(&self, events: u64) {
        self.delivered.fetch_add(events, Ordering::Relaxed);
    }

    pub(crate) fn failed(&self) {
        self.failed.fetch_add(1, Ordering::Relaxed);
    }

    /// Counts one more job, until the returned status is dropped.
    pub(crate) fn hold(&self) -> Arc<JobStatus> {
        let status = Arc::new(JobStatus { failing: AtomicBool::new(false), done_to: AtomicU64::new(IDLE) });
        let mut held = self.held.lock();
        held.retain(|status| status.strong_count() > 0);
        held.push(Arc::downgrade(&status));
        status
    }

    pub(crate) fn snapshot(&self, head: u64) -> MetricsSnapshot {
        let held = self.held.lock();
        let held: Vec<Arc<JobStatus>> = held.iter().filter_map(Weak::upgrade).collect();
        let done_to = held.iter().map(|status| status.done_to.load(Ordering::Relaxed)).min();
        let failing = held.iter().filter(|status| status.failing.load(Ordering::Relaxed)).count();
        let count = |count: usize| u64::try_from(count).unwrap_or(u64::MAX);
        MetricsSnapshot {
            delivered: self.delivered.load(Ordering::Relaxed),
            failed: self.failed.load(Ordering::Relaxed),
            held: count(held.len()),
            failing: count(failing),
            // `IDLE` is above every index, so idle singleton jobs have no lag.
            lag: head.saturating_sub(done_to.unwrap_or(IDLE)),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn dropped_job_no_longer_counts() {
        let metrics = Metrics::default();
        assert_eq!(metrics.snapshot(9), MetricsSnapshot::default());
        let (one, other) = (metrics.hold(), metrics.hold());
        one.busy(true, 3);
        other.busy(false, 5);
        let snapshot = metrics.snapshot(9);
        assert_eq!((snapshot.held, snapshot.failing, snapshot.lag), (2, 1, 6));
        drop(one);
        let snapshot = metrics.snapshot(9);
        assert_eq!((snapshot.held, snapshot.failing, snapshot.lag), (1, 0, 4));
        other.idle();
        assert_eq!(metrics.snapshot(9).lag, 0);
    }
}
