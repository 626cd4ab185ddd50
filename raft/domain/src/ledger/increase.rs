//! Increases: more of a budget for the rest of its period. A granted approval is the increase, so it ends with that.

use crate::ids::{BudgetId, PrincipalId, TenantId};
use crate::ledger::Period;
use crate::model::{ApprovalSubject, Budget, Dimension};
use crate::state::State;
use crate::time::{TimestampMs, Zones};
use crate::{limits, lookup};

#[derive(Clone, PartialEq, Eq, Debug)]
pub struct BudgetIncrease {
    pub budget: BudgetId,
    /// The subject of the account that gets it; the requester's id if the budget is for each principal.
    pub subject: String,
    /// Units: those of the budget's measure.
    pub amount: i128,
    /// The end of the period. The proposer supplies it, because `apply` has no calendar.
    pub until: TimestampMs,
    /// What approvers read, such as `50 USD on monthly`. Set by `apply`.
    pub name: String,
}

/// An increase as a person asks for it.
#[derive(Clone, Copy, Debug)]
pub struct IncreaseRequest<'a> {
    pub budget: &'a str,
    /// Ignored if the budget is for each principal.
    pub subject: &'a str,
    /// A number, with or without the budget's unit.
    pub amount: &'a str,
}

impl IncreaseRequest<'_> {
    /// Errors: the name of a field, and what is wrong with it.
    pub fn resolve(
        self,
        state: &State,
        (tenant, requester): (&TenantId, &PrincipalId),
        (zones, now): (&dyn Zones, TimestampMs),
    ) -> Result<ApprovalSubject, (&'static str, &'static str)> {
        if state.feature_level() < limits::FEATURE_LEVEL_DEFAULTS {
            return Err(("budget", "can be increased on request once the cluster's upgrade is complete"));
        }
        let stored = BudgetId::new(self.budget).ok().and_then(|id| state.budgets.get(&(tenant.clone(), id)));
        let budget = &stored.ok_or(("budget", "does not exist"))?.value;
        let text = self.amount.to_ascii_uppercase();
        let number = text.trim().trim_end_matches(&budget.measure.unit().to_ascii_uppercase()).trim_end();
        let amount =
            budget.measure.units(number).ok_or(("amount", "must be a number in the budget's unit"))?;
        let period = zones.period(&budget.zone, budget.period, now);
        let until = match period.ok_or(("budget", "has an unknown time zone"))? {
            Period::TOTAL => now.plus_ms(limits::APPROVED_GRANT_MS_MAX),
            period => period.end,
        };
        let subject =
            if budget.per == Some(Dimension::Principal) { requester.as_str() } else { self.subject };
        let (budget, subject) = (budget.id.clone(), subject.to_owned());
        Ok(ApprovalSubject::Budget(Box::new(BudgetIncrease {
            budget,
            subject,
            amount,
            until,
            name: String::new(),
        })))
    }
}

impl State {
    /// Whether time alone can change the amount of an account.
    pub fn has_expiring_amounts(&self) -> bool {
        !self.plain.budget_overrides.is_empty() || !self.lookup.increases_by_subject.is_empty()
    }

    /// Returns the sum of the subject's increases of `budget` and its tiers.
    pub(super) fn approved_increase(&self, budget: &Budget, subject: &str, at: TimestampMs) -> i128 {
        if self.lookup.increases_by_subject.is_empty() {
            return 0;
        }
        let (tenant, subject) = (&budget.tenant, subject.to_owned());
        let ids = lookup::of(&self.lookup.increases_by_subject, tenant, &subject);
        let all = ids.filter_map(|id| self.approval(tenant, id)?.wanted.increase());
        let applies = |one: &&BudgetIncrease| {
            let of = self.budgets.get(&(tenant.clone(), one.budget.clone()));
            at < one.until && of.is_some_and(|of| of.value.id == budget.id || of.value.is_tier_with(budget))
        };
        all.filter(applies).fold(0, |sum, one| sum.saturating_add(one.amount))
    }
}
