//! The missing units of one kind: the newest first, and failed ones after a delay.

use std::cmp::Reverse;
use std::collections::{BTreeMap, VecDeque};

use only1mcp_domain::backoff::Backoff;
use tokio::time::{Duration, Instant};

pub(super) const RETRY: Backoff = Backoff::new(Duration::from_secs(1), Duration::from_secs(30));

/// A unit that was taken from the queue.
pub(super) struct Job<U> {
    pub position: u64,
    pub unit: U,
    failures: u32,
}

/// Its methods take `oldest`, the oldest position for which the budget has room.
pub(super) struct Queue<U> {
    ready: VecDeque<(u64, U)>,
    /// With the number of failures, and the time of the next attempt.
    failed: BTreeMap<(u64, U), (u32, Instant)>,
}

pub(super) fn fits(position: u64, oldest: Option<u64>) -> bool {
    oldest.is_some_and(|oldest| position >= oldest)
}

impl<U: Clone + Ord> Queue<U> {
    pub fn new() -> Self {
        Self { ready: VecDeque::new(), failed: BTreeMap::new() }
    }

    /// Replaces all units. Those that have failed keep their delay.
    pub fn replace(&mut self, mut missing: Vec<(u64, U)>) {
        let mut failed = std::mem::take(&mut self.failed);
        self.failed = missing.iter().filter_map(|unit| failed.remove_entry(unit)).collect();
        missing.retain(|unit| !self.failed.contains_key(unit));
        missing.sort_by_key(|(position, _)| Reverse(*position));
        self.ready = missing.into();
    }

    pub fn take_ready(&mut self, oldest: Option<u64>) -> Option<Job<U>> {
        self.ready.front().filter(|(position, _)| fits(*position, oldest))?;
        self.ready.pop_front().map(|(position, unit)| Job { position, unit, failures: 0 })
    }

    /// Takes the failed unit that has been due longest.
    pub fn take_failed(&mut self, oldest: Option<u64>) -> Option<Job<U>> {
        let now = Instant::now();
        let due = self.failed.iter().filter(|((position, _), (_, at))| fits(*position, oldest) && *at <= now);
        let key = due.min_by_key(|(_, (_, at))| *at)?.0.clone();
        self.failed.remove_entry(&key).map(|((position, unit), (failures, _))| Job {
            position,
            unit,
            failures,
        })
    }

    /// Queues a unit behind the others of its position.
    pub fn put_back(&mut self, job: Job<U>) {
        let place = self.ready.partition_point(|(position, _)| *position >= job.position);
        self.ready.insert(place, (job.position, job.unit));
    }

    pub fn retry_later(&mut self, job: Job<U>) {
        let at = Instant::now() + RETRY.delay(job.failures);
        self.failed.insert((job.position, job.unit), (job.failures.saturating_add(1), at));
    }

    pub fn count_failed(&self, oldest: Option<u64>) -> usize {
        self.failed.keys().filter(|(position, _)| fits(*position, oldest)).count()
    }

    /// Returns the numbers of units within the budget and beyond it.
    pub fn counts(&self, oldest: Option<u64>) -> (u64, u64) {
        let within =
            self.ready.partition_point(|(position, _)| fits(*position, oldest)) + self.count_failed(oldest);
        (within as u64, (self.ready.len() + self.failed.len() - within) as u64)
    }
}
