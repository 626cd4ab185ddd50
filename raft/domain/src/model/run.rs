//! Runs. A run is a short-lived self-service key for one task of an agent, with a budget and a narrower scope of its own.
//! Its *parent* is the login, key or run that started it, and its *root* is the login or key above all its runs.

use imbl::{OrdMap, OrdSet};

use crate::agent::AgentId;
use crate::decide::ItemClass;
use crate::ids::{ApiKeyId, PrincipalId, RoleId, TenantId};
use crate::ledger::{AccountKey, LimitId, Period};
use crate::lookup::{Lookup, set_member};
use crate::model::{ApiKey, Glob};
use crate::money::PicoUsd;
use crate::records::{sum, texts};
use crate::state::State;
use crate::time::TimestampMs;

/// The detail of an event that has the [`run_chain`] of its caller.
pub const RUN_CHAIN_DETAIL: &str = "run_chain";

/// The run part of an API key. The proposer sets the budget, one scope and the agent; `apply` adds the rest.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Run {
    /// The root, then the runs above this one.
    pub ancestors: Vec<ApiKeyId>,
    /// A hard limit for the calls of the run and its descendants.
    pub budget_pico_usd: Option<i128>,
    /// Those of its ancestors, then its own. A call must be within all of them.
    pub scopes: Vec<RunScope>,
    /// This field and the next two are those of the root's login.
    pub roles: Vec<RoleId>,
    pub second_factor: bool,
    pub agent: Option<AgentId>,
    /// Includes descendants only once they have left the state. See [`State::run_usage`].
    pub usage: RunUsage,
}

/// An empty list allows everything of its class. Tools that a model provider runs count as tools.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct RunScope {
    pub tools: Vec<Glob>,
    pub models: Vec<Glob>,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct RunUsage {
    pub cost_pico_usd: i128,
    pub model_calls: u64,
    pub tool_calls: u64,
    pub refusals: u64,
    /// Calls with a price that were admitted, and those of them whose cost is known.
    pub priced_calls: u64,
    pub settled_calls: u64,
    /// Calls that the cost leaves out, wholly or in part, because a model or meter has no price.
    pub unpriced_calls: u64,
}

impl RunUsage {
    pub fn plus(self, other: Self) -> Self {
        Self {
            cost_pico_usd: self.cost_pico_usd.saturating_add(other.cost_pico_usd),
            model_calls: self.model_calls.saturating_add(other.model_calls),
            tool_calls: self.tool_calls.saturating_add(other.tool_calls),
            refusals: self.refusals.saturating_add(other.refusals),
            priced_calls: self.priced_calls.saturating_add(other.priced_calls),
            settled_calls: self.settled_calls.saturating_add(other.settled_calls),
            unpriced_calls: self.unpriced_calls.saturating_add(other.unpriced_calls),
        }
    }

    /// Returns the number of calls whose cost is still to come.
    pub fn open_calls(self) -> u64 {
        self.priced_calls.saturating_sub(self.settled_calls)
    }

    pub fn cost(self) -> PicoUsd {
        PicoUsd(self.cost_pico_usd)
    }
}

impl Run {
    pub fn allows(&self, class: ItemClass, item: &str) -> bool {
        self.scopes.iter().all(|scope| {
            let patterns = if class == ItemClass::Model { &scope.models } else { &scope.tools };
            patterns.is_empty() || patterns.iter().any(|pattern| pattern.allows(item))
        })
    }

    pub fn size_bytes(&self) -> usize {
        let patterns = self.scopes.iter().flat_map(|scope| scope.tools.iter().chain(&scope.models));
        sum([
            texts(&self.ancestors),
            texts(patterns.map(Glob::as_str)),
            texts(&self.roles),
            texts(&self.agent),
        ])
    }
}

/// Joins the ids of nested runs, outermost first, as events and reports show them.
pub fn run_chain(runs: &[ApiKeyId]) -> String {
    runs.iter().map(ApiKeyId::as_str).collect::<Vec<_>>().join("/")
}

impl ApiKey {
    pub fn run(&self) -> Option<&Run> {
        self.self_service.as_ref()?.run.as_deref()
    }

