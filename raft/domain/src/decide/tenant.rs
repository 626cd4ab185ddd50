//! One compiled tenant: the permissions of its principals, its conditions for callers, and its rules for tools.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use crate::decide::RolePath;
use crate::decide::changes::Changes;
use crate::decide::guard::{Facts, Failures, Guard, names_one, normalised, sorted, within};
use crate::decide::index::{Hashed, Index};
use crate::decide::items::Upstreams;
use crate::decide::roles::{Reach, RoleBook, RoleCompiler};
use crate::decide::rules::Rules;
use crate::decide::scan::of_tenant;
use crate::ids::{GrantId, PrincipalId, ProjectId, RoleId, TenantId};
use crate::model::{DenySubject, Grant, PrincipalKind, SealMode, Tenant, TenantStatus};
use crate::state::State;
use crate::time::TimestampMs;

/// One tenant's part of the policy. It is shared between revisions that did not change the tenant.
#[derive(Clone, Debug)]
pub struct CompiledTenant {
    pub(super) id: Arc<TenantId>,
    pub(super) active: bool,
    /// In lower case.
    pub(super) domain: Option<String>,
    pub(super) demands: Demands,
    pub(super) principals: Arc<Principals>,
    book: RoleBook,
    pub(super) denies: Rules<DenySubject>,
    /// Allowed roles, sorted.
    pub(super) restrictions: Rules<Box<[RoleId]>>,
    /// The restrictions that ask for an approval of each call.
    pub(super) approvals: Rules<()>,
    pub(super) upstreams: Upstreams,
    seal_mode: SealMode,
    tool_seal_modes: Index<String, SealMode>,
}

/// The conditions that a tenant sets for every caller, whatever the role.
#[derive(Clone, Debug, Default)]
pub(super) struct Demands {
    /// Empty: anywhere.
    networks: Box<[ipnet::IpNet]>,
    guard: Guard,
}

impl Demands {
    fn new(tenant: &Tenant) -> Self {
        Self {
            networks: normalised(&tenant.network_config.ip_allowlist),
            guard: Guard::new(&tenant.constraints),
        }
    }

    /// Returns all conditions that fail, without the second factor, which a grant may waive.
    pub(super) fn failures(&self, facts: &Facts<'_>) -> Failures {
        let outside = !self.networks.is_empty() && !within(&self.networks, facts.ip);
        self.guard.failures(facts).without(Failures::MFA).with(Failures::when(outside, Failures::IP))
    }

    pub(super) fn requires_mfa(&self) -> bool {
        self.guard.requires_mfa()
    }
}

#[derive(Clone, Debug)]
pub(super) struct CompiledPrincipal {
    pub(super) enabled: bool,
    /// Sorted.
    pub(super) projects: Box<[ProjectId]>,
    /// By grant id.
    pub(super) grants: Box<[CompiledGrant]>,
}

#[derive(Clone, Debug)]
pub(super) struct CompiledGrant {
    id: GrantId,
    pub(super) role: RoleId,
    /// Only for service accounts, whatever the record says.
    pub(super) waives_mfa: bool,
    pub(super) reach: Arc<Reach>,
    /// The evidence for each path of `reach.paths`, at the same position.
    pub(super) proofs: Box<[Arc<RolePath>]>,
    guard: Guard,
    /// Sorted; empty: every project.
    projects: Box<[ProjectId]>,
    expires_at: Option<TimestampMs>,
}

impl CompiledGrant {
    fn new(id: &GrantId, grant: &Grant, kind: PrincipalKind, reach: Arc<Reach>) -> Self {
        let proof = |roles: &[RoleId]| Arc::new(RolePath { grant: id.clone(), roles: roles.to_vec() });
        Self {
            id: id.clone(),
            role: grant.role.clone(),
            waives_mfa: grant.waive_mfa && kind == PrincipalKind::Service,
            proofs: reach.paths.iter().map(|path| proof(&path.roles)).collect(),
            reach,
            guard: Guard::new(&grant.conditions),
            projects: sorted(&grant.projects),
            expires_at: grant.expires_at,
        }
    }

    pub(super) fn expired(&self, facts: &Facts<'_>) -> bool {
        facts.expired(self.expires_at)
    }

    /// Returns the grant's own conditions that fail.
    pub(super) fn failures(&self, facts: &Facts<'_>) -> Failures {
        let project = !self.projects.is_empty() && !names_one(&self.projects, facts.project);
        self.guard
            .failures(facts)
            .with(Failures::when(project, Failures::PROJECT))
            .with(Failures::when(self.expired(facts), Failures::EXPIRED))
    }

    /// Removes a missing second factor if this grant waives it. Also returns whether that was needed.
    pub(super) fn waive(&self, failures: Failures) -> (Failures, bool) {
        let needed = self.waives_mfa && failures.has(Failures::MFA);
        (if needed { failures.without(Failures::MFA) } else { failures }, needed)
    }
}

impl CompiledTenant {
    pub(super) fn compile(state: &State, tenant: &Tenant) -> Self {
        let mut compiler = RoleCompiler::new(state, &tenant.id, RoleBook::default());
        let principals = compile_principals(state, tenant, &mut compiler);
        Self::assemble(state, tenant, Arc::new(principals), compiler.finish())
    }

