//! Finds the limits that a call touches, from the records of the state.

use std::collections::BTreeSet;
use std::sync::Arc;

use crate::cost::{Cost, CostOwner};
use crate::decide::{RolePath, split_item, upstream_in};
use crate::ids::{ApiKeyId, BudgetId, PrincipalId, ProjectId, TenantId, UpstreamId};
use crate::ledger::key::subject;
use crate::ledger::limit::{Limit, limit_of};
use crate::ledger::{AccountKey, LimitId};
use crate::limits::release_35;
use crate::lookup;
use crate::model::{Budget, Dimension};
use crate::price::PriceSubject;
use crate::state::State;
use crate::time::TimestampMs;

/// The properties of a call on which limits depend.
#[derive(Clone, Copy, Debug)]
pub struct CallUse<'a, Path = &'a RolePath> {
    /// The tenant whose item is called.
    pub tenant: &'a TenantId,
    /// The tenant of the principal, its grants and its roles.
    pub caller_tenant: &'a TenantId,
    pub principal: &'a PrincipalId,
    pub project: Option<&'a ProjectId>,
    /// Exposed name.
    pub item: &'a str,
    pub upstream: &'a UpstreamId,
    /// The model that the item's metering or provider prices it as; empty without either.
    pub model: &'a str,
    pub owner: &'a CostOwner,
    /// See [`State::groups_of`].
    pub groups: &'a [String],
    /// The path by which the call was allowed. The limits of its roles and its grant count.
    pub path: Path,
}

impl<Path> CallUse<'_, Path> {
    fn charged_project(&self) -> Option<&ProjectId> {
        self.project.or(self.owner.implied_project.as_ref())
    }
}

/// A limit that a call touches. `start` of the key is zero: the period is not set yet.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct TouchedLimit {
    pub account: AccountKey,
    pub limit: Limit,
}

/// Returns every limit that `call` touches, each once.
pub fn uses(state: &State, call: &CallUse<'_>) -> Vec<TouchedLimit> {
    let mut found = Vec::new();
    let mut touch = |tenant: &TenantId, id: LimitId, subject: Arc<str>| {
        if let Some(limit) = limit_of(state, tenant, &id, &subject, TimestampMs(0)) {
            let account =
                AccountKey { tenant: tenant.clone(), limit: id, subject, start: TimestampMs::default() };
            found.push(TouchedLimit { account, limit });
        }
    };
    for id in [LimitId::QuotaRequests, LimitId::QuotaTokens, LimitId::TenantRequests, LimitId::TenantCost] {
        touch(call.tenant, id, Arc::from(""));
    }
    let home = call.caller_tenant;
    let principal = state.account_subject(home, call.principal);
    for role in &call.path.roles {
        touch(home, LimitId::RoleRequests(role.clone()), principal.clone());
        touch(home, LimitId::RoleCost(role.clone()), principal.clone());
    }
    touch(home, LimitId::GrantRequests(call.path.grant.clone()), principal.clone());
    touch(home, LimitId::GrantCost(call.path.grant.clone()), principal.clone());
    for run in &call.owner.runs {
        #[cfg(feature = "mutants")]
        if crate::mutants::is(crate::mutants::Mutant::RunEscapesBudget) && call.owner.runs.last() != Some(run)
        {
            continue;
        }
        touch(home, LimitId::Run(run.clone()), Arc::from(""));
    }
    for rule in state.lookup.rated(call.tenant) {
        let key = (call.tenant.clone(), rule.clone());
        if state.restrictions.get(&key).is_some_and(|record| record.value.tools.restricts(call.item)) {
            touch(call.tenant, LimitId::RuleRate(rule.clone()), Arc::from(""));
        }
    }
    touch(call.tenant, LimitId::QuotaConcurrency, Arc::from(""));
    for (budget, subject) in budget_accounts(state, call, &principal) {
        touch(call.tenant, LimitId::Budget(budget.id.clone()), subject);
    }
    found
}

/// Returns the budgets that count the call, with their subjects. A refusal names the first that is used up, so a higher
/// tier comes before a lower one.
fn budget_accounts<'s>(
    state: &'s State,
    call: &CallUse<'_>,
    holder: &Arc<str>,
) -> Vec<(&'s Budget, Arc<str>)> {
    let mut found: Vec<(&Budget, Arc<str>)> = Vec::new();
    let mut former = Vec::new();
    for budget in budgets_for(state, call) {
        for subject in budget_subjects(state, budget, call, holder) {
            if budget.is_for_each_member() {
                former.extend(
                    state.former_tiers(budget, &subject).into_iter().map(|tier| (tier, subject.clone())),
                );
            }
            let lower =
                found.iter().position(|(tier, _)| tier.is_tier_with(budget) && tier.amount < budget.amount);
            found.insert(lower.unwrap_or(found.len()), (budget, subject));
        }
    }
    for (tier, subject) in former {
        if found.iter().all(|(known, _)| known.id != tier.id) {
            found.push((tier, subject));
        }
    }
    found
}

