//! The compiled policy: an index that is built from the state when the policy revision changes, and replaced as a
//! whole.

use std::collections::BTreeMap;
use std::sync::Arc;

use crate::decide::changes::CompiledRecords;
use crate::decide::index::Index;
use crate::decide::keys::Keys;
use crate::decide::{CompiledTenant, Reason};
use crate::ids::{ApiKeyId, Revision, RoleId, SYSTEM_TENANT, TenantId};
use crate::model::{ApiKey, BUILT_IN_ROLES};
use crate::standing::{self, CallerId, Providers, is_provider_enabled};
use crate::state::State;
use crate::time::TimestampMs;

/// The policy that [`CompiledPolicy::decide`] reads. An empty one refuses everything.
#[derive(Clone, Debug, Default)]
pub struct CompiledPolicy {
    revision: Revision,
    tenants: Index<TenantId, Arc<CompiledTenant>>,
    /// The tenant `system`, which is also among `tenants`.
    system: Option<Arc<CompiledTenant>>,
    /// Tenants by domain, in lower case. A domain that two tenants claim belongs to neither.
    domains: Index<String, Arc<TenantId>>,
    keys: Keys,
    /// The state's own map, shared, because providers need no compiling.
    providers: Providers,
    /// The revisions of the built-in roles, which are compiled into every tenant.
    built_in: [Option<u64>; BUILT_IN_ROLES.len()],
    records: CompiledRecords,
}

impl CompiledPolicy {
    /// Compiles the whole state.
    pub fn build(state: &State) -> Self {
        let compile = |tenant| Arc::new(CompiledTenant::compile(state, tenant));
        let tenants = state.tenants.iter().map(|(id, record)| (id.clone(), compile(&record.value)));
        Self::assemble(state, tenants, &Keys::default())
    }

    /// Returns a policy in which only the named tenants (`None`: all) are compiled again. `self` was built from an
    /// earlier state, and no other tenant has changed since.
    pub fn rebuild(&self, state: &State, tenants: Option<&[TenantId]>) -> Self {
        let Some(changed) = tenants.filter(|_| self.built_in == built_in_revisions(state)) else {
            return Self::build(state);
        };
        let changes = self.records.changes_to(state);
        let mut kept: BTreeMap<TenantId, Arc<CompiledTenant>> =
            self.tenants.iter().map(|(id, tenant)| (id.clone(), tenant.clone())).collect();
        for id in changed {
            match state.tenants.get(id) {
                Some(record) => {
                    let tenant = match kept.get(id) {
                        Some(old) => old.renew(state, &record.value, &changes),
                        None => CompiledTenant::compile(state, &record.value),
                    };
                    kept.insert(id.clone(), Arc::new(tenant));
                }
                None => {
                    kept.remove(id);
                }
            }
        }
        Self::assemble(state, kept, &self.keys)
    }

    fn assemble(
        state: &State,
        tenants: impl IntoIterator<Item = (TenantId, Arc<CompiledTenant>)>,
        earlier_keys: &Keys,
    ) -> Self {
        let tenants = Index::new(tenants);
        Self {
            revision: state.policy_revision,
            system: tenants.get(SYSTEM_TENANT).cloned(),
            domains: domains(tenants.iter().map(|(_, tenant)| tenant)),
            tenants,
            keys: earlier_keys.following(state),
            providers: state.plain.providers.clone(),
            built_in: built_in_revisions(state),
            records: CompiledRecords::of(state),
        }
    }

    pub fn revision(&self) -> Revision {
        self.revision
    }

    /// Returns the tenant whose custom domain is `host`, in upper or lower case.
    pub fn tenant_by_domain(&self, host: &str) -> Option<Arc<TenantId>> {
        self.domains.get(&host.to_ascii_lowercase()).cloned()
    }

    /// Returns one tenant's part. It is the same pointer as long as nothing of the tenant has changed.
    pub fn tenant(&self, id: &TenantId) -> Option<&Arc<CompiledTenant>> {
        self.tenants.get(id.as_str())
    }

    /// Errors: the first reason why the caller is no longer valid at `now`.
    pub fn check_caller(&self, caller: CallerId<'_>, now: TimestampMs) -> Result<(), Reason> {
        let tenant = self.tenant(caller.tenant);
        standing::check_tenant(tenant.map(|tenant| tenant.active))?;
        let principal = tenant.and_then(|tenant| tenant.principals.get(caller.principal.as_str()));
        standing::check_principal(principal.map(|principal| principal.enabled))?;
        caller.check_key(now, |id| self.key(id))?;
        standing::check_lease(principal.is_some_and(|principal| principal.is_suspended))
    }

    /// Whether a tenant is active; `None` if there is none.
    pub fn is_active(&self, tenant: &TenantId) -> Option<bool> {
        self.tenant(tenant).map(|tenant| tenant.active)
    }

    /// Whether a decision on callers or items of the tenant can depend on a tool's annotations.
    pub fn asks_for_hints(&self, tenant: &TenantId) -> bool {
        self.tenant(tenant).is_some_and(|tenant| tenant.asks_for_hints)
    }

    pub(super) fn system(&self) -> Option<&Arc<CompiledTenant>> {
        self.system.as_ref()
    }

    pub(super) fn key(&self, id: &ApiKeyId) -> Option<&ApiKey> {
        self.keys.get(id).filter(|key| is_provider_enabled(&self.providers, key))
    }
}

fn domains<'t>(tenants: impl Iterator<Item = &'t Arc<CompiledTenant>>) -> Index<String, Arc<TenantId>> {
    let mut claims: BTreeMap<&str, Option<&Arc<TenantId>>> = BTreeMap::new();
    for tenant in tenants {
        if let Some(domain) = &tenant.domain {
            claims.entry(domain).and_modify(|claim| *claim = None).or_insert(Some(&tenant.id));
        }
    }
    Index::new(claims.into_iter().filter_map(|(domain, id)| Some((domain.to_owned(), id?.clone()))))
}

fn built_in_revisions(state: &State) -> [Option<u64>; BUILT_IN_ROLES.len()] {
    BUILT_IN_ROLES.map(|id| {
        let id = RoleId::new(id).ok()?;
        state.roles.get(&(TenantId::system(), id)).map(|role| role.revision)
    })
}
