//! Expires cost records by advancing a watermark, at the same log index on every node. Readers ignore the records before
//! the watermark, and each node deletes its files in its own time.

use std::collections::BTreeSet;

use only1mcp_domain::audit::{AuditEvent, EventKind, EventResource, Severity};
use only1mcp_domain::command::Command;
use only1mcp_domain::cost::CostPosition;
use only1mcp_domain::ids::TenantId;
use only1mcp_domain::limits;
use only1mcp_domain::model::{Retention, RetentionDays, TenantRetention};
use only1mcp_domain::outcome::Rejection;
use only1mcp_domain::state::State;
use only1mcp_domain::time::TimestampMs;

use crate::activity_event::{detail, event_by_node};
use crate::change::Change;
use crate::validate::ensure;

/// Checks the days for cost records, and returns the settings to store.
pub(super) fn checked_days(state: &State, days: RetentionDays) -> Result<RetentionDays, Rejection> {
    // Older versions skip the field when they decode the command, and all nodes must compute the same state.
    if state.feature_level() < limits::release_24::GROWTH {
        return Ok(RetentionDays { costs: 0, ..days });
    }
    let allowed = limits::COST_RETENTION_DAYS_MIN..=limits::RETENTION_DAYS_MAX;
    let is_allowed = days.costs == 0 || allowed.contains(&days.costs);
    ensure(is_allowed, RetentionDays::COSTS, "is too few days, or too many")?;
    Ok(days)
}

/// Runs after every entry, and acts when the horizon has entered a UTC day or an operator has requested a run. So
/// a new setting deletes nothing by itself, and a mistyped one can be changed until midnight.
pub(super) fn expire_due(change: &mut Change<'_>, horizon_before: TimestampMs, is_applied: bool) {
    let Retention { days, costs_expired_before: old, wanted, .. } = change.state.retention;
    let is_new_day = days.costs_kept_from(horizon_before) < days.costs_kept_from(change.state.horizon());
    let is_requested = is_applied && wanted && matches!(change.entry.command, Command::RunRetention);
    if !is_new_day && !is_requested {
        return;
    }
    let mut held = change.state.tenants_with_legal_holds();
    // No month is left out of a tenant's statements. The leader closes such months, which releases their records.
    let due = change.state.costs_due_before().unwrap_or(old);
    held.extend(
        change.state.tenants.keys().filter(|one| change.state.has_unbilled_before(one, due)).cloned(),
    );
    if !held.is_empty() && change.state.feature_level() < limits::release_35::AUTHORITY {
        return;
    }
    let kept_back = change.state.tenant_retention.clone();
    for (tenant, own) in
        kept_back.iter().filter(|(tenant, own)| own.purge.is_none() && !held.contains(*tenant))
    {
        change.remove_tenant_retention(tenant);
        record_expiry(change, tenant.clone(), own.costs_expired_before, old);
    }
    let Some(watermark) = change.state.costs_due_before() else { return };
    // INVARIANT: P7 (a hold keeps back only its own tenant's watermark)
    for tenant in held.iter().filter(|tenant| !kept_back.contains_key(*tenant)) {
        change.put_tenant_retention(tenant, TenantRetention { costs_expired_before: old, purge: None });
    }
    change.put_retention(Retention { costs_expired_before: watermark, ..change.state.retention });
    sweep_corrections(change, watermark, &held);
    record_expiry(change, TenantId::system(), old, watermark);
}

fn record_expiry(change: &mut Change<'_>, tenant: TenantId, from: TimestampMs, to: TimestampMs) {
    let event = AuditEvent {
        kind: EventKind::DataDeletion,
        severity: Severity::Notice,
        tenant,
        action: "cost.expire".to_owned(),
        resource: EventResource { kind: "audit".to_owned(), id: "retention".to_owned() },
        details: vec![
            detail("days", change.state.retention.days.costs.to_string()),
            detail("from_ms", from.0.to_string()),
            detail("to_ms", to.0.to_string()),
        ],
        ..event_by_node(change, change.node(), change.now())
    };
    change.seal(&event);
}

/// Removes the marks of corrected records that have expired: nobody can correct those again. A mark without a time is
/// removed together with a later one, because audit indexes ascend with time.
fn sweep_corrections(change: &mut Change<'_>, watermark: TimestampMs, held: &BTreeSet<TenantId>) {
    let marks = &change.state.corrected;
    let expired = marks.iter().filter(|(_, posted_at)| posted_at.0 > 0 && **posted_at < watermark);
    let Some(newest) = expired.map(|((_, index, _), _)| *index).max() else { return };
    let mut swept: Vec<_> = marks
        .keys()
        .filter(|(tenant, index, _)| *index <= newest && !held.contains(tenant))
        .cloned()
        .collect();
    swept.sort_by_key(|(_, index, _)| *index);
    swept.iter().take(limits::CORRECTIONS_SWEPT_MAX).for_each(|key| change.remove_corrected(key));
}

/// Errors: `Invalid` if the record at `position` has expired.
pub fn ensure_cost_record_kept(
    state: &State,
    tenant: &TenantId,
    position: CostPosition,
) -> Result<(), Rejection> {
    let is_kept = position.at >= state.costs_expired_before(tenant);
    ensure(is_kept, "record", "has expired: it is older than the retention of cost records")
}
