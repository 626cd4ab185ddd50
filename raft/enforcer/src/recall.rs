//! Returns this node's uncommitted allowances for a tenant's limits, at an operator's request, so that other nodes can
//! use them.

use std::ops::Bound;

use only1mcp_cluster::Recalled;
use only1mcp_domain::State;
use only1mcp_domain::ids::{BudgetId, NodeId, TenantId};
use only1mcp_domain::ledger::{AccountKey, LimitId, limit_of_account};
use only1mcp_domain::time::TimestampMs;
use tokio::time::{Instant, timeout_at};

use crate::enforcer::Enforcer;
use crate::local_allowances::returns;

/// The returned amounts were sent, but it is unknown whether they were applied by the deadline.
#[derive(Clone, Copy, PartialEq, Eq, Debug, thiserror::Error)]
#[error("it is unknown whether the returned allowances were applied")]
pub struct RecallUnknown;

impl Enforcer {
    /// Returns what no call here holds of the tenant's limits, or of one limit. What calls here still need is lent
    /// again when they ask for it.
    pub async fn recall(
        &self,
        tenant: &TenantId,
        limit: Option<&LimitId>,
        deadline: Instant,
    ) -> Result<Recalled, RecallUnknown> {
        let state = self.parts.cluster.state();
        let accounts = lent(&state, self.parts.cluster.node(), tenant, limit);
        // There must be no await until the records are submitted: what is committed for them would otherwise stay
        // committed.
        let (parts, more) = self.local_allowances.recall(|| self.parts.cluster.state(), &accounts);
        let mut recalled = Recalled { more, ..Recalled::default() };
        for part in &parts {
            recalled.accounts += 1;
            if let Some(limit) = limit_of_account(&state, &part.account) {
                let sum = recalled.amounts.entry(limit.measure).or_default();
                *sum = sum.saturating_add(part.amount);
            }
        }
        let submitted: Vec<_> =
            returns(&parts).map(|record| self.intake.submit_required_and_follow(record)).collect();
        for progress in submitted {
            timeout_at(deadline, progress.applied()).await.ok().flatten().ok_or(RecallUnknown)?;
        }
        Ok(recalled)
    }
}

/// Returns the accounts of existing limits of which something is lent to the node.
fn lent(state: &State, node: NodeId, tenant: &TenantId, limit: Option<&LimitId>) -> Vec<AccountKey> {
    // Budgets come first, and no id is less than `0`.
    let Some(first) = limit.cloned().or_else(|| BudgetId::new("0").ok().map(LimitId::Budget)) else {
        return Vec::new();
    };
    let first =
        AccountKey { tenant: tenant.clone(), limit: first, subject: "".into(), start: TimestampMs(0) };
    let asked = state.ledger.accounts.range((Bound::Included(first), Bound::Unbounded));
    let asked =
        asked.take_while(|(key, _)| key.tenant == *tenant && limit.is_none_or(|limit| key.limit == *limit));
    let lent = asked.filter(|(key, account)| {
        account.lent_to(node).outstanding > 0 && limit_of_account(state, key).is_some()
    });
    lent.map(|(key, _)| key.clone()).collect()
}
