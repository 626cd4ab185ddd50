//! Charges the unpriced calls of open months that have got a first price. Only differences are posted, and `apply`
//! refuses a batch that has missed another, so any node can repeat this at any time.

use std::sync::Arc;

use only1mcp_domain::cost::AdjustmentKind;
use only1mcp_domain::ids::TenantId;
use only1mcp_domain::model::TenantStatus;
use only1mcp_domain::time::TimestampMs;
use only1mcp_domain::{State, limits};
use only1mcp_repair::{Corrections, Counted, Planner, Repair, Skip, Summary};
use only1mcp_totals::CostHistory;

use super::post::Poster;
use crate::core::Core;
use crate::costs::source::PortSource;
use crate::error::AdminError;

const REASON: &str = "first price";

/// Continues after what is `counted`, and returns what is counted then.
/// Errors: `PreviewOutdated` if a correction or a new budget came between.
pub(crate) async fn count(
    core: &Core,
    state: &Arc<State>,
    tenant: &TenantId,
    counted: Counted,
) -> Result<Counted, AdminError> {
    let is_open = state.tenants.get(tenant).is_some_and(|one| one.value.status != TenantStatus::Closed);
    if !is_open || state.feature_level() < limits::FEATURE_LEVEL_DEFAULTS {
        return Ok(counted);
    }
    let source = PortSource { ports: &core.ports, deadline: None };
    let (history, end) = (&CostHistory::new(&source, state, tenant), state.log_time.plus_ms(1));
    let mut period = (Box::pin(counted.pending_from(history, state, tenant)).await?.unwrap_or(end), end);
    while period.0 < end {
        let earlier = match Box::pin(Corrections::read(history, period)).await {
            // It has too many corrected records.
            Err(AdminError::Invalid { .. }) if period.1.since_ms(period.0) > 1 => {
                period.1 = TimestampMs(period.0.0.midpoint(period.1.0));
                continue;
            }
            earlier => earlier?,
        };
        let repair = Repair {
            zones: &*core.ports.zones,
            state,
            tenant,
            history,
            earlier: &earlier,
            action: AdjustmentKind::FirstPrice,
            period,
            filter: &[],
            through: state.chain.index,
            owner_of: &|_, _| None,
        };
        if Box::pin(Planner::finds_any(&repair)).await? {
            Box::pin(post(core, &repair, state)).await?;
        }
        period = (period.1, end);
    }
    Ok(Counted::all(state))
}

async fn post(
    core: &Core,
    repair: &Repair<'_, PortSource<'_>>,
    state: &Arc<State>,
) -> Result<(), AdminError> {
    let (mut planner, mut posted) = (Planner::new(repair)?, Summary::default());
    let mut poster = Poster::new(core, repair, None, REASON, state.clone());
    while let Some(page) = planner.next(&mut posted).await? {
        for planned in page {
            poster.push(planned, &mut posted).await?;
        }
    }
    poster.flush(&mut posted).await?;
    if posted.has_skipped(Skip::CorrectedMeanwhile) { Err(AdminError::PreviewOutdated) } else { Ok(()) }
}
