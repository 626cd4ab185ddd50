//! Requests for more of a budget. They need no offer, because only those who could raise the budget themselves may
//! approve. INVARIANT: P10

use only1mcp_domain::ids::RuleId;
use only1mcp_domain::ledger::BudgetIncrease;
use only1mcp_domain::limits;
use only1mcp_domain::model::{Approval, ApprovalChange, ApprovalSubject, Dimension};
use only1mcp_domain::outcome::Rejection;

use crate::approvals::ask::waiting;
use crate::change::Change;
use crate::kinds::tenant::not_found;
use crate::validate::{ensure, invalid};

/// Returns the request as it waits.
pub(super) fn request(
    change: &Change<'_>,
    request: &ApprovalChange,
    wanted: &BudgetIncrease,
) -> Result<Approval, Rejection> {
    let (state, now) = (&*change.state, change.now());
    let BudgetIncrease { budget: id, subject, amount, until, .. } = wanted;
    ensure(state.feature_level() >= limits::FEATURE_LEVEL_DEFAULTS, "budget", "needs feature level 37")?;
    let budget = state.budgets.get(&(request.tenant.clone(), id.clone()));
    let budget = &budget.ok_or_else(|| not_found("budget", id.as_str()))?.value;
    ensure(budget.hard, "budget", "is soft, so it refuses no call")?;
    ensure(*amount > 0, "amount", "must be above zero")?;
    ensure(*amount <= limits::BUDGET_AMOUNT_MAX, "amount", "is more than any budget may hold")?;
    let is_in_period = now < *until && until.since_ms(now) <= budget.period.ms_max();
    ensure(is_in_period, "budget", "has begun a new period: repeat the call")?;
    let mut name = format!("{} on {id}", budget.measure.quantity(*amount));
    if budget.per == Some(Dimension::Principal) {
        ensure(subject == change.actor().principal.as_str(), "subject", "is somebody else")?;
    } else if subject.is_empty() {
        name.push_str(if budget.scope.principal.is_some() { "" } else { ", which is shared" });
    } else {
        let account = state.ledger.account_at(&budget.account(subject.as_str().into(), now), now);
        ensure(account.is_some(), "subject", "has not used the budget in this period")?;
        name = format!("{name} for {subject}");
    }
    let rule = RuleId::new(id).map_err(|why| invalid("budget", why.to_string()))?;
    let wanted = ApprovalSubject::Budget(Box::new(BudgetIncrease { name, ..wanted.clone() }));
    let new = waiting(change, request, wanted, (rule, 0));
    Ok(Approval { ends_at: new.ends_at.min(*until), ..new })
}
