//! Checks the period of a report.

use only1mcp_domain::ids::TenantId;
use only1mcp_domain::ledger::{Account, Period};
use only1mcp_domain::model::{NodeRole, PeriodKind};
use only1mcp_domain::time::{TimestampMs, Zones};
use only1mcp_proto::admin as pb;
use only1mcp_reports::{ReportingCalendar, TimeRange};

use crate::error::AdminError;
use crate::ports::View;

/// Checks that a period is not empty.
/// Errors: `to` is not after `from`.
pub(crate) fn check(from: TimestampMs, to: TimestampMs) -> Result<(), AdminError> {
    if from < to { Ok(()) } else { Err(AdminError::invalid("to_ms", "is not after from_ms")) }
}

/// Sets the times and the zone of a request that has a `period`.
pub(super) fn resolved(
    message: pb::ReportCostsRequest,
    view: &View,
    tenant: &TenantId,
) -> Result<pb::ReportCostsRequest, AdminError> {
    if message.period.is_empty() {
        return Ok(message);
    }
    if (message.from_ms, message.to_ms) != (0, 0) {
        return Err(AdminError::invalid("period", "cannot be used with from_ms and to_ms"));
    }
    let tenant =
        &view.state.tenants.get(tenant).ok_or_else(|| AdminError::not_found("tenant", tenant))?.value;
    let zone =
        tenant.reporting_zone.as_ref().filter(|_| message.zone.is_empty()).unwrap_or(&message.zone).clone();
    let calendar = ReportingCalendar::new(&zone, tenant.fiscal_year_start.unwrap_or_default());
    let range =
        calendar.map_err(|error| AdminError::invalid("zone", error))?.parse(&message.period, view.now.0);
    let TimeRange { from_ms, to_ms } = range.map_err(|error| AdminError::invalid("period", error))?;
    Ok(pb::ReportCostsRequest { from_ms, to_ms, zone, ..message })
}

/// Returns the first and the last day of a request; `None` if its zone is unknown.
pub(super) fn days(message: &pb::ReportCostsRequest) -> Option<[String; 2]> {
    let range = TimeRange { from_ms: message.from_ms, to_ms: message.to_ms };
    Some(ReportingCalendar::new(&message.zone, 0).ok()?.days(range))
}

pub(super) fn zone_or_utc(zone: &str) -> &str {
    if zone.is_empty() { "UTC" } else { zone }
}

/// Returns the day or month that contains `at`.
/// Errors: the zone is unknown.
pub(super) fn containing(
    zones: &dyn Zones,
    zone: &str,
    kind: PeriodKind,
    at: TimestampMs,
) -> Result<Period, AdminError> {
    let unknown = || AdminError::invalid("zone", format!("{zone:?} is not a known time zone"));
    zones.period(zone, kind, at).ok_or_else(unknown)
}

/// Whether the costs of calls that began before `to` may still change, because `to` is not over yet or a node may have
/// such a call open.
pub(super) fn is_provisional(view: &View, to: TimestampMs) -> bool {
    let members = view.state.nodes.iter().filter(|(_, record)| record.value.role != NodeRole::Removed);
    let members = members.map(|(node, _)| *node);
    view.state.log_time < to || view.state.ledger.is_provisional(&Account::new(to), members)
}
