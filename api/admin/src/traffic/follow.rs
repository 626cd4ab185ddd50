//! Counts the current hour in memory. Requests wait for this count, so the scheduler does not pace it.

use std::sync::Arc;

use only1mcp_cluster::derived::Kind as _;
use only1mcp_cluster::watched;
use only1mcp_domain::time::HOUR_MS;
use tokio::time::{Duration, sleep, timeout};

use super::backfill::CallSummaries;
use super::live::Progress;
use super::scan::TrailScan;
use super::store::{Slice, Store};
use crate::core::Core;
use crate::error::AdminError;
use crate::ports::Ports;

/// Short enough that new events are still in the open segment, which is in memory.
const FOLLOW_INTERVAL: Duration = Duration::from_secs(1);
/// The same after a pass over [`BUSY_EVENTS`] or more, when a segment may fill within seconds.
const BUSY_FOLLOW_INTERVAL: Duration = Duration::from_millis(100);
const BUSY_EVENTS: u64 = 256;
const RETRY_INTERVAL: Duration = Duration::from_secs(30);

#[derive(Debug, thiserror::Error)]
enum Failure {
    #[error(transparent)]
    Read(#[from] AdminError),
    #[error("{0}")]
    Store(String),
}

/// Runs as long as the node. Without it, `SummarizeCalls` reports all hours as missing.
pub async fn maintain_call_summaries(ports: Ports) {
    let core = Arc::new(Core::new(ports));
    let backfill = core.ports.derived.clone().keep(CallSummaries(core.clone()));
    tokio::join!(watched(follow(&core)), watched(backfill));
}

async fn follow(core: &Core) {
    loop {
        if let Err(error) = count_hour(core).await {
            tracing::warn!(code = CallSummaries::INFO.code, %error, "the current hour could not be summarized");
            if matches!(error, Failure::Read(_)) {
                sleep(RETRY_INTERVAL).await;
            }
        }
    }
}

/// Counts the current hour until it has ended, and stores it. A rewind of log time discards the count.
async fn count_hour(core: &Core) -> Result<(), Failure> {
    let Ports { cluster, totals, traffic, derived, .. } = &core.ports;
    let last_rewind = || cluster.view().state.clock.rewinds.last_index();
    let began_after = last_rewind();
    let hour = cluster.view().state.log_time.0 / HOUR_MS;
    traffic.begin(hour);
    derived.wake();
    let mut scan = TrailScan::start(core, Slice::Hour(hour).period_ms()).await?;
    loop {
        let (audit_index, now_ms) = {
            let state = cluster.view().state;
            (state.chain.index.0, state.log_time.0)
        };
        while let Some(batch) = scan.next(core, audit_index).await? {
            traffic.add(batch);
            tokio::task::yield_now().await;
        }
        if last_rewind() != began_after {
            return Ok(());
        }
        let before = traffic.progress.send_replace(Progress { hour, audit_index }).audit_index;
        if now_ms / HOUR_MS > hour {
            let store = Store::new(&**totals, &cluster.view().state);
            return store.save(Slice::Hour(hour), &traffic.summaries()).await.map_err(Failure::Store);
        }
        let is_busy = audit_index.saturating_sub(before) >= BUSY_EVENTS;
        let interval = if is_busy { BUSY_FOLLOW_INTERVAL } else { FOLLOW_INTERVAL };
        let _ = timeout(interval, traffic.catch_up.notified()).await;
    }
}
