//! Validation and event descriptions of budget overrides. They end with their budget or principal.

use only1mcp_domain::ids::{PrincipalId, TenantId};
use only1mcp_domain::limits;
use only1mcp_domain::lookup::of_tenant;
use only1mcp_domain::model::{Budget, BudgetOverride, Dimension, Permission};
use only1mcp_domain::outcome::Rejection;
use only1mcp_domain::records::Keyed as _;
use only1mcp_domain::state::State;

use crate::change::Change;
use crate::json::Object;
use crate::kinds::budget::check_lasting_key;
use crate::kinds::principal;
use crate::kinds::tenant::not_found;
use crate::records::Kind;
use crate::validate::{Check, ensure, filled, invalid};

impl Kind for BudgetOverride {
    const TITLE: &'static str = "budget override";
    const PERMISSION: Permission = Permission::CostBudgetSet;
    const SINCE_LEVEL: u32 = limits::RELEASE_36;

    type Options = ();

    fn describe(&self, _level: u32) -> String {
        let object =
            Object::new().text("id", &self.id).text("budget", &self.budget).text("subject", &self.subject);
        object
            .text("amount", &self.amount)
            .optional_number("expires_at_ms", self.expires_at.map(|at| at.0))
            .bounded()
    }

    fn check(&self, state: &State, old: Option<&Self>, (): &()) -> Check {
        let budget = budget_of(state, self).ok_or_else(|| not_found("budget", self.budget.as_str()))?;
        let per = budget.per.ok_or_else(|| {
            invalid("budget", "has one amount for everybody together: change that amount instead")
        })?;
        filled("subject", &self.subject, limits::LABEL_BYTES_MAX)?;
        let is_amount =
            self.units(budget.measure).is_some_and(|units| (1..=limits::BUDGET_AMOUNT_MAX).contains(&units));
        ensure(is_amount, "amount", "must be a number above zero, in the budget's unit")?;
        let subject = state.override_subject(self);
        if old.is_none_or(|old| (&old.budget, &old.subject) != (&self.budget, &subject)) {
            check_subject(state, self, per)?;
        }
        let mut others = state.overrides_of(&self.tenant, &subject).into_iter();
        match others.find(|other| other.budget == self.budget && other.id != self.id) {
            Some(other) => {
                Err(invalid("subject", format!("already has the override {}: change that one", other.id)))
            }
            None => Ok(()),
        }
    }

    fn accept(&self, change: &mut Change<'_>, _old: Option<&Self>, (): &()) -> Result<Self, Rejection> {
        Ok(Self { subject: change.state.override_subject(self), ..self.clone() })
    }
}

fn budget_of<'s>(state: &'s State, one: &BudgetOverride) -> Option<&'s Budget> {
    Some(&state.budgets.get(&(one.tenant.clone(), one.budget.clone()))?.value)
}

fn check_subject(
    state: &State,
    BudgetOverride { tenant, subject, .. }: &BudgetOverride,
    per: Dimension,
) -> Check {
    match per {
        Dimension::Key => check_lasting_key(state, tenant, subject, "subject"),
        Dimension::Principal => {
            let id = PrincipalId::new(subject).map_err(|_| not_found("principal", subject))?;
            principal::find(state, tenant, &id).map(drop)
        }
        _ => Ok(()),
    }
}

pub(super) fn forget_of_budget(change: &mut Change<'_>, budget: &Budget) {
    let all = of_tenant(&change.state.plain.budget_overrides, &budget.tenant);
    let keys: Vec<_> = all.filter(|one| one.budget == budget.id).map(BudgetOverride::key).collect();
    keys.iter().for_each(|key| change.remove::<BudgetOverride>(key));
}

/// A later holder of the id must not get the amount.
pub(super) fn forget_of_principal(change: &mut Change<'_>, tenant: &TenantId, id: &PrincipalId) {
    let state = &*change.state;
    let is_personal = |one: &&BudgetOverride| {
        budget_of(state, one).is_some_and(|budget| budget.per == Some(Dimension::Principal))
    };
    let keys: Vec<_> = state
        .overrides_of(tenant, id.as_str())
        .into_iter()
        .filter(is_personal)
        .map(BudgetOverride::key)
        .collect();
    keys.iter().for_each(|key| change.remove::<BudgetOverride>(key));
}
