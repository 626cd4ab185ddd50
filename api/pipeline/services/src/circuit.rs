//! The circuit breaker of an MCP upstream, or of one model of a provider.

use std::sync::atomic::AtomicU32;
use std::sync::atomic::Ordering::Relaxed;

use parking_lot::Mutex;
use tokio::time::{Duration, Instant};

/// Consecutive failed requests after which an upstream with one URL is checked, and a model is avoided.
const CHECK_AFTER: u32 = 3;

#[derive(Default)]
pub struct Circuit {
    failures: AtomicU32,
    next_trial: Mutex<Option<Instant>>,
}

impl Circuit {
    pub fn reset(&self) {
        if self.failures.load(Relaxed) > 0 {
            self.failures.store(0, Relaxed);
            *self.next_trial.lock() = None;
        }
    }

    /// Returns whether the failures are no longer taken for accidents.
    pub fn count_failure(&self) -> bool {
        self.failures.fetch_add(1, Relaxed) >= CHECK_AFTER - 1
    }

    pub fn failures(&self) -> u32 {
        self.failures.load(Relaxed)
    }

    /// Lets no trial through for at least `pause`.
    pub(crate) fn pause(&self, pause: Duration) {
        let mut next = self.next_trial.lock();
        *next = (*next).max(Some(Instant::now() + pause));
    }

    pub(crate) fn pause_left(&self) -> Duration {
        self.next_trial.lock().map_or(Duration::ZERO, |next| next.saturating_duration_since(Instant::now()))
    }

    /// Returns whether a call may pass the open circuit. One does in each `interval`.
    pub fn take_trial(&self, interval: Duration) -> bool {
        let (mut next, now) = (self.next_trial.lock(), Instant::now());
        let next = next.get_or_insert(now + interval);
        let is_due = now >= *next;
        if is_due {
            *next = now + interval;
        }
        is_due
    }
}