/// Returns the budgets whose scope includes a call that ended at `at`, each with the subject under which it counts.
/// For a record from before release 37, which has no groups, the caller's current ones count.
pub fn budgets_of_cost<'s>(
    state: &'s State,
    tenant: &TenantId,
    cost: &Cost,
    at: TimestampMs,
) -> Vec<(&'s Budget, Arc<str>)> {
    let models = models_of_cost(state, tenant, cost);
    let is_of_holder = at >= state.held_since(&cost.caller_tenant, &cost.principal);
    let is_member = is_of_holder && cost.caller_tenant == *tenant;
    let groups = match &cost.groups {
        Some(recorded) => state.groups_of_call(tenant, recorded),
        None if is_member => state.groups_of(tenant, &cost.principal),
        None => Vec::new(),
    };
    let owner = CostOwner {
        cost_center: cost.cost_center.clone(),
        team: cost.team.clone(),
        key: cost.key.clone(),
        runs: cost.runs.clone(),
        ..CostOwner::default()
    };
    let call = CallUse {
        tenant,
        caller_tenant: &cost.caller_tenant,
        principal: &cost.principal,
        project: cost.project.as_ref(),
        item: &cost.item,
        upstream: &cost.upstream,
        model: &cost.model,
        owner: &owner,
        groups: &groups,
        path: (),
    };
    let holder = state.account_subject(&cost.caller_tenant, &cost.principal);
    let is_shared =
        |budget: &Budget| budget.scope.principal.is_none() && budget.per != Some(Dimension::Principal);
    let budgets = budgets_for(state, &call).into_iter().filter(|budget| is_of_holder || is_shared(budget));
    let mut found = Vec::new();
    for budget in budgets {
        let subjects: BTreeSet<Arc<str>> = models
            .iter()
            .flat_map(|&model| budget_subjects(state, budget, &CallUse { model, ..call }, &holder))
            .collect();
        found.extend(subjects.into_iter().map(|subject| (budget, subject)));
    }
    found
}

/// Returns the models whose budgets count a recorded call.
fn models_of_cost<'a>(state: &'a State, tenant: &TenantId, cost: &'a Cost) -> Vec<&'a str> {
    if !cost.budget_models.is_empty() {
        return cost.budget_models.iter().map(String::as_str).collect();
    }
    let is_unknown = cost.at_hold && cost.model_answered.is_empty();
    let metering = cost.metering.as_ref().filter(|_| is_unknown).and_then(|id| {
        [tenant.clone(), TenantId::system()].into_iter().find_map(|of| state.meterings.get(&(of, id.clone())))
    });
    match metering.filter(|record| record.value.declared_model(&cost.model).is_some()) {
        Some(record) => record.value.models().map(|(_, model)| model).collect(),
        None => vec![cost.model.as_str()],
    }
}

/// Returns the limit that opening an MCP session in `tenant` touches.
pub fn session_limit(state: &State, tenant: &TenantId) -> Option<TouchedLimit> {
    let id = LimitId::QuotaConnections;
    let limit = limit_of(state, tenant, &id, "", TimestampMs(0))?;
    let (tenant, subject, start) = (tenant.clone(), Arc::from(""), TimestampMs::default());
    Some(TouchedLimit { account: AccountKey { tenant, limit: id, subject, start }, limit })
}

/// Returns a superset of the budgets that apply to the call, in the order of their ids.
fn budgets_for<'s, P>(state: &'s State, call: &CallUse<'_, P>) -> Vec<&'s Budget> {
    let project = call.charged_project().map_or("", ProjectId::as_str);
    let key = call.owner.key.as_ref().map_or("", ApiKeyId::as_str);
    let names = ["", call.principal.as_str(), project, call.upstream.as_str(), key, &call.owner.team];
    let keys: BTreeSet<String> = names
        .into_iter()
        .chain(state.references_to_groups(call.tenant, call.groups))
        .map(str::to_owned)
        .collect();
    let ids: BTreeSet<&BudgetId> =
        keys.iter().flat_map(|key| lookup::of(&state.lookup.budgets_by_scope, call.tenant, key)).collect();
    let budgets = ids.into_iter().filter_map(|id| state.budgets.get(&(call.tenant.clone(), id.clone())));
    budgets.map(|budget| &budget.value).collect()
}

