//! Replays an alert over the audit trail.

use only1mcp_apply::check_for_replay;
use only1mcp_cluster::Firing;
use only1mcp_domain::activity::AuditReadKind;
use only1mcp_domain::ids::{RecordId, TenantId};
use only1mcp_domain::model::{Alert, AnyRecord};
use only1mcp_proto::admin as pb;
use only1mcp_proto::model as m;
use tokio::time::Instant;

use crate::audit::read_record::record_read;
use crate::call::AdminCall;
use crate::core::Core;
use crate::error::AdminError;
use crate::ports::View;
use crate::wire;

const PERIOD_DEFAULT_MS: u64 = 7 * 24 * 3_600_000;

pub(crate) async fn replay_alert(
    core: &Core,
    call: &AdminCall,
    message: pb::ReplayAlertRequest,
) -> Result<pb::ReplayAlertResponse, AdminError> {
    let tenant = call.tenant(&message.tenant)?;
    let view = core.read(call, None, &tenant).await?;
    let alert = find(&view, &tenant, &message.alert, message.definition)?;
    // INVARIANT: P7 (only an alert of `system` may name other tenants)
    check_for_replay(&alert, &view.state)?;
    let from_ms =
        if message.from_ms == 0 { view.now.0.saturating_sub(PERIOD_DEFAULT_MS) } else { message.from_ms };
    let _place = core.long_reads.begin()?;
    let asked = format!("replay {} ({}) from_ms={from_ms}", alert.job(), alert.watch().name());
    record_read(core, call, AuditReadKind::Query, (tenant, !alert.tenants.is_empty()), asked, 0)?;
    // The rest of the time is for the last batch and the answer.
    let time_max = call.deadline.saturating_duration_since(Instant::now()) * 9 / 10;
    let replayed = core.ports.sinks.replay(&alert, from_ms, time_max).await;
    let replayed = replayed.map_err(|_| AdminError::AuditUnreadable)?;
    Ok(pb::ReplayAlertResponse {
        firings: replayed.firings.into_iter().map(to_wire).collect(),
        total: replayed.total,
        keys_revoked: replayed.keys_revoked,
        unreadable: replayed.unreadable,
        complete: replayed.is_complete,
        reached_ms: replayed.reached_ms,
    })
}

fn find(view: &View, tenant: &TenantId, id: &str, definition: Option<m::Alert>) -> Result<Alert, AdminError> {
    let Some(definition) = definition else {
        let id: RecordId = wire::id("alert", id)?;
        let stored = view.state.plain.alerts.get(&(tenant.clone(), id.clone()));
        return stored
            .map(|record| record.value.clone())
            .ok_or_else(|| AdminError::not_found_in("alert", (tenant, &id)));
    };
    if !id.is_empty() {
        return Err(AdminError::invalid("alert", "cannot be combined with `definition`"));
    }
    let kind = m::plain_record::Kind::Alert(m::Alert { tenant: tenant.to_string(), ..definition });
    let record: AnyRecord = wire::record("definition", Some(m::PlainRecord { kind: Some(kind) }))?;
    match record {
        AnyRecord::Alert(alert) => Ok(alert),
        _ => Err(AdminError::Internal { detail: "an alert was read as another kind" }),
    }
}

fn to_wire(firing: Firing) -> pb::AlertFiring {
    let Firing { index, at_ms, tenant, principal, key, evidence, count, revokes_key } = firing;
    pb::AlertFiring { index, at_ms, tenant, principal, key, evidence, count, revokes_key }
}