    pub fn run_mut(&mut self) -> Option<&mut Run> {
        self.self_service.as_mut()?.run.as_deref_mut()
    }

    /// Returns the account of a run's budget.
    pub fn run_account(&self) -> AccountKey {
        let (tenant, limit) = (self.tenant.clone(), LimitId::Run(self.id.clone()));
        AccountKey { tenant, limit, subject: "".into(), start: Period::TOTAL.start }
    }
}

impl State {
    /// Returns `None` for a key that is no run.
    pub fn run(&self, id: &ApiKeyId) -> Option<&Run> {
        if self.lookup.runs_by_parent.is_empty() {
            return None;
        }
        self.api_keys.get(id)?.value.run()
    }

    /// Returns the root of a run, or any other key itself. Whoever starts a run can use its credential and reads its output, so
    /// all runs of a root share that key's exposure, attribution and idle timeout. INVARIANT: P9
    pub fn root_key<'k>(&'k self, id: &'k ApiKeyId) -> &'k ApiKeyId {
        self.run(id).and_then(|run| run.ancestors.first()).unwrap_or(id)
    }

    /// Returns the runs that a call with the key counts against, outermost first; none for a key that is no run.
    pub fn runs_of_call(&self, key: Option<&ApiKeyId>) -> Vec<ApiKeyId> {
        let Some(run) = key.and_then(|id| self.run(id)) else { return Vec::new() };
        run.ancestors.iter().skip(1).chain(key).cloned().collect()
    }

    /// Returns the runs that the key or run has started.
    pub fn child_runs<'s>(&'s self, parent: &'s ApiKeyId) -> impl Iterator<Item = &'s ApiKey> {
        let children = self.lookup.runs_by_parent.get(parent).into_iter().flatten();
        children.filter_map(|id| Some(&self.api_keys.get(id)?.value))
    }

    /// Returns what a run and its descendants have used.
    pub fn run_usage(&self, key: &ApiKey) -> RunUsage {
        let own = key.run().map(|run| run.usage).unwrap_or_default();
        self.child_runs(&key.id).fold(own, |all, child| all.plus(self.run_usage(child)))
    }

    /// Returns a principal's runs with the time at which each has ended: the ended ones first, oldest first.
    pub fn runs_of(&self, tenant: &TenantId, principal: &PrincipalId) -> OrdSet<(TimestampMs, ApiKeyId)> {
        self.lookup.runs_of.get(&(tenant.clone(), principal.clone())).cloned().unwrap_or_default()
    }

    /// Returns the number of a tenant's runs, including ended ones.
    pub fn runs_in(&self, tenant: &TenantId) -> usize {
        self.lookup.runs_in.get(tenant).copied().unwrap_or(0)
    }
}

/// Maintains the lookups of runs.
pub(super) fn index(lookup: &mut Lookup, key: &ApiKey, is_stored: bool) {
    let Some(parent) = key.run().and_then(|run| run.ancestors.last()) else { return };
    let place = (key.revoked_at.unwrap_or(Period::TOTAL.end), key.id.clone());
    if key.revoked_at.is_some() {
        set_member(&mut lookup.ended_runs, place.clone(), is_stored);
    }
    set_in_group(&mut lookup.runs_by_parent, parent.clone(), key.id.clone(), is_stored);
    set_in_group(&mut lookup.runs_of, (key.tenant.clone(), key.principal.clone()), place, is_stored);
    let count = lookup.runs_in.remove(&key.tenant).unwrap_or(0);
    let count = if is_stored { count + 1 } else { count.saturating_sub(1) };
    lookup.runs_in.extend((count > 0).then(|| (key.tenant.clone(), count)));
}

fn set_in_group<G: Ord + Clone, M: Ord + Clone>(
    groups: &mut OrdMap<G, OrdSet<M>>,
    group: G,
    member: M,
    is_member: bool,
) {
    let mut members = groups.remove(&group).unwrap_or_default();
    set_member(&mut members, member, is_member);
    groups.extend((!members.is_empty()).then_some((group, members)));
}
