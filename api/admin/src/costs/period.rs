//! Checks the period of a report.

use only1mcp_domain::ledger::Account;
use only1mcp_domain::model::NodeRole;
use only1mcp_domain::time::TimestampMs;

use crate::error::AdminError;
use crate::ports::View;

/// Checks that a period is not empty.
/// Errors: `to` is not after `from`.
pub(crate) fn check(from: TimestampMs, to: TimestampMs) -> Result<(), AdminError> {
    if from < to { Ok(()) } else { Err(AdminError::invalid("to_ms", "is not after from_ms")) }
}

/// Whether the costs of calls that began before `to` may still change, because `to` is not over yet or a node may have
/// such a call open.
pub(super) fn is_provisional(view: &View, to: TimestampMs) -> bool {
    let members = view.state.nodes.iter().filter(|(_, record)| record.value.role != NodeRole::Removed);
    let members = members.map(|(node, _)| *node);
    view.state.log_time < to || view.state.ledger.is_provisional(&Account::new(to), members)
}
