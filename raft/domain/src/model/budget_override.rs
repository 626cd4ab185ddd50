//! Budget overrides: another amount for one subject of a budget that counts each separately.

use crate::ids::{ApiKeyId, BudgetId, RecordId, TenantId};
use crate::limits;
use crate::lookup::{self, Lifetime, Lookup, set_member};
use crate::model::{Budget, Dimension, KindGroup, KindInfo, Measure, ReplayImpact};
use crate::records::{CountBound, Record, texts};
use crate::state::State;
use crate::time::TimestampMs;

#[derive(Clone, PartialEq, Eq, Debug)]
pub struct BudgetOverride {
    pub tenant: TenantId,
    pub id: RecordId,
    pub budget: BudgetId,
    /// The principal, key, team and so on, as [`State::override_subject`] spells it.
    pub subject: String,
    /// Decimal text in the budget's unit.
    pub amount: String,
    /// From then on the budget's own amount applies again.
    pub expires_at: Option<TimestampMs>,
}

impl BudgetOverride {
    /// Returns the amount in units of `measure`; `None` if it is not one.
    pub fn units(&self, measure: Measure) -> Option<i128> {
        measure.units(&self.amount)
    }
}

impl State {
    /// Returns the overrides of all budgets that name `subject`, expired ones included.
    pub fn overrides_of(&self, tenant: &TenantId, subject: &str) -> Vec<&BudgetOverride> {
        let subject = subject.to_owned();
        let ids = lookup::of(&self.lookup.overrides_by_subject, tenant, &subject);
        ids.filter_map(|id| Some(&self.plain.budget_overrides.get(&(tenant.clone(), id.clone()))?.value))
            .collect()
    }

    /// Returns the budget's amount, or that of the subject's override.
    pub(crate) fn overridden_amount(&self, budget: &Budget, subject: &str) -> i128 {
        if subject.is_empty() || self.plain.budget_overrides.is_empty() {
            return budget.amount;
        }
        let applies = |one: &&BudgetOverride| {
            one.budget == budget.id && one.expires_at.is_none_or(|at| self.log_time < at)
        };
        let found = self.overrides_of(&budget.tenant, subject).into_iter().find(applies);
        found.and_then(|one| one.units(budget.measure)).unwrap_or(budget.amount)
    }

    /// Returns the subject of an override as accounts have it: a key's first predecessor, or a group's account.
    pub fn override_subject(
        &self,
        BudgetOverride { tenant, budget, subject, .. }: &BudgetOverride,
    ) -> String {
        let first = match self.budgets.get(&(tenant.clone(), budget.clone())).and_then(|one| one.value.per) {
            Some(Dimension::Key) => {
                ApiKeyId::new(subject).ok().and_then(|key| self.first_key(tenant, &key)).map(ApiKeyId::as_str)
            }
            Some(Dimension::Group) => Some(self.group_account(tenant, subject)),
            _ => None,
        };
        crate::ledger::subject(first.unwrap_or(subject)).to_string()
    }
}

impl Record for BudgetOverride {
    const INFO: KindInfo = KindInfo::new("budget_override", "budget override")
        .summary("Gives one person, key or team a different amount of a budget.")
        .listed(KindGroup::Costs, 15)
        .columns("budget subject amount expires_at")
        .impact(ReplayImpact::None);
    const BOUND: CountBound = (limits::budgets_per_tenant_max, "budget overrides in one tenant");

    fn size_bytes(&self) -> usize {
        texts([self.tenant.as_str(), self.id.as_str(), self.budget.as_str(), &self.subject, &self.amount])
    }

    fn lifetime(&self) -> Option<Lifetime> {
        self.expires_at.map(Lifetime::Until)
    }

    fn index(lookup: &mut Lookup, old: Option<&Self>, new: Option<&Self>) {
        for (one, is_stored) in [(old, false), (new, true)] {
            let Some(Self { tenant, subject, id, .. }) = one else { continue };
            set_member(
                &mut lookup.overrides_by_subject,
                (tenant.clone(), subject.clone(), id.clone()),
                is_stored,
            );
        }
    }
}
