//! Who may change an attribution: `CostAllocate` suffices unless calls could leave a hard budget, or personal
//! attributes would reach cost records. INVARIANT: P1

use only1mcp_domain::ids::{BudgetId, RecordId, TenantId};
use only1mcp_domain::model::{Attribution, AttributionTarget, BudgetScope, Permission};
use only1mcp_domain::state::State;
use only1mcp_domain::{limits, lookup};

use crate::authority::Required;

/// The authority for a change that concerns no hard budget.
pub(super) fn least(tenant: &TenantId) -> Required {
    let permissions = [Permission::CostAllocate, Permission::CostBudgetSet];
    Required::Either { tenant: tenant.clone(), permissions }
}

/// Returns the authority to replace the attribution at `key` with `new`, or to delete it.
pub(super) fn needed(state: &State, key: &(TenantId, RecordId), new: Option<&Attribution>) -> Required {
    if state.feature_level() < limits::release_35::COST_BASIS
        || reveals_attribute(state, key, new)
        || can_leave_budget(state, key, new)
        || can_leave_team_budget(state, key, new)
    {
        Required::within(&key.0, Permission::CostBudgetSet)
    } else {
        least(&key.0)
    }
}

/// Whether `new` names an attribute whose values are not yet copied into cost records.
fn reveals_attribute(state: &State, key: &(TenantId, RecordId), new: Option<&Attribution>) -> bool {
    fn names(one: Option<&Attribution>) -> [&str; 2] {
        one.map_or(["", ""], |one| [one.cost_center_attribute.as_str(), one.team_attribute.as_str()])
    }
    let old = names(state.plain.attributions.get(key).map(|old| &old.value));
    names(new).iter().any(|name| !name.is_empty() && !old.contains(name))
}

/// Returns the cost center and the name of its attribute.
fn centers(attribution: Option<&Attribution>) -> (&str, &str) {
    attribution.map_or(("", ""), |one| (one.cost_center.as_str(), one.cost_center_attribute.as_str()))
}

fn can_leave_budget(state: &State, key: &(TenantId, RecordId), new: Option<&Attribution>) -> bool {
    let (tenant, id) = key;
    let (old, new) = (centers(state.plain.attributions.get(key).map(|old| &old.value)), centers(new));
    if old == new {
        return false;
    }
    let Some(target) = AttributionTarget::parse(id.as_str()) else { return false };
    if matches!(target, AttributionTarget::Group(_)) && state.feature_level() < limits::RELEASE_36 {
        return false;
    }
    let (budgets, each, from) = (&state.lookup.hard_budgets_by_cost_center, String::new(), old.0.to_owned());
    let applies = |budget: &BudgetId| {
        let budget = state.budgets.get(&(tenant.clone(), budget.clone()));
        let is_shortened = id.as_str().len() == limits::NAME_BYTES_MAX;
        budget.is_some_and(|budget| is_shortened || can_cover(&budget.value.scope, target))
    };
    if !from.is_empty() {
        return lookup::of(budgets, tenant, &each).chain(lookup::of(budgets, tenant, &from)).any(applies);
    }
    // So far, other sources have decided, so the calls can be in any cost center.
    let all = lookup::members_of_tenant(budgets, tenant);
    all.filter(|(_, center, _)| center.is_empty() || center != new.0).map(|(.., id)| id).any(applies)
}

fn can_leave_team_budget(state: &State, key: &(TenantId, RecordId), new: Option<&Attribution>) -> bool {
    fn teams(one: Option<&Attribution>) -> [&str; 2] {
        one.map_or(["", ""], |one| [one.team.as_str(), one.team_attribute.as_str()])
    }
    teams(state.plain.attributions.get(key).map(|old| &old.value)) != teams(new)
        && lookup::members_of_tenant(&state.lookup.hard_team_budgets, &key.0).next().is_some()
}

/// Whether a call of the target can be in the scope, apart from its cost center.
fn can_cover(scope: &BudgetScope, target: AttributionTarget<'_>) -> bool {
    match target {
        AttributionTarget::Project(id) => scope.project.as_ref().is_none_or(|only| only.as_str() == id),
        AttributionTarget::Principal(id) => scope.principal.as_ref().is_none_or(|only| only.as_str() == id),
        AttributionTarget::Key(_) | AttributionTarget::Group(_) | AttributionTarget::Tenant => true,
    }
}
