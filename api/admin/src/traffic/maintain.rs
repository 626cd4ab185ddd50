//! The background task that counts the current hour, builds missing summaries, and deletes old ones.

use only1mcp_cluster::{idle, watched};
use only1mcp_totals::HOUR_MS;
use tokio::time::{Duration, Instant, sleep, timeout};

use super::live::Progress;
use super::scan::TrailScan;
use super::store::{Slice, Store};
use super::summary::ByTenant;
use crate::core::Core;
use crate::error::AdminError;
use crate::ports::Ports;

/// Short enough that new events are still in the open segment, which is in memory.
const FOLLOW_INTERVAL: Duration = Duration::from_secs(1);
/// The same after a pass over [`BUSY_EVENTS`] or more, when a segment may fill within seconds.
const BUSY_FOLLOW_INTERVAL: Duration = Duration::from_millis(100);
const BUSY_EVENTS: u64 = 256;
const RETRY_INTERVAL: Duration = Duration::from_secs(30);
/// Bounds how often requests can cause a search for missing summaries.
const ROUND_INTERVAL_MIN: Duration = Duration::from_millis(200);
const PAUSE_MAX: Duration = Duration::from_secs(1);

#[derive(Debug, thiserror::Error)]
enum Failure {
    #[error(transparent)]
    Read(#[from] AdminError),
    #[error("{0}")]
    Store(String),
}

fn warn(error: &Failure) {
    tracing::warn!(code = "CALL_SUMMARIES_BEHIND", %error, "not all call summaries could be built");
}

/// Runs as long as the node. Without it, `SummarizeCalls` reports all hours as missing.
pub async fn maintain_call_summaries(ports: Ports) {
    let core = Core::new(ports);
    tokio::join!(watched(follow(&core)), watched(fill_gaps(&core)));
}

async fn follow(core: &Core) {
    loop {
        if let Err(error) = count_hour(core).await {
            warn(&error);
            if matches!(error, Failure::Read(_)) {
                sleep(RETRY_INTERVAL).await;
            }
        }
    }
}

/// Counts the current hour until it has ended, and stores it. A rewind of log time discards the count.
async fn count_hour(core: &Core) -> Result<(), Failure> {
    let Ports { cluster, totals, traffic, .. } = &core.ports;
    let last_rewind = || cluster.view().state.clock.rewinds.last_index();
    let began_after = last_rewind();
    let hour = cluster.view().state.log_time.0 / HOUR_MS;
    traffic.begin(hour);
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

/// Runs a round at the start of each hour, and when a request lacks a summary.
async fn fill_gaps(core: &Core) {
    let traffic = &core.ports.traffic;
    let (mut progress, mut hour) = (traffic.progress.subscribe(), 0);
    loop {
        let is_requested = tokio::select! {
            () = idle(traffic.missed.notified()) => true,
            _ = progress.wait_for(|progress| progress.hour != hour) => false,
        };
        hour = progress.borrow().hour;
        while let Err(error) = run_round(core, hour, is_requested).await {
            warn(&error);
            sleep(RETRY_INTERVAL).await;
            hour = progress.borrow().hour;
        }
        sleep(ROUND_INTERVAL_MIN).await;
    }
}

/// Builds the missing summaries before `hour`. Those of archived events wait for a request, because they need downloads.
async fn run_round(core: &Core, hour: u64, is_requested: bool) -> Result<(), Failure> {
    let Ports { cluster, totals, .. } = &core.ports;
    let store = Store::new(&**totals, &cluster.view().state);
    for slice in store.sweep(hour).await.map_err(Failure::Store)? {
        if !is_requested && slice.period_ms().start <= cluster.costs_archived_until().0 {
            continue;
        }
        let sum = match slice {
            Slice::Day(day) if day >= store.yesterday() => store.sum_hours(day).await,
            Slice::Day(_) | Slice::Hour(_) => None,
        };
        let summaries = match sum {
            Some(sum) => sum,
            None => summarize(core, slice).await?,
        };
        store.save(slice, &summaries).await.map_err(Failure::Store)?;
    }
    Ok(())
}

/// Reads a slice that has ended from the trail. It pauses half of the time, which it leaves to other work.
async fn summarize(core: &Core, slice: Slice) -> Result<ByTenant, AdminError> {
    let head = core.ports.cluster.view().state.chain.index.0;
    let (mut scan, mut summaries) = (TrailScan::start(core, slice.period_ms()).await?, ByTenant::new());
    let mut began = Instant::now();
    while let Some(batch) = scan.next(core, head).await? {
        batch.add_to(&mut summaries);
        sleep(began.elapsed().min(PAUSE_MAX)).await;
        began = Instant::now();
    }
    Ok(summaries)
}