    /// Like [`CompiledTenant::compile`], but reuses everything that `changes` does not name.
    pub(super) fn renew(&self, state: &State, tenant: &Tenant, changes: &Changes) -> Self {
        if changes.has_roles_of(&tenant.id) {
            return Self::compile(state, tenant);
        }
        let mut compiler = RoleCompiler::new(state, &tenant.id, self.book.clone());
        let touched: BTreeMap<&PrincipalId, &BTreeSet<GrantId>> = changes.principals_of(&tenant.id).collect();
        // A principal that is new here may have older grants. Only a scan of all grants finds them.
        let new = |id: &PrincipalId| touched.contains_key(id) && !self.principals.contains(id.as_str());
        let mut older_grants: BTreeMap<&PrincipalId, Vec<&GrantId>> = BTreeMap::new();
        if touched.keys().any(|id| new(id)) {
            let all = of_tenant(&state.grants, &tenant.id).filter(|(_, grant)| new(&grant.principal));
            all.for_each(|(id, grant)| older_grants.entry(&grant.principal).or_default().push(id));
        }
        let renewed: Vec<_> = touched
            .into_iter()
            .map(|(id, grants)| {
                let known = self.principals.get(id.as_str()).map(|known| known.grants.iter());
                let known = known.into_iter().flatten().map(|grant| &grant.id);
                let older_grants = older_grants.remove(id).unwrap_or_default();
                let ids: BTreeSet<&GrantId> = known.chain(grants).chain(older_grants).collect();
                let records = ids.into_iter().filter_map(|grant| grant_of(state, tenant, id, grant));
                (id, compile_principal(state, tenant, id, records, &mut compiler))
            })
            .collect();
        let principals = match renewed.is_empty() {
            true => self.principals.clone(),
            false => Arc::new(self.principals.with(renewed)),
        };
        Self::assemble(state, tenant, principals, compiler.finish())
    }

    /// Builds the rest of the tenant around its principals and roles. It is little, so it is compiled anew each time.
    fn assemble(state: &State, tenant: &Tenant, principals: Arc<Principals>, book: RoleBook) -> Self {
        let denies = of_tenant(&state.denies, &tenant.id);
        let restrictions = of_tenant(&state.restrictions, &tenant.id);
        let approvals = of_tenant(&state.restrictions, &tenant.id).filter(|(_, rule)| rule.require_approval);
        Self {
            id: Arc::new(tenant.id.clone()),
            active: tenant.status == TenantStatus::Active,
            domain: tenant.custom_domain.as_ref().map(|domain| domain.to_ascii_lowercase()),
            demands: Demands::new(tenant),
            principals,
            book,
            denies: Rules::new(
                denies.map(|(id, rule)| (id.clone(), rule.tools.clone(), rule.subject.clone())),
            ),
            approvals: Rules::new(approvals.map(|(id, rule)| (id.clone(), rule.tools.clone(), ()))),
            restrictions: Rules::new(
                restrictions.map(|(id, rule)| (id.clone(), rule.tools.clone(), sorted(&rule.allowed_roles))),
            ),
            upstreams: Upstreams::new(tenant, of_tenant(&state.upstreams, &tenant.id).map(|(_, up)| up)),
            seal_mode: tenant.seal_mode,
            tool_seal_modes: Index::new(
                tenant.tool_seal_modes.iter().map(|(tool, mode)| (tool.clone(), *mode)),
            ),
        }
    }

    pub(super) fn seal_mode(&self, item: Option<Hashed<'_>>) -> SealMode {
        let tool = item.and_then(|item| self.tool_seal_modes.find(item));
        tool.map_or(self.seal_mode, |(_, mode)| *mode)
    }
}

type Principals = Index<PrincipalId, Arc<CompiledPrincipal>>;

fn compile_principals(state: &State, tenant: &Tenant, compiler: &mut RoleCompiler<'_>) -> Principals {
    let mut held: BTreeMap<&PrincipalId, Vec<(&GrantId, &Grant)>> = BTreeMap::new();
    for (id, grant) in of_tenant(&state.grants, &tenant.id) {
        held.entry(&grant.principal).or_default().push((id, grant));
    }
    let records = of_tenant(&state.principals, &tenant.id);
    Index::new(records.filter_map(|(id, _)| {
        let grants = held.remove(id).unwrap_or_default();
        Some((id.clone(), compile_principal(state, tenant, id, grants, compiler)?))
    }))
}

/// Compiles a principal. `grants` are all its grants, in the order of their ids.
fn compile_principal<'s>(
    state: &State,
    tenant: &Tenant,
    id: &PrincipalId,
    grants: impl IntoIterator<Item = (&'s GrantId, &'s Grant)>,
    compiler: &mut RoleCompiler<'_>,
) -> Option<Arc<CompiledPrincipal>> {
    let record = &state.principals.get(&(tenant.id.clone(), id.clone()))?.value;
    let compile = |(id, grant): (&GrantId, &Grant)| {
        CompiledGrant::new(id, grant, record.kind, compiler.reach(&grant.role))
    };
    Some(Arc::new(CompiledPrincipal {
        enabled: record.enabled,
        projects: sorted(&record.projects),
        grants: grants.into_iter().map(compile).collect(),
    }))
}

/// Returns the grant if it exists and belongs to the principal.
fn grant_of<'s>(
    state: &'s State,
    tenant: &Tenant,
    principal: &PrincipalId,
    id: &'s GrantId,
) -> Option<(&'s GrantId, &'s Grant)> {
    let grant = &state.grants.get(&(tenant.id.clone(), id.clone()))?.value;
    (grant.principal == *principal).then_some((id, grant))
}
