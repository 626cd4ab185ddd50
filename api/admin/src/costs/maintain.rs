//! The background task that builds this node's cost totals as days and hours end, and deletes obsolete ones.

use std::collections::{BTreeSet, VecDeque};

use only1mcp_domain::cost::{CostPosition, CostRecord};
use only1mcp_domain::ids::TenantId;
use only1mcp_domain::time::TimestampMs;
use only1mcp_tables::costs::CostScan;
use only1mcp_tables::protocol::Scan;
use only1mcp_totals::{
    CostHistory, DAY_MS, FileOwners, HOUR_MS, Lane, Source, TotalsError, TotalsKey, is_obsolete, round_down,
};
use tokio::time::{Duration, Instant, sleep};

use super::source::PortSource;
use crate::error::AdminError;
use crate::ports::Ports;

/// The pause before each check for new work, and so before a retry.
const CHECK_INTERVAL: Duration = Duration::from_mins(1);
/// After each read the task pauses for this multiple of the time that the read took, up to `PAUSE_MAX`.
const PAUSE_FACTOR: u32 = 4;
const PAUSE_MAX: Duration = Duration::from_secs(1);
const CHECKED_WITHIN_HOURS: u64 = 48;
/// This month and the last.
const DASHBOARD_DAYS: u64 = 62;

/// Runs as long as the node. Reports do not depend on it: they build the totals that they lack.
pub async fn maintain_cost_totals(ports: Ports) {
    let mut finished = None;
    loop {
        sleep(CHECK_INTERVAL).await;
        let target = target(&ports);
        if finished == Some(target) {
            continue;
        }
        match run_round(&ports, target).await {
            Ok(()) => finished = Some(target),
            Err(error) => {
                tracing::warn!(code = "COST_TOTALS_BEHIND", %error, "not all cost totals could be built")
            }
        }
    }
}

/// The hour of log time, the watermark of expired records, and the numbers of dashboards and purged tenants.
/// There is new work when one changes.
type Target = (u64, TimestampMs, usize, usize);

fn target(ports: &Ports) -> Target {
    let state = ports.cluster.view().state;
    let purged = state.purged_tenants().count();
    (state.log_time.0 / HOUR_MS, state.retention.costs_expired_before, state.plain.dashboards.len(), purged)
}

/// Builds recent totals, and then older ones until the target changes. Tenants take turns, one day each.
/// Errors: the first failure. The other tenants are still served.
async fn run_round(ports: &Ports, began: Target) -> Result<(), Failure> {
    let mut result = remove_unusable(ports, began.0).await.map_err(Failure::Store);
    let source = PacedSource(PortSource { ports, deadline: None });
    for lane in [Lane::Recent, Lane::Older] {
        let mut pending: VecDeque<TenantId> = ports.cluster.view().state.tenants.keys().cloned().collect();
        while let Some(tenant) =
            pending.pop_front().filter(|_| lane == Lane::Recent || target(ports) == began)
        {
            if ports.cluster.view().state.purge_of(&tenant).is_some() {
                continue;
            }
            let history = CostHistory::new(&source, &ports.cluster.view().state, &tenant);
            match history.build_ahead(lane, ports.cluster.costs_archived_until()).await {
                Ok(true) => pending.push_back(tenant.clone()),
                Ok(false) => {}
                Err(error) => result = result.and(Err(error)),
            }
        }
        if lane == Lane::Recent && ports.sql.is_some() {
            result = result.and(prepare_dashboards(ports, &source).await);
        }
    }
    result
}

/// Builds the files of `cost_records` that dashboards read, so that no viewer waits for them.
async fn prepare_dashboards(ports: &Ports, source: &PacedSource<'_>) -> Result<(), Failure> {
    let tenants: BTreeSet<TenantId> =
        ports.cluster.view().state.plain.dashboards.keys().map(|(tenant, _)| tenant.clone()).collect();
    for tenant in &tenants {
        let history = CostHistory::new(source, &ports.cluster.view().state, tenant);
        let to_ms = round_down(history.now(), HOUR_MS).0;
        let from_ms = round_down(history.now(), DAY_MS).0.saturating_sub(DASHBOARD_DAYS * DAY_MS);
        let scan = Scan { from_ms, to_ms, allows_summaries: true, ..Scan::default() };
        let mut scan = CostScan::new(&history, &scan, None).map_err(TotalsError::from)?;
        while Box::pin(scan.next(&history)).await?.is_some() {}
    }
    Ok(())
}

/// Removes obsolete totals and those of purged tenants, and checks a different part of the others each hour.
/// Damaged ones must go even if no report reads them, because they keep old data keys in use.
async fn remove_unusable(ports: &Ports, hour: u64) -> Result<(), String> {
    let keys = ports.totals.keys().await?;
    let state = ports.cluster.view().state;
    let Some(owners) = FileOwners::of(&state) else { return Ok(()) };
    for (position, key) in (0..).zip(keys) {
        let is_checked = position % CHECKED_WITHIN_HOURS == hour % CHECKED_WITHIN_HOURS;
        if owners.is_orphan(&key)
            || is_obsolete(&key, &state)
            || (is_checked && ports.totals.read(key).await.is_err())
        {
            ports.totals.remove(key).await?;
        }
    }
    Ok(())
}

#[derive(Debug, thiserror::Error)]
enum Failure {
    #[error(transparent)]
    Read(#[from] AdminError),
    #[error(transparent)]
    Totals(#[from] TotalsError),
    #[error("{0}")]
    Store(String),
}

/// A source that leaves most of the time to other work, and fails if totals cannot be saved.
struct PacedSource<'a>(PortSource<'a>);

async fn paced<T>(read: impl Future<Output = Result<T, AdminError>>) -> Result<T, Failure> {
    let began = Instant::now();
    let result = read.await?;
    sleep((began.elapsed() * PAUSE_FACTOR).min(PAUSE_MAX)).await;
    Ok(result)
}

impl Source for PacedSource<'_> {
    type Error = Failure;

    async fn records(
        &self,
        tenant: &TenantId,
        from: CostPosition,
        to: TimestampMs,
        limit: usize,
    ) -> Result<Vec<CostRecord>, Failure> {
        paced(self.0.records(tenant, from, to, limit)).await
    }

    async fn load(&self, key: TotalsKey) -> Result<Option<Vec<u8>>, Failure> {
        paced(self.0.load(key)).await
    }

    async fn save(&self, key: TotalsKey, payload: Vec<u8>) -> Result<(), Failure> {
        self.0.ports.totals.write(key, payload).await.map_err(Failure::Store)
    }
}
