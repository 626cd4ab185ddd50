//! The leader's background task that counts first prices, and closes the months whose cost records are due to expire.
//!
//! Its progress is only in memory. A new leader finds what is left from the totals.

use std::collections::BTreeMap;
use std::sync::Arc;

use only1mcp_domain::State;
use only1mcp_domain::ids::TenantId;
use only1mcp_domain::price::PriceBook;
use only1mcp_domain::time::TimestampMs;
use only1mcp_repair::Counted;
use tokio::sync::Semaphore;
use tokio::task::JoinSet;
use tokio::time::{Duration, Instant, sleep};

use super::repair::first_prices;
use crate::core::Core;
use crate::error::AdminError;
use crate::ports::Ports;
use crate::statements::close_overdue;

const POLL_INTERVAL: Duration = Duration::from_millis(500);
const RETRY_INTERVAL: Duration = Duration::from_secs(5);
/// Calls that were in flight can end long after a change, so turns continue, at this fraction of the time since.
const SLOWDOWN: u32 = 8;
const INTERVAL_MAX: Duration = Duration::from_secs(3_600);
const TENANTS_AT_ONCE: usize = 8;

#[derive(Clone, Copy, Default)]
struct Turn {
    counted: Counted,
    /// When the last one began, if it succeeded.
    began: Option<Instant>,
    is_running: bool,
}

/// Runs as long as the node.
pub async fn keep_costs_current(ports: Ports) {
    let (core, permits) = (Arc::new(Core::new(ports)), Arc::new(Semaphore::new(TENANTS_AT_ONCE)));
    let (cluster, mut tasks, mut turns) =
        (&core.ports.cluster, JoinSet::new(), BTreeMap::<TenantId, Turn>::new());
    let (mut seen, mut changed) = (cluster.view().state, Instant::now());
    loop {
        sleep(POLL_INTERVAL).await;
        while let Some(ended) = tasks.try_join_next() {
            let Ok((tenant, turn)) = ended else { return };
            turns.insert(tenant, turn);
        }
        let before = std::mem::replace(&mut seen, cluster.view().state);
        if before.clock.rewinds != seen.clock.rewinds {
            tasks.shutdown().await;
            turns.clear();
        }
        let is_leader = cluster.leader() == Some(cluster.node());
        if !is_leader || has_changed(&before, &seen) {
            changed = Instant::now();
        }
        turns.retain(|tenant, _| seen.tenants.contains_key(tenant));
        let interval = (changed.elapsed() / SLOWDOWN).min(INTERVAL_MAX);
        for tenant in seen.tenants.keys().take_while(|_| is_leader).filter(|tenant| has_costs(&seen, tenant))
        {
            let turn = turns.entry(tenant.clone()).or_default();
            if !turn.is_running && turn.began.is_none_or(|began| began.elapsed() >= interval) {
                turn.is_running = true;
                tasks.spawn(take_turn(core.clone(), permits.clone(), tenant.clone(), turn.counted));
            }
        }
    }
}

fn has_costs(state: &State, tenant: &TenantId) -> bool {
    let usage = state.month_usage.0.get_next(&(tenant.clone(), TimestampMs(0), String::new()));
    usage.is_some_and(|((of, ..), _)| of == tenant) || state.tenant_retention.contains_key(tenant)
}

/// A node that has restarted reports the calls that it had in flight.
fn has_changed(before: &State, now: &State) -> bool {
    let starts = |state: &State| state.activity.values().map(|node| node.incarnation).collect::<Vec<_>>();
    !PriceBook::is_current(before, now)
        || before.tenant_retention != now.tenant_retention
        || starts(before) != starts(now)
}

async fn take_turn(
    core: Arc<Core>,
    permits: Arc<Semaphore>,
    tenant: TenantId,
    mut counted: Counted,
) -> (TenantId, Turn) {
    let permit = permits.acquire().await;
    let (began, state) = (Instant::now(), core.ports.cluster.view().state);
    // Corrections wait for the opening balances of a new budget.
    let is_counting = || core.ports.cluster.view().state.counting_budgets().any(|one| one.tenant == tenant);
    let work = async {
        if is_counting() {
            return Err(AdminError::PreviewOutdated);
        }
        counted = Box::pin(first_prices::count(&core, &state, &tenant, counted)).await?;
        Box::pin(close_overdue(&core, &tenant)).await
    };
    let result = work.await;
    drop(permit);
    if let Some(error) = result.as_ref().err().filter(|error| !matches!(error, AdminError::PreviewOutdated))
        && !is_counting()
    {
        tracing::warn!(code = "COSTS_NOT_CURRENT", %tenant, %error, "a first price or an overdue month is pending");
        sleep(RETRY_INTERVAL).await;
    }
    (tenant, Turn { counted, began: result.is_ok().then_some(began), is_running: false })
}
