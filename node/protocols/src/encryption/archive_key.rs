//! Rotates the archive's key, by age and on request.

use anyhow::Context as _;
use only1mcp_cluster::idle;
use only1mcp_consensus::Handle;
use only1mcp_domain::State;
use only1mcp_domain::command::{Command, Secret32};
use only1mcp_domain::ids::TenantId;
use only1mcp_domain::limits::ARCHIVE_ROTATIONS_MAX;
use only1mcp_domain::time::{DAY_MS, TimestampMs};
use only1mcp_tls::host::HostEntropy;
use tokio::time::{Duration, Instant, sleep};

use crate::members::own::propose_own;

const CHECK_INTERVAL: Duration = Duration::from_secs(60);
const PROPOSE_TIMEOUT: Duration = Duration::from_secs(5);

/// Returns the number of the newest key, and when it was created.
pub fn newest(state: &State) -> Option<(u32, TimestampMs)> {
    let (cluster, formed_at) =
        (state.cluster.as_ref()?, state.tenants.get(&TenantId::system())?.value.created_at);
    Some((cluster.archive_key_number(), cluster.archive_keys.back().map_or(formed_at, |key| key.created_at)))
}

/// Adds a random key, and returns its number.
pub async fn rotate(handle: &Handle) -> anyhow::Result<u32> {
    let number = newest(&handle.state()).context("the cluster is not formed")?.0.saturating_add(1);
    let command = Command::RotateArchiveKey { number, key: Secret32(HostEntropy.bytes()) };
    let committed = Box::pin(propose_own(handle, command, PROPOSE_TIMEOUT)).await?;
    committed.outcome?;
    handle.wait_applied(committed.log_index, Instant::now() + PROPOSE_TIMEOUT).await?;
    Ok(number)
}

fn is_old(created_at: TimestampMs, days: u32, horizon: TimestampMs, log_time: TimestampMs) -> bool {
    // After a repair of the clock, a key can date from the future. Its age is then unknown.
    created_at.plus_ms(u64::from(days).saturating_mul(DAY_MS)) <= horizon
        || created_at > log_time.plus_ms(DAY_MS)
}

fn is_due(state: &State, days: u32) -> bool {
    state.cluster.as_ref().is_some_and(|cluster| cluster.archive_keys.len() < ARCHIVE_ROTATIONS_MAX)
        && newest(state)
            .is_some_and(|(_, created_at)| is_old(created_at, days, state.horizon(), state.log_time))
}

/// While this node leads, rotates the key when it is `days` old.
pub async fn run((handle, days): (Handle, u32)) {
    loop {
        idle(sleep(CHECK_INTERVAL)).await;
        if handle.leader() == Some(handle.node())
            && is_due(&handle.state(), days)
            && let Err(error) = rotate(&handle).await
        {
            tracing::warn!(code = "KEYS_NOT_ROTATED", %error, "a new archive key is due, but could not be created");
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn key_is_old_by_the_horizon_or_when_from_the_future() {
        let day = |number: u64| TimestampMs(number * DAY_MS);
        for (horizon, log_time, expected) in
            [(99, 99, false), (100, 100, true), (99, 5_000, false), (9, 9, false), (8, 8, true)]
        {
            assert_eq!(is_old(day(10), 90, day(horizon), day(log_time)), expected, "{horizon} {log_time}");
        }
    }
}
