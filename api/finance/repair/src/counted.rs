//! What budgets have counted for a call. Repairs and opening balances must agree on it.

use only1mcp_domain::cost::{CostKind, CostRecord};
use only1mcp_domain::ledger::{EarlierUsage, LimitId, Period};
use only1mcp_domain::model::{Budget, Measure};

/// Returns the period whose opening balance includes a call, provided that the call is in the budget's scope.
pub fn opening_period(budget: &Budget, call: &CostRecord) -> Option<Period> {
    let EarlierUsage { period, through, .. } = budget.earlier?;
    let limit = LimitId::Budget(budget.id.clone());
    let is_charged_elsewhere = call
        .charges
        .iter()
        .any(|charge| charge.account.limit == limit && charge.account.start != period.start);
    (call.kind == CostKind::Call
        && call.audit_index <= through
        && period.contains(call.log_time)
        && !is_charged_elsewhere)
        .then_some(period)
}

/// Returns the record's tokens, including estimates without a price, which only a call's charges state.
pub fn charged_tokens(record: &CostRecord) -> i128 {
    let charges = record
        .charges
        .iter()
        .filter(|charge| record.cost.is_some() && charge.measure == Some(Measure::Tokens));
    charges.map(|charge| charge.amount).fold(record.counted_tokens(), i128::max)
}
