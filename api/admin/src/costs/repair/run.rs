//! Serves `RepairCosts`. One pass over the records computes the preview, and a second one on the same state posts it.

use std::sync::Arc;

use only1mcp_domain::activity::AuditReadKind;
use only1mcp_domain::cost::AdjustmentKind;
use only1mcp_domain::hash::Sha3;
use only1mcp_domain::hex;
use only1mcp_domain::ids::AuditIndex;
use only1mcp_domain::model::Permission;
use only1mcp_domain::time::TimestampMs;
use only1mcp_proto::admin as pb;
use only1mcp_repair::{Corrections, Planner, Repair, Summary};
use only1mcp_totals::CostHistory;

use super::post::Poster;
use crate::audit::read_record::record_cost_read;
use crate::authority::RequiredAuthority;
use crate::call::AdminCall;
use crate::core::Core;
use crate::costs::period;
use crate::costs::scope::Scope;
use crate::costs::source::PortSource;
use crate::error::AdminError;
use crate::long_read::{ResponseSender, ResponseStream};
use crate::ports::{Consistency, View};

type Outlet = ResponseSender<pb::RepairCostsResponse>;

pub(crate) async fn repair(
    core: Arc<Core>,
    call: AdminCall,
    mut message: pb::RepairCostsRequest,
) -> Result<ResponseStream<pb::RepairCostsResponse>, AdminError> {
    // Otherwise it would rewrite the past of everybody who has moved since.
    let has_target = message.cost_center.is_some() || message.team.is_some();
    if message.action() == pb::CostRepair::Reassign && message.filter.is_empty() && !has_target {
        let dimension =
            Some(pb::CostGrouping { by: pb::CostDimension::CostCenter.into(), tag: String::new() });
        message.filter.push(pb::CostCondition { dimension, value: String::new() });
    }
    let scope = Scope::new(&core, &call, &message.tenant, false, &message.filter)?;
    let view = core.ports.cluster.consistent(Consistency::Linearizable, call.deadline).await?;
    core.authorize(&call, &view, &scope.tenant)?;
    // A preview shows as much as a report.
    core.authorize_need(&call, &view, &scope.tenant, &RequiredAuthority::InTenant(Permission::CostView))?;
    if !view.state.tenants.contains_key(&scope.tenant) {
        return Err(AdminError::not_found("tenant", &scope.tenant));
    }
    scope.conditions()?;
    period::check(TimestampMs(message.from_ms), TimestampMs(message.to_ms))?;
    let action = match message.action() {
        pb::CostRepair::Unspecified => return Err(AdminError::invalid("action", "is missing")),
        pb::CostRepair::Refund => AdjustmentKind::Refund,
        pb::CostRepair::Reprice => AdjustmentKind::Reprice,
        pb::CostRepair::Restore => AdjustmentKind::Restore,
        pb::CostRepair::Reassign => AdjustmentKind::Reassign,
    };
    super::owner::check(&message)?;
    if message.post && message.reason.trim().is_empty() {
        return Err(AdminError::invalid("reason", "is empty"));
    }
    let through = match message.preview_token.as_str() {
        "" => Some(view.state.chain.index),
        token => token.split_once('-').and_then(|(index, _)| index.parse().ok()).map(AuditIndex),
    };
    let through =
        through.ok_or_else(|| AdminError::invalid("preview_token", "is not the token of a preview"))?;
    let read = core.long_reads.begin()?;
    let text = format!(
        "repair={} from_ms={} to_ms={}{}",
        action.code(),
        message.from_ms,
        message.to_ms,
        scope.text()
    );
    record_cost_read(&core, &call, AuditReadKind::CostExport, &scope.tenant, text, 0)?;
    Ok(read.stream(4, |outlet| async move {
        let (core, state, tenant) = (&*core, &*view.state, &scope.tenant);
        let source = PortSource { ports: &core.ports, deadline: None };
        let history = &CostHistory::new(&source, state, tenant);
        let period = (TimestampMs(message.from_ms), TimestampMs(message.to_ms));
        let earlier = match state.corrections_revision(tenant) {
            0 => Corrections::default(),
            _ => Corrections::read(history, period).await?,
        };
        let (zones, filter) = (&*core.ports.zones, &scope.conditions()?);
        let owner_of = &super::owner::finder(core, state, tenant, &message);
        let repair = Repair {
            zones,
            state,
            tenant,
            history,
            earlier: &earlier,
            action,
            period,
            filter,
            through,
            owner_of,
        };
        let mut response = Box::pin(preview(&repair, &outlet)).await?;
        if !message.preview_token.is_empty() && message.preview_token != response.preview_token {
            return Err(AdminError::PreviewOutdated);
        }
        if message.post {
            outlet.send(response.clone()).await?;
            response.posted =
                Some(Box::pin(post(core, &repair, &call, &view, &message.reason, &response, &outlet)).await?);
        }
        outlet.send(pb::RepairCostsResponse { done: true, ..response }).await
    }))
}

async fn preview(
    repair: &Repair<'_, PortSource<'_>>,
    outlet: &Outlet,
) -> Result<pb::RepairCostsResponse, AdminError> {
    let (mut planner, mut summary, mut digest) = (Planner::new(repair)?, Summary::default(), Sha3::default());
    while let Some(page) = planner.next(&mut summary).await? {
        for planned in &page {
            summary.add(planned);
            digest.update(planned.encode());
        }
        outlet.offer(pb::RepairCostsResponse { records_read: planner.records_read, ..Default::default() });
    }
    Ok(pb::RepairCostsResponse {
        records_read: planner.records_read,
        preview: Some(summary.to_wire()),
        preview_token: format!("{}-{}", repair.through.0, hex::encode(digest.finish().0.split_at(16).0)),
        expired_before_ms: repair.history.expired_since(repair.period.0).unwrap_or_default().0,
        ..Default::default()
    })
}

async fn post(
    core: &Core,
    repair: &Repair<'_, PortSource<'_>>,
    call: &AdminCall,
    view: &View,
    reason: &str,
    preview: &pb::RepairCostsResponse,
    outlet: &Outlet,
) -> Result<pb::CostRepairSummary, AdminError> {
    let (mut planner, mut posted) = (Planner::new(repair)?, Summary::default());
    let mut poster = Poster::new(core, repair, Some(call), reason, view.state.clone());
    while let Some(page) = planner.next(&mut posted).await? {
        for planned in page {
            poster.push(planned, &mut posted).await?;
        }
        outlet.offer(pb::RepairCostsResponse { posted: Some(posted.to_wire()), ..preview.clone() });
    }
    poster.flush(&mut posted).await?;
    Ok(posted.to_wire())
}
