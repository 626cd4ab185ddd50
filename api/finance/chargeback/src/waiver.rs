//! Finds the cost records that no statement bills: the allowances that a restore or a recovery counted as spent.
//!
//! They keep budgets safe (P1), but no call stands behind them. Their kinds are also those of a node's restart and
//! removal, so they are recognized by their audit event. That works for records of every release.

use only1mcp_domain::cost::{CostKind, CostRecord};
use only1mcp_domain::ids::AuditIndex;
use only1mcp_domain::model::ClosedMonth;

use crate::terms::Terms;

/// The action of the event with which a new epoch posts a lost member's allowances.
const MEMBER_LOST: &str = "node.lost";

/// What a closing reads from the audit trail.
pub trait AuditSource: Sync {
    type Error;

    /// Returns the action of an event; `None` if its payload has expired.
    fn action(&self, index: AuditIndex) -> impl Future<Output = Result<Option<String>, Self::Error>> + Send;

    /// Returns the terms of a closed month; `None` if it has no statement, or they have expired.
    fn terms(&self, month: &ClosedMonth) -> impl Future<Output = Result<Option<Terms>, Self::Error>> + Send;
}

/// Returns whether a record is left out of the statements. If its event has expired, the payer is favored.
pub(crate) async fn is_waived<A: AuditSource>(
    audit: &A,
    record: &CostRecord,
    earlier: &[ClosedMonth],
) -> Result<bool, A::Error> {
    match (record.kind, record.corrects) {
        (CostKind::UnattributedRestart | CostKind::NodeRemoved, _) => {
            Ok(audit.action(record.audit_index).await?.is_none_or(|action| action == MEMBER_LOST))
        }
        (CostKind::Correction, Some(original)) => {
            if audit.action(original.index).await?.as_deref() != Some(MEMBER_LOST) {
                return Ok(false);
            }
            // A refund is credited only if a statement has billed the amount.
            let posted_in =
                earlier.iter().find(|month| (month.starts_at_ms..month.ends_at_ms).contains(&original.at.0));
            let Some(month) = posted_in else { return Ok(true) };
            Ok(audit.terms(month).await?.is_none_or(|terms| terms.waives_recovery))
        }
        (CostKind::Call | CostKind::ForceClosed | CostKind::Correction, _) => Ok(false),
    }
}
