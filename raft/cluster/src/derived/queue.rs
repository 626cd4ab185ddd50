//! The missing units of one kind: the newest first, and those that could not be built after a delay.

use std::cmp::Reverse;
use std::collections::{BTreeMap, VecDeque};

use only1mcp_domain::backoff::Backoff;
use tokio::time::{Duration, Instant};

pub(super) const RETRY: Backoff = Backoff::new(Duration::from_secs(1), Duration::from_secs(30));

/// A unit that was taken from the queue.
pub(super) struct Job<U> {
    pub position: u64,
    pub unit: U,
    attempts: u32,
}

/// Why a unit was not built.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Cause {
    Failure,
    /// Its source is being fetched.
    Fetch,
}

struct Delay {
    cause: Cause,
    attempts: u32,
    until: Instant,
}

/// Its methods take `oldest`, the oldest position for which the budget has room.
pub(super) struct Queue<U> {
    ready: VecDeque<(u64, U)>,
    delayed: BTreeMap<(u64, U), Delay>,
}

pub(super) fn fits(position: u64, oldest: Option<u64>) -> bool {
    oldest.is_some_and(|oldest| position >= oldest)
}

impl<U: Clone + Ord> Queue<U> {
    pub fn new() -> Self {
        Self { ready: VecDeque::new(), delayed: BTreeMap::new() }
    }

    /// Replaces all units. Delayed ones keep their delay.
    pub fn replace(&mut self, mut missing: Vec<(u64, U)>) {
        let mut delayed = std::mem::take(&mut self.delayed);
        self.delayed = missing.iter().filter_map(|unit| delayed.remove_entry(unit)).collect();
        missing.retain(|unit| !self.delayed.contains_key(unit));
        missing.sort_by_key(|(position, _)| Reverse(*position));
        self.ready = missing.into();
    }

    pub fn take_ready(&mut self, oldest: Option<u64>) -> Option<Job<U>> {
        self.ready.front().filter(|(position, _)| fits(*position, oldest))?;
        self.ready.pop_front().map(|(position, unit)| Job { position, unit, attempts: 0 })
    }

    /// Takes the unit with this cause that has been due longest.
    pub fn take_delayed(&mut self, cause: Cause, oldest: Option<u64>) -> Option<Job<U>> {
        let now = Instant::now();
        let due = self.delayed_within(oldest).filter(|(_, delay)| delay.cause == cause && delay.until <= now);
        let key = due.min_by_key(|(_, delay)| delay.until)?.0.clone();
        let ((position, unit), Delay { attempts, .. }) = self.delayed.remove_entry(&key)?;
        Some(Job { position, unit, attempts })
    }

    /// Queues a unit behind the others of its position.
    pub fn put_back(&mut self, job: Job<U>) {
        let place = self.ready.partition_point(|(position, _)| *position >= job.position);
        self.ready.insert(place, (job.position, job.unit));
    }

    pub fn retry_later(&mut self, job: Job<U>, cause: Cause) {
        let (attempts, until) = (job.attempts.saturating_add(1), Instant::now() + RETRY.delay(job.attempts));
        self.delayed.insert((job.position, job.unit), Delay { cause, attempts, until });
    }

    pub fn has_failed(&self, oldest: Option<u64>) -> bool {
        self.delayed_within(oldest).any(|(_, delay)| delay.cause == Cause::Failure)
    }

    /// Returns the numbers of units within the budget and beyond it.
    pub fn counts(&self, oldest: Option<u64>) -> (u64, u64) {
        let ready = self.ready.partition_point(|(position, _)| fits(*position, oldest));
        let within = ready + self.delayed_within(oldest).count();
        (within as u64, (self.ready.len() + self.delayed.len() - within) as u64)
    }

    fn delayed_within(&self, oldest: Option<u64>) -> impl Iterator<Item = (&(u64, U), &Delay)> {
        self.delayed.iter().filter(move |((position, _), _)| fits(*position, oldest))
    }
}
