//! Has a client of 2026-07-28 wait in rounds. It comes back with the same call, to any node.

use tokio::time::{Duration, timeout};

use super::state::WaitingCalls;
use super::wait::WaitOutcome;
use crate::request::{GatewayCall, Round};

/// Clients give up after a minute.
const ROUND: Duration = Duration::from_secs(45);
/// Clients give up after ten rounds, with an error that does not name the approval.
const ROUNDS_MAX: u32 = 7;

impl WaitingCalls {
    /// `None` if the client is to come back again.
    pub(crate) async fn wait_a_round(&self, call: &GatewayCall, round: &Round) -> Option<WaitOutcome> {
        let place = self.waiters.enter(&call.caller.tenant).filter(|_| !round.is_declined);
        // Another node may have parked the call a moment ago.
        if place.is_none() || !self.cluster.catch_up().await {
            return Some(WaitOutcome::GaveUp);
        }
        match timeout(ROUND, self.wait_for_decision(call, &round.approval)).await {
            // This node is leaving, and the next round goes to another.
            Ok(WaitOutcome::GaveUp) | Err(_) => (round.number >= ROUNDS_MAX).then_some(WaitOutcome::GaveUp),
            Ok(waited) => Some(waited),
        }
    }
}