/// Whether the called item is a provider's model, and `name` is one of the names by which it is requested or priced.
fn names_declared_model<P>(state: &State, call: &CallUse<'_, P>, name: &str) -> bool {
    let Some(upstream) = upstream_in(state, call.tenant, call.upstream) else { return false };
    let declared = split_item(call.item).and_then(|(_, own_name)| upstream.declared_model(own_name));
    let Some(declared) = declared else { return false };
    let (provider, model) = upstream.priced_as(declared);
    let is_own = |name: &str| [declared.name.as_str(), declared.provider_id(), model].contains(&name);
    let is_after =
        |prefix: &str| name.strip_prefix(prefix).and_then(|rest| rest.strip_prefix('/')).is_some_and(is_own);
    name == call.item || is_own(name) || is_after(provider) || is_after(upstream.id.as_str())
}

/// Returns the subjects under which `budget` counts the call; none if the budget does not apply to it.
fn budget_subjects<P>(
    state: &State,
    budget: &Budget,
    call: &CallUse<'_, P>,
    holder: &Arc<str>,
) -> Vec<Arc<str>> {
    let scope = &budget.scope;
    let is_provider = |provider: &str| {
        let is_visible = |tenant: &TenantId| tenant == call.tenant || tenant.is_system();
        let meterings = state.meterings.values().map(|record| &record.value);
        let mut declared = meterings
            .filter(|metering| is_visible(&metering.tenant) && metering.tools.prices(call.item))
            .flat_map(|metering| metering.models())
            .filter(|name| name.1 == call.model)
            .peekable();
        if declared.peek().is_some() {
            return declared.any(|name| name.0 == provider);
        }
        // An undeclared model is known by its price.
        let priced = PriceSubject::Model { provider: provider.to_owned(), model: call.model.to_owned() };
        state.prices.values().any(|record| is_visible(&record.value.tenant) && record.value.subject == priced)
    };
    // A model's own name may contain slashes, so `PROVIDER/MODEL` is read from its end.
    let is_full_name = |name: &str| {
        state.feature_level() >= release_35::COST_BASIS
            && name.strip_suffix(call.model).and_then(|rest| rest.strip_suffix('/')).is_some_and(is_provider)
    };
    let fits = scope.project.as_ref().is_none_or(|project| call.charged_project() == Some(project))
        && scope.principal.as_ref().is_none_or(|principal| {
            // A principal of another tenant may have the same name.
            call.principal == principal && call.caller_tenant == call.tenant
        })
        && scope.tools.as_ref().is_none_or(|tools| tools.restricts(call.item))
        && scope.upstream.as_ref().is_none_or(|upstream| call.upstream == upstream)
        && scope.model.as_ref().is_none_or(|model| {
            call.model == model || names_declared_model(state, call, model) || is_full_name(model)
        })
        && scope.cost_center.as_ref().is_none_or(|center| call.owner.cost_center == *center)
        && scope.team.as_ref().is_none_or(|team| call.owner.team == *team)
        && (scope.key.is_none() || scope.key == call.owner.key)
        && (scope.group.is_none()
            || call.groups.iter().any(|name| state.covers_group(call.tenant, scope, name)));
    if !fits {
        return Vec::new();
    }
    let caller = || {
        if call.caller_tenant == call.tenant {
            Arc::clone(holder)
        } else {
            subject(&format!("{}/{holder}", call.caller_tenant))
        }
    };
    vec![match budget.per {
        None => Arc::from(""),
        Some(Dimension::Principal) => caller(),
        Some(Dimension::Project) => subject(call.charged_project().map_or("", ProjectId::as_str)),
        Some(Dimension::Tool) => super::item_subject::item_subject(state, budget, call.item),
        Some(Dimension::Upstream) => subject(call.upstream.as_str()),
        Some(Dimension::Model) => subject(call.model),
        Some(Dimension::CostCenter) => subject(&call.owner.cost_center),
        Some(Dimension::Team) => subject(&call.owner.team),
        // Each login is a key of its own, and must not bring a fresh amount.
        Some(Dimension::Key) => match &call.owner.key {
            Some(key) => subject(key.as_str()),
            None => subject(&format!("principal/{}", caller())),
        },
        Some(Dimension::Group) if call.groups.is_empty() => Arc::from(""),
        Some(Dimension::Group) => {
            let groups = call.groups.iter().filter(|name| state.covers_group(call.tenant, scope, name));
            let accounts: BTreeSet<&str> =
                groups.map(|name| state.group_account(call.tenant, name)).collect();
            return accounts.into_iter().map(subject).collect();
        }
    }]
}
