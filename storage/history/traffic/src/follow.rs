//! Counts the current hour in memory. Requests wait for this count, so the scheduler does not pace it.

use std::sync::Arc;

use only1mcp_cluster::watched;
use only1mcp_domain::time::HOUR_MS;
use tokio::time::{Duration, sleep, timeout};

use crate::backfill::{CallSummaries, INFO};
use crate::live::Progress;
use crate::store::{Slice, Store};
use crate::trail::{Traffic, Trail, TrailError};

/// Short enough that new events are still in the open segment, which is in memory.
const FOLLOW_INTERVAL: Duration = Duration::from_secs(1);
/// The same after a pass over [`BUSY_EVENTS`] or more, when a segment may fill within seconds.
const BUSY_FOLLOW_INTERVAL: Duration = Duration::from_millis(100);
const BUSY_EVENTS: u64 = 256;
const RETRY_INTERVAL: Duration = Duration::from_secs(30);

#[derive(Debug, thiserror::Error)]
enum Failure {
    #[error(transparent)]
    Read(#[from] TrailError),
    #[error("{0}")]
    Store(String),
}

impl Traffic {
    /// Counts the current hour and builds missing summaries, for as long as the node runs.
    pub async fn maintain(self, trail: impl Trail) {
        let (traffic, trail) = (Arc::new(self), Arc::new(trail));
        let summaries = CallSummaries { traffic: traffic.clone(), trail: trail.clone() };
        tokio::join!(watched(follow(&traffic, &*trail)), watched(traffic.scheduler.clone().keep(summaries)));
    }
}

async fn follow(traffic: &Traffic, trail: &impl Trail) {
    loop {
        if let Err(error) = count_hour(traffic, trail).await {
            tracing::warn!(code = INFO.code, %error, "the current hour could not be summarized");
            if matches!(error, Failure::Read(_)) {
                sleep(RETRY_INTERVAL).await;
            }
        }
    }
}

/// Counts the current hour until it has ended, and stores it. A rewind of log time discards the count.
async fn count_hour(traffic: &Traffic, trail: &impl Trail) -> Result<(), Failure> {
    let Traffic { files, live, scheduler } = traffic;
    let last_rewind = || trail.state().clock.rewinds.last_index();
    let began_after = last_rewind();
    let hour = trail.state().log_time.0 / HOUR_MS;
    live.begin(hour);
    scheduler.wake();
    let mut scan = trail.start(Slice::Hour(hour).period_ms()).await?;
    loop {
        let (audit_index, now_ms) = {
            let state = trail.state();
            (state.chain.index.0, state.log_time.0)
        };
        while let Some(batch) = trail.next(&mut scan, audit_index).await? {
            live.add(batch);
            tokio::task::yield_now().await;
        }
        if last_rewind() != began_after {
            return Ok(());
        }
        let before = live.progress.send_replace(Progress { hour, audit_index }).audit_index;
        if now_ms / HOUR_MS > hour {
            let store = Store::new(&**files, &trail.state());
            return store.save(Slice::Hour(hour), &live.summaries()).await.map_err(Failure::Store);
        }
        let is_busy = audit_index.saturating_sub(before) >= BUSY_EVENTS;
        let interval = if is_busy { BUSY_FOLLOW_INTERVAL } else { FOLLOW_INTERVAL };
        let _ = timeout(interval, live.catch_up.notified()).await;
    }
}
