//! A *route* caches what is known about a call in advance: its caller with all grants, its upstream and its accounts.
//! The first call compiles it, and later ones find it with one lookup. Routes are invalidated when their source records
//! change. Each call is still decided, priced and held individually.

use std::hash::BuildHasher as _;
use std::sync::{Arc, OnceLock};

use foldhash::HashMap;
use foldhash::quality::RandomState;
use only1mcp_cluster::CallerInfo;
use only1mcp_domain::cost::CostOwner;
use only1mcp_domain::decide::{ResolvedRequest, RolePath, upstream_in};
use only1mcp_domain::groups::CallGroups;
use only1mcp_domain::ids::{ApiKeyId, PrincipalId, ProjectId, TenantId, UpstreamId};
use only1mcp_domain::ledger::{TouchedLimit, limit_of_account};
use only1mcp_domain::model::Upstream;
use only1mcp_domain::price::{Metering, PriceBook};
use only1mcp_domain::standing::CallerId;
use only1mcp_domain::{State, limits};
use parking_lot::RwLock;

use crate::view::View;

/// Everything that a route depends on, beside the records.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub struct RouteKey<'a> {
    pub key: Option<&'a ApiKeyId>,
    pub caller_tenant: &'a TenantId,
    pub principal: &'a PrincipalId,
    pub project: Option<&'a ProjectId>,
    pub tenant: &'a TenantId,
    pub upstream: &'a UpstreamId,
    pub item: &'a str,
}

impl<'a> RouteKey<'a> {
    pub fn new(caller: &'a CallerInfo, upstream: &'a UpstreamId, item: &'a str) -> Self {
        Self {
            key: caller.identity.key.as_ref(),
            caller_tenant: &caller.identity.tenant,
            principal: &caller.identity.principal,
            project: caller.project.as_ref(),
            tenant: &caller.tenant,
            upstream,
            item,
        }
    }
}

/// An enabled upstream with its decrypted secrets, shared by all routes to it.
type OpenedUpstream = Arc<OnceLock<Arc<Upstream>>>;

/// The cached data for one caller's calls to one item.
#[derive(Debug)]
pub struct CompiledRoute {
    caller: (Option<ApiKeyId>, TenantId, PrincipalId, Option<ProjectId>),
    called: (TenantId, UpstreamId, Box<str>),
    /// The log index of the [`Routes`] that it belongs to.
    compiled_at: u64,
    pub(crate) found: ResolvedRequest,
    /// Whether a data declaration covers its item.
    pub(crate) is_declared: bool,
    pub upstream: OpenedUpstream,
    /// The caller's groups, once a call was allowed.
    pub(crate) groups: OnceLock<Vec<String>>,
    /// Those for its cost records, likewise.
    pub(crate) recorded_groups: OnceLock<Option<CallGroups>>,
    /// The accounts, once a call was allowed.
    pub(crate) accounts: OnceLock<Accounts>,
}

/// The accounts charged for calls of one owner that one role path allows.
#[derive(Debug)]
pub(crate) struct Accounts {
    pub(crate) path: Arc<RolePath>,
    pub(crate) owner: CostOwner,
    pub(crate) metering: Option<Arc<Metering>>,
    pub(crate) limits: Vec<TouchedLimit>,
    /// For each of `limits`, the one of several declared models that it counts. Empty with a single model.
    pub(crate) models: Vec<Option<String>>,
}

impl Accounts {
    /// Compares paths by value, because each decision allocates its own.
    pub(crate) fn are_for(&self, path: &RolePath, owner: &CostOwner) -> bool {
        *self.path == *path && self.owner == *owner
    }

    /// Whether no override or increase has changed an amount. They expire without a change of the records.
    pub(crate) fn have_amounts_of(&self, state: &State) -> bool {
        !state.has_expiring_amounts()
            || self.limits.iter().all(|one| {
                limit_of_account(state, &one.account).is_some_and(|now| now.amount == one.limit.amount)
            })
    }
}

impl CompiledRoute {
    /// Whether an inspection rule matches its item. Other calls skip the inspection step.
    pub fn is_inspected(&self) -> bool {
        self.found.is_inspected()
    }

    /// Returns the upstream that the call is sent to, even if that has changed in `state` since.
    pub(crate) fn upstream_or_in<'a>(&'a self, state: &'a State) -> Option<&'a Upstream> {
        let (tenant, id, _) = &self.called;
        self.upstream.get().map(Arc::as_ref).or_else(|| upstream_in(state, tenant, id))
    }

