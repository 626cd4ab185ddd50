//! What was posted on each account of a tenant's budgets in money or tokens.

use only1mcp_domain::cost::CostRecord;
use only1mcp_domain::ids::BudgetId;
use only1mcp_domain::ledger::LimitId;
use only1mcp_domain::model::Measure;
use only1mcp_domain::money::PicoUsd;
use only1mcp_domain::time::TimestampMs;

use crate::breakdown::write_key;
use crate::history::{CostHistory, Source};
use crate::report::{Grouping, Report};
use crate::sums::Sums;

/// Returns the key of the group of a budget's accounts for one subject, over all periods.
pub fn account_key(budget: &BudgetId, measure: Measure, subject: &str) -> String {
    let mut key = String::new();
    write_key(&mut key, [budget.as_str(), measure.text(), subject].into_iter());
    key
}

/// Returns the key and the sums of each charge of the record on a budget. An opening balance is not usage of its day.
pub(crate) fn charges(record: &CostRecord) -> impl Iterator<Item = (String, Sums)> {
    record.charges.iter().filter(|_| !record.is_opening_balance()).filter_map(|charge| {
        let LimitId::Budget(budget) = &charge.account.limit else { return None };
        let sums = Sums { records: 1, cost: PicoUsd(charge.amount), ..Sums::default() };
        Some((account_key(budget, charge.measure?, &charge.account.subject), sums))
    })
}

impl<S: Source> CostHistory<'_, S> {
    /// Adds up the charges of `from..to` by [`account_key`]. The `cost` of a group is in the units of its measure.
    pub async fn posted_on_budgets(&self, from: TimestampMs, to: TimestampMs) -> Result<Report, S::Error> {
        self.add_up_period(from, to, Grouping::Accounts, None).await
    }
}
