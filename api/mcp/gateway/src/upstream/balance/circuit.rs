//! The circuit breaker of an MCP upstream, or of one model of a provider.

use std::sync::atomic::AtomicU32;
use std::sync::atomic::Ordering::Relaxed;

use parking_lot::Mutex;
use tokio::time::{Duration, Instant};

use crate::upstream::{UpstreamError, UpstreamState};

/// Consecutive failed requests after which an upstream with one URL is checked, and a model is avoided.
const CHECK_AFTER: u32 = 3;
/// Consecutive failed requests that open the circuit while all replicas are out.
const OPEN_AFTER: u32 = 5;
/// An open circuit lets one call through this often, for servers that answer calls but no health checks.
const TRIAL_INTERVAL: Duration = Duration::from_secs(30);

#[derive(Default)]
pub(in crate::upstream) struct Circuit {
    failures: AtomicU32,
    next_trial: Mutex<Option<Instant>>,
}

impl Circuit {
    pub(in crate::upstream) fn reset(&self) {
        if self.failures.load(Relaxed) > 0 {
            self.failures.store(0, Relaxed);
            *self.next_trial.lock() = None;
        }
    }

    /// Returns whether the failures are no longer taken for accidents.
    pub(in crate::upstream) fn count_failure(&self) -> bool {
        self.failures.fetch_add(1, Relaxed) >= CHECK_AFTER - 1
    }

    pub(super) fn failures(&self) -> u32 {
        self.failures.load(Relaxed)
    }

    /// Lets no trial through for at least `pause`.
    pub(super) fn pause(&self, pause: Duration) {
        let mut next = self.next_trial.lock();
        *next = (*next).max(Some(Instant::now() + pause));
    }

    pub(super) fn pause_left(&self) -> Duration {
        self.next_trial.lock().map_or(Duration::ZERO, |next| next.saturating_duration_since(Instant::now()))
    }

    /// Returns whether a call may pass the open circuit. One does in each `interval`.
    pub(super) fn take_trial(&self, interval: Duration) -> bool {
        let (mut next, now) = (self.next_trial.lock(), Instant::now());
        let next = next.get_or_insert(now + interval);
        let is_due = now >= *next;
        if is_due {
            *next = now + interval;
        }
        is_due
    }
}

impl UpstreamState {
    pub(crate) fn is_circuit_open(&self) -> bool {
        self.circuit.failures() >= OPEN_AFTER && self.replicas.are_all_out()
    }

    /// Errors: `Unavailable` while the circuit is open.
    pub(crate) fn check_circuit(&self) -> Result<(), UpstreamError> {
        if !self.is_circuit_open() || self.circuit.take_trial(TRIAL_INTERVAL) {
            return Ok(());
        }
        let cause = self.replicas.first().last_error().unwrap_or(UpstreamError::TimedOut);
        Err(UpstreamError::Unavailable { cause: cause.to_string() })
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use only1mcp_domain::model::Transport;

    use super::*;
    use crate::upstream::state::tests::upstream;

    #[tokio::test(start_paused = true)]
    async fn circuit_needs_failed_calls_and_a_failed_check_and_allows_trials() {
        let state = UpstreamState::new(Arc::new(upstream(Transport::Http { url: "http://a.test/".into() })));
        (0..OPEN_AFTER).for_each(|_| state.suspect());
        assert!(state.check_circuit().is_ok());
        state.succeeded();
        state.replicas.first().check_failed(&UpstreamError::TimedOut);
        (1..OPEN_AFTER).for_each(|_| state.suspect());
        assert!(state.check_circuit().is_ok());
        state.suspect();
        assert!(state.check_circuit().is_err());
        tokio::time::advance(TRIAL_INTERVAL).await;
        assert_eq!([(); 2].map(|()| state.check_circuit().is_ok()), [true, false]);
        state.replicas.first().answered();
        assert!(state.check_circuit().is_ok());
    }
}
