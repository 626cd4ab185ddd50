//! Checks the period of a report.

use only1mcp_domain::ledger::{Account, Period};
use only1mcp_domain::model::{NodeRole, PeriodKind};
use only1mcp_domain::time::{TimestampMs, Zones};

use crate::error::AdminError;
use crate::ports::View;

/// Checks that a period is not empty.
/// Errors: `to` is not after `from`.
pub(crate) fn check(from: TimestampMs, to: TimestampMs) -> Result<(), AdminError> {
    if from < to { Ok(()) } else { Err(AdminError::invalid("to_ms", "is not after from_ms")) }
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
