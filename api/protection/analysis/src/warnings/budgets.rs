//! Finds the budgets that are used up in ways that a preview does not show: by usage from before they were set, or in the
//! account of a caller who was not tried. Also finds new budgets that repeat another, and tiers without effect.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::sync::Arc;

use only1mcp_domain::decide::Reason;
use only1mcp_domain::ids::{BudgetId, TenantId};
use only1mcp_domain::ledger::LimitId;
use only1mcp_domain::lookup::of_tenant;
use only1mcp_domain::model::{AnyRecord, Budget, Dimension};
use only1mcp_domain::state::State;
use only1mcp_domain::time::TimestampMs;
use only1mcp_text::visible;

use super::outages::Outage;
use super::review::Review;
use crate::lint::RecordEdit;

const NAMED_MAX: usize = 20;

/// The opening balances of budgets, by subject.
pub type EarlierSpend = BTreeMap<(TenantId, BudgetId), BTreeMap<Arc<str>, i128>>;

/// Whether a change makes a hard budget count earlier usage, which the caller then has to add up.
pub fn starts_counting(before: &State, budget: &Budget) -> bool {
    let old = before.budgets.get(&(budget.tenant.clone(), budget.id.clone()));
    budget.hard && budget.is_counting() && old.is_none_or(|old| old.value.earlier.is_none())
}

/// Lists the subjects that have used most.
fn biggest_users(budget: &Budget, used: &BTreeMap<Arc<str>, i128>) -> String {
    let mut all: Vec<_> = used.iter().collect();
    all.sort_by_key(|(_, units)| Reverse(**units));
    let named = all.iter().take(NAMED_MAX).map(|(subject, units)| {
        let name = if subject.is_empty() { "calls without one".to_owned() } else { visible(subject) };
        format!("{name} with {}", budget.measure.quantity(**units))
    });
    let more = (all.len() > NAMED_MAX).then(|| format!("and {} more", all.len() - NAMED_MAX));
    named.chain(more).collect::<Vec<_>>().join(", ")
}

impl Review {
    /// Finds a tier that can never be anybody's highest, because a tier for everybody has more.
    pub(super) fn idle_tier(&self, edit: &RecordEdit) -> Option<String> {
        let Some(AnyRecord::Budget(new)) = &edit.new else { return None };
        if new.per != Some(Dimension::Principal) || !self.may_read(&new.tenant, "budget") {
            return None;
        }
        let tiers = of_tenant(&self.after.budgets, &new.tenant).filter(|other| other.is_tier_with(new));
        let (low, high) = tiers
            .flat_map(|other| [(new, other), (other, new)])
            .find(|(low, high)| high.scope.group.is_none() && low.amount < high.amount)?;
        Some(format!(
            "budget {}: people get their highest tier, so the {} of {} replace the {} of {}. To give some people less, make \
             the lowest amount the one for everybody",
            new.id,
            high.measure.quantity(high.amount),
            high.id,
            low.measure.quantity(low.amount),
            low.id
        ))
    }

    pub(super) fn duplicate_budget(&self, edit: &RecordEdit) -> Option<String> {
        let (None, Some(AnyRecord::Budget(new))) = (&edit.old, &edit.new) else { return None };
        if !self.may_read(&new.tenant, "budget") {
            return None;
        }
        let limit = |one: &Budget| (one.per, one.measure, one.period, one.amount, one.hard);
        let is_namesake = |one: &Budget| {
            !new.description.is_empty() && one.description.eq_ignore_ascii_case(&new.description)
        };
        let other = of_tenant(&self.before.state.budgets, &new.tenant)
            .filter_map(|old| self.after.budgets.get(&(old.tenant.clone(), old.id.clone())))
            .map(|kept| &kept.value)
            .find(|one| one.scope == new.scope && (is_namesake(one) || limit(one) == limit(new)))?;
        let same = if is_namesake(other) { "name" } else { "limit" };
        Some(format!(
            "budget {}: the budget {} has the same {same} and scope, and both will apply. To change a limit, edit that budget instead",
            new.id, other.id
        ))
    }

    pub(super) fn used_up(&self, edit: &RecordEdit, reported: &[Outage]) -> Option<String> {
        let Some(AnyRecord::Budget(budget)) = &edit.new else { return None };
        let (id, limit) = (&budget.id, LimitId::Budget(budget.id.clone()));
        let is_reported = reported.iter().map(|one| &one.obstacle).any(|one| {
            one.reason == Reason::BudgetExceeded
                && one.limit.as_ref().is_some_and(|of| of.account.limit == limit)
        });
        // An outage does not say who is stopped.
        if !budget.hard || (is_reported && budget.per.is_none()) {
            return None;
        }
        let (mut used, sees_costs) = (BTreeMap::new(), self.may_read(&budget.tenant, "budget"));
        if starts_counting(&self.before.state, budget) {
            let Some(earlier) = self.earlier.get(&(budget.tenant.clone(), id.clone())).filter(|_| sees_costs)
            else {
                return Some(format!(
                    "budget {id}: earlier usage could not be checked. If it exceeds the amount, calls will be refused at once"
                ));
            };
            used.clone_from(earlier);
        }
        let old_amount = match &edit.old {
            Some(AnyRecord::Budget(old)) if old.hard => old.amount,
            _ => i128::MAX,
        };
        let accounts = self.after.ledger.accounts.range(budget.account(Arc::from(""), TimestampMs(0))..);
        for (key, account) in
            accounts.take_while(|(key, _)| key.tenant == budget.tenant && key.limit == limit)
        {
            if (key.start..account.end).contains(&self.before.now) && account.posted < old_amount {
                let sum: &mut i128 = used.entry(key.subject.clone()).or_default();
                *sum = sum.saturating_add(account.posted);
            }
        }
        used.retain(|subject, sum| *sum >= self.after.amount_for(budget, subject));
        let [amount, most] =
            [budget.amount, *used.values().max()?].map(|units| budget.measure.quantity(units));
        let extent = match budget.per {
            _ if !sees_costs => String::new(),
            None => format!(", with {most} in this period"),
            Some(per) => format!(
                " for {} {}{} ({})",
                used.len(),
                per.text().replace('_', " "),
                if used.len() == 1 { "" } else { "s" },
                biggest_users(budget, &used)
            ),
        };
        Some(format!(
            "budget {id}: the amount of {amount} is already used up{extent}, so calls that count toward it will be refused \
             with budget_exceeded. Raise it, or make the budget soft"
        ))
    }
}
