//! Closes by force what is lent to a lost node.

use only1mcp_domain::audit::Severity;
use only1mcp_domain::ids::NodeId;
use only1mcp_domain::ledger::{AccountKey, ForfeitReason};
use only1mcp_domain::outcome::Rejection;

use crate::audit::Report;
use crate::change::Change;
use crate::kinds::tenant::not_found;
use crate::ledger::report_forfeits;

/// Posts in full what is lent to a node that is thought lost. INVARIANT: P1 (what the node did with it is unknown, so
/// all of it counts as spent)
pub(super) fn force_close(
    change: &mut Change<'_>,
    node: NodeId,
    account: Option<&AccountKey>,
) -> Result<Report, Rejection> {
    if !change.state.nodes.contains_key(&node) {
        return Err(crate::member::not_found(node));
    }
    const REASON: ForfeitReason = ForfeitReason::ForceClosed;
    let forfeits = match account {
        Some(key) if !change.state.ledger.accounts.contains_key(key) => {
            return Err(not_found("account", &key.to_string()));
        }
        Some(key) => {
            change.touch(key);
            change.state.forfeit(node, key, REASON).into_iter().collect()
        }
        None => {
            change.state.lent_to(node).iter().for_each(|key| change.touch(key));
            change.state.forfeit_all(node, REASON)
        }
    };
    let report = Report::changed(None, None)
        .detail("accounts", forfeits.len().to_string())
        .severity(Severity::Critical);
    Ok(report_forfeits(change, node, report, &forfeits))
}
