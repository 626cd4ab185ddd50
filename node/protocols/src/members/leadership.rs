//! Transfers leadership away from this node before it stops, or when it should not lead.

use only1mcp_consensus::Handle;
use tokio::time::{Duration, Instant};

/// A successor that does not take over within this time is unreachable or shutting down.
const HAND_OVER_TIMEOUT: Duration = Duration::from_millis(1_500);

/// If this node leads, transfers leadership to a voter that is ready for it and lags least.
pub async fn hand_over(handle: &Handle, deadline: Instant) {
    let status = handle.status();
    if status.leader != Some(status.node) {
        return;
    }
    let deadline = deadline.min(Instant::now() + HAND_OVER_TIMEOUT);
    // A voter that has just restarted may become ready before the deadline.
    let others = status.members.iter().filter(|member| member.voter && member.node != status.node);
    let closest =
        others.min_by_key(|member| member.lag_entries.unwrap_or(u64::MAX)).map(|member| member.node);
    let Some(successor) = handle.successor(deadline).await.or(closest) else { return };
    if let Err(error) = handle.transfer_leader(successor, deadline).await {
        tracing::info!(%error, "leadership was not handed over; the others will elect a leader");
    }
}