    pub(crate) fn key(&self) -> RouteKey<'_> {
        let ((key, caller_tenant, principal, project), (tenant, upstream, item)) =
            (&self.caller, &self.called);
        RouteKey {
            key: key.as_ref(),
            caller_tenant,
            principal,
            project: project.as_ref(),
            tenant,
            upstream,
            item,
        }
    }
}

/// The routes that were compiled from the same records.
#[derive(Debug)]
pub(crate) struct Routes {
    records: Arc<State>,
    hasher: RandomState,
    known: RwLock<Known>,
}

#[derive(Debug, Default)]
struct Known {
    /// By the hash of their key, so that no key is copied to look for one.
    routes: HashMap<u64, Arc<CompiledRoute>>,
    upstreams: HashMap<(TenantId, UpstreamId), OpenedUpstream>,
}

impl Routes {
    pub(crate) fn of(records: Arc<State>) -> Arc<Self> {
        Arc::new(Self { records, hasher: RandomState::default(), known: RwLock::default() })
    }

    /// Whether `state` still has the same records. INVARIANT: P1, P4
    pub(crate) fn fit(&self, state: &State) -> bool {
        let records = &self.records;
        records.policy_revision == state.policy_revision
            && records.feature_level() == state.feature_level()
            && records.tenants.ptr_eq(&state.tenants)
            && records.roles.ptr_eq(&state.roles)
            && records.grants.ptr_eq(&state.grants)
            && records.restrictions.ptr_eq(&state.restrictions)
            && records.budgets.ptr_eq(&state.budgets)
            && records.upstreams.ptr_eq(&state.upstreams)
            && records.plain.budget_overrides.ptr_eq(&state.plain.budget_overrides)
            && records.has_expiring_amounts() == state.has_expiring_amounts()
            && records.has_same_groups(state)
            && PriceBook::is_current(records, state)
    }

    pub(crate) fn have(&self, route: &CompiledRoute) -> bool {
        route.compiled_at == self.records.last_applied
    }
}

impl View {
    /// Returns the route for `key`, which is compiled if there is none.
    pub fn route(&self, key: RouteKey<'_>) -> Arc<CompiledRoute> {
        let Routes { records, hasher, known } = &*self.routes;
        let hash = hasher.hash_one(key);
        let found = known.read().routes.get(&hash).cloned();
        if let Some(route) = found.filter(|route| route.key() == key) {
            return route;
        }
        let RouteKey { key, caller_tenant, principal, project, tenant, upstream, item } = key;
        let found = self.policy.find(CallerId { tenant: caller_tenant, principal, key }, tenant, item);
        let is_declared = records.declares_data(tenant, item);
        let mut known = known.write();
        // Compiling takes microseconds, so a caller that fills the table costs others little. INVARIANT: P7
        let full = (known.routes.len() >= limits::ROUTES_MAX).then(|| std::mem::take(&mut *known));
        let route = Arc::new(CompiledRoute {
            caller: (key.cloned(), caller_tenant.clone(), principal.clone(), project.cloned()),
            called: (tenant.clone(), upstream.clone(), item.into()),
            compiled_at: records.last_applied,
            found,
            is_declared,
            upstream: known.upstreams.entry((tenant.clone(), upstream.clone())).or_default().clone(),
            groups: OnceLock::new(),
            recorded_groups: OnceLock::new(),
            accounts: OnceLock::new(),
        });
        known.routes.insert(hash, route.clone());
        drop((known, full));
        route
    }
}

#[cfg(test)]
mod tests {
    use only1mcp_domain::ids::GrantId;

    use super::*;

    #[test]
    fn accounts_are_reused_for_an_equal_path_and_owner_only() {
        let path = |grant| RolePath { grant: GrantId::new(grant).unwrap(), roles: Vec::new() };
        let owner = |team: &str| CostOwner { team: team.to_owned(), ..CostOwner::default() };
        let accounts = Accounts {
            path: Arc::new(path("a")),
            owner: owner("research"),
            metering: None,
            limits: Vec::new(),
            models: Vec::new(),
        };
        assert!(accounts.are_for(&path("a"), &owner("research")));
        assert!(!accounts.are_for(&path("b"), &owner("research")));
        assert!(!accounts.are_for(&path("a"), &owner("sales")));
    }
}
