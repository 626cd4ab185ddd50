//! When the circuit breaker of an MCP upstream is open.

use tokio::time::Duration;

use crate::error::UpstreamError;
use crate::state::upstream::UpstreamState;

/// Consecutive failed requests that open the circuit while all replicas are out.
const OPEN_AFTER: u32 = 5;
/// An open circuit lets one call through this often, for servers that answer calls but no health checks.
const TRIAL_INTERVAL: Duration = Duration::from_secs(30);

impl UpstreamState {
    pub fn is_circuit_open(&self) -> bool {
        self.circuit.failures() >= OPEN_AFTER && self.replicas.are_all_out()
    }

    /// Errors: `Unavailable` while the circuit is open.
    pub fn check_circuit(&self) -> Result<(), UpstreamError> {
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
    use crate::fixtures::upstream;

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
