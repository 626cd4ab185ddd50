//! One compiled tenant: the permissions of its principals, its conditions for callers, and its rules for tools.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use crate::decide::RolePath;
use crate::decide::changes::PolicyDiff;
use crate::decide::guard::{Facts, Failures, Guard, normalised, sorted};
use crate::decide::index::{Hashed, Index};
use crate::decide::inspections::{self, InspectionRules};
use crate::decide::items::Upstreams;
use crate::decide::roles::{InheritancePath, RoleCache, RoleClosure, RoleCompiler};
use crate::decide::scan::of_tenant;
use crate::decide::tool_rules::ToolRules;
use crate::decide::uri::Resource;
use crate::ids::{GrantId, PrincipalId, ProjectId, RecordId, RoleId, TenantId};
use crate::model::{
    Environment, Grant, Lease, PrincipalKind, SealMode, StandingApproval, Tenant, TenantStatus,
};
use crate::state::State;
use crate::time::TimestampMs;

/// One tenant's part of the policy. It is shared between revisions that did not change the tenant.
#[derive(Clone, Debug)]
pub struct CompiledTenant {
    pub(super) id: Arc<TenantId>,
    pub(super) active: bool,
    /// In lower case.
    pub(super) domain: Option<String>,
    pub(super) demands: TenantConditions,
    pub(super) principals: Arc<Principals>,
    orphans: OrphanGrants,
    role_cache: RoleCache,
    pub(super) rules: Arc<ToolRules>,
    pub(super) inspections: Arc<InspectionRules>,
    /// Those that have a record.
    pub(super) projects: Arc<Index<RecordId, Environment>>,
    /// Whether some condition concerns annotations.
    pub(super) asks_for_hints: bool,
    pub(super) upstreams: Arc<Upstreams>,
    seal_mode: SealMode,
    tool_seal_modes: Index<String, SealMode>,
}

/// The conditions that a tenant sets for every caller, whatever the role.
#[derive(Clone, Debug, Default)]
pub(super) struct TenantConditions {
    /// Empty: anywhere.
    networks: Box<[ipnet::IpNet]>,
    pub(super) guard: Guard,
}

impl TenantConditions {
    fn new(tenant: &Tenant) -> Self {
        Self {
            networks: normalised(&tenant.network_config.ip_allowlist),
            guard: Guard::new(&tenant.constraints),
        }
    }

    /// Returns all conditions that fail, without the second factor, which a grant may waive.
    pub(super) fn failures(&self, facts: &Facts<'_>) -> Failures {
        let outside = !self.networks.is_empty() && !facts.is_within(&self.networks);
        self.guard.failures(facts).without(Failures::MFA).with(Failures::when(outside, Failures::IP))
    }

    pub(super) fn requires_mfa(&self) -> bool {
        self.guard.requires_mfa()
    }
}

#[derive(Clone, Debug)]
pub(super) struct CompiledPrincipal {
    pub(super) enabled: bool,
    pub(super) is_suspended: bool,
    pub(super) lapsed_leases: Box<[Lease]>,
    /// Sorted.
    pub(super) projects: Box<[ProjectId]>,
    /// By grant id.
    pub(super) grants: Box<[CompiledGrant]>,
    /// Those of the grants again, side by side, so that a decision reads only the grants that concern it.
    pub(super) reaches: Box<[Arc<RoleClosure>]>,
}

#[derive(Clone, Debug)]
pub(super) struct CompiledGrant {
    pub(super) id: GrantId,
    pub(super) role: RoleId,
    /// Only for service accounts, whatever the record says.
    pub(super) waives_mfa: bool,
    pub(super) has_lapsed: bool,
    pub(super) reach: Arc<RoleClosure>,
    /// `None` for most grants, which keeps them small.
    pub(super) guard: Option<Box<Guard>>,
    /// Sorted; empty: every project.
    projects: Box<[ProjectId]>,
    starts_at: Option<TimestampMs>,
    expires_at: Option<TimestampMs>,
    pub(super) approves: Option<Box<StandingApproval>>,
}

impl CompiledGrant {
    fn new(
        id: &GrantId,
        grant: &Grant,
        kind: PrincipalKind,
        lapsed: &[Lease],
        reach: Arc<RoleClosure>,
    ) -> Self {
        Self {
            has_lapsed: lapsed.iter().any(|lease| lease.covers(grant)),
            id: id.clone(),
            role: grant.role.clone(),
            waives_mfa: grant.waive_mfa && kind == PrincipalKind::Service,
            reach,
            guard: Some(Guard::new(&grant.conditions)).filter(|guard| !guard.is_open()).map(Box::new),
            projects: sorted(&grant.projects),
            starts_at: grant.starts_at,
            expires_at: grant.expires_at,
            approves: grant.approves.clone().map(Box::new),
        }
    }

    /// Names this grant and one of its paths as evidence.
    pub(super) fn proof(&self, path: &InheritancePath) -> Arc<RolePath> {
        Arc::new(RolePath { grant: self.id.clone(), roles: path.roles.to_vec() })
    }

    pub(super) fn is_in_force(&self, facts: &Facts<'_>) -> bool {
        facts.now.is_between(self.starts_at, self.expires_at)
    }

    /// Returns the grant's own conditions that fail.
    pub(super) fn failures(&self, facts: &Facts<'_>) -> Failures {
        let project = !self.projects.is_empty() && !facts.is_for(&self.projects);
        self.guard
            .as_ref()
            .map_or(Failures::NONE, |guard| guard.failures(facts))
            .with(Failures::when(project, Failures::PROJECT))
            .with(Failures::when(!facts.now.is_between(self.starts_at, None), Failures::NOT_STARTED))
            .with(Failures::when(self.has_lapsed && !facts.outlasts_lapse, Failures::LAPSED))
            .with(Failures::when(facts.expired(self.expires_at), Failures::EXPIRED))
    }

    /// Removes a missing second factor if this grant waives it. Also returns whether that was needed.
    pub(super) fn waive(&self, failures: Failures) -> (Failures, bool) {
        let needed = self.waives_mfa && failures.has(Failures::MFA);
        (if needed { failures.without(Failures::MFA) } else { failures }, needed)
    }
}

impl CompiledTenant {
    pub(super) fn compile(state: &State, tenant: &Tenant) -> Self {
        let mut compiler = RoleCompiler::new(state, &tenant.id, RoleCache::default());
        let (principals, orphans) = compile_principals(state, tenant, &mut compiler);
        Self::assemble(state, tenant, (Arc::new(principals), orphans), compiler.finish(), None)
    }

    /// Like [`CompiledTenant::compile`], but reuses everything that `changes` does not name.
    pub(super) fn renew(&self, state: &State, tenant: &Tenant, changes: &PolicyDiff) -> Self {
        if changes.has_policy_of(&tenant.id) {
            return Self::compile(state, tenant);
        }
        let (roles, no_grants) = (changes.roles_of(&tenant.id), BTreeSet::new());
        let mut compiler = RoleCompiler::new(state, &tenant.id, self.role_cache.without(&roles));
        let holders = self.principals.iter().take_while(|_| !roles.is_empty());
        let holders =
            holders.filter(|(_, known)| known.reaches.iter().any(|reach| reach.includes_any(&roles)));
        let mut touched: BTreeMap<&PrincipalId, &BTreeSet<GrantId>> =
            holders.map(|(id, _)| (id, &no_grants)).collect();
        touched.extend(changes.principals_of(&tenant.id));
        let mut orphans = self.orphans.clone();
        let renewed: Vec<_> = touched
            .into_iter()
            .map(|(id, grants)| {
                let known = self.principals.get(id.as_str()).map(|known| known.grants.iter());
                let known = known.into_iter().flatten().map(|grant| &grant.id);
                orphans.remove(id);
                let orphaned = self.orphans.get(id).into_iter().flatten();
                let ids: BTreeSet<&GrantId> = known.chain(grants).chain(orphaned).collect();
                let records: Vec<_> =
                    ids.into_iter().filter_map(|grant| grant_of(state, tenant, id, grant)).collect();
                let compiled = compile_principal(state, tenant, id, records.iter().copied(), &mut compiler);
                if compiled.is_none() && !records.is_empty() {
                    orphans.insert(id.clone(), records.into_iter().map(|(grant, _)| grant.clone()).collect());
                }
                (id, compiled)
            })
            .collect();
        let principals = match renewed.is_empty() {
            true => self.principals.clone(),
            false => Arc::new(self.principals.with(renewed)),
        };
        Self::assemble(state, tenant, (principals, orphans), compiler.finish(), Some((self, changes)))
    }

    /// Builds the rest of the tenant around its principals and roles. Unchanged parts are shared with `earlier`, so
    /// that a login does not compile thousands of rules and upstreams again.
    fn assemble(
        state: &State,
        tenant: &Tenant,
        (principals, orphans): (Arc<Principals>, OrphanGrants),
        role_cache: RoleCache,
        earlier: Option<(&Self, &PolicyDiff)>,
    ) -> Self {
        let unchanged = |is_same: fn(&PolicyDiff) -> bool| {
            earlier.filter(|(_, changes)| is_same(changes)).map(|(old, _)| old)
        };
        let projects = of_tenant(&state.plain.projects, &tenant.id)
            .map(|(id, project)| (id.clone(), project.environment));
        let upstreams = of_tenant(&state.upstreams, &tenant.id).map(|(_, upstream)| upstream);
        Self {
            id: Arc::new(tenant.id.clone()),
            active: tenant.status == TenantStatus::Active,
            domain: tenant.custom_domain.as_ref().map(|domain| domain.to_ascii_lowercase()),
            demands: TenantConditions::new(tenant),
            principals,
            orphans,
            role_cache,
            rules: unchanged(|changes| changes.same_rules)
                .map_or_else(|| Arc::new(ToolRules::of(state, &tenant.id)), |old| old.rules.clone()),
            // Prepared rules contain the secrets of upstreams, in order to detect them.
            inspections: unchanged(|changes| changes.same_inspections && changes.same_upstreams).map_or_else(
                || Arc::new(inspections::compile(state, &tenant.id)),
                |old| old.inspections.clone(),
            ),
            projects: unchanged(|changes| changes.same_projects)
                .map_or_else(|| Arc::new(Index::new(projects)), |old| old.projects.clone()),
            asks_for_hints: state.lookup.hinted_in.contains_key(&tenant.id),
            upstreams: unchanged(|changes| changes.same_upstreams)
                .map_or_else(|| Arc::new(Upstreams::new(tenant, upstreams)), |old| old.upstreams.clone()),
            seal_mode: tenant.seal_mode,
            tool_seal_modes: Index::new(
                tenant.tool_seal_modes.iter().map(|(tool, mode)| (tool.clone(), *mode)),
            ),
        }
    }

    pub(super) fn seal_mode(&self, item: Option<Hashed<'_>>) -> SealMode {
        let by_uri = |item| {
            let uri = Resource::of(item)?;
            let mut modes = self.tool_seal_modes.iter().filter(|(name, _)| !name.contains('*'));
            modes.find(|(name, _)| uri.is_restricted_by(name))
        };
        let tool = item.and_then(|item| self.tool_seal_modes.find(item).or_else(|| by_uri(item.text)));
        tool.map_or(self.seal_mode, |(_, mode)| *mode)
    }
}

type Principals = Index<PrincipalId, Arc<CompiledPrincipal>>;

/// The grants whose principal does not exist. They take effect if it is created. `apply` leaves none.
type OrphanGrants = BTreeMap<PrincipalId, Vec<GrantId>>;

fn compile_principals(
    state: &State,
    tenant: &Tenant,
    compiler: &mut RoleCompiler<'_>,
) -> (Principals, OrphanGrants) {
    let mut held: BTreeMap<&PrincipalId, Vec<(&GrantId, &Grant)>> = BTreeMap::new();
    for (id, grant) in of_tenant(&state.grants, &tenant.id) {
        held.entry(&grant.principal).or_default().push((id, grant));
    }
    let records = of_tenant(&state.principals, &tenant.id);
    let principals = Index::new(records.filter_map(|(id, _)| {
        let grants = held.remove(id).unwrap_or_default();
        Some((id.clone(), compile_principal(state, tenant, id, grants, compiler)?))
    }));
    let orphans = held
        .into_iter()
        .map(|(holder, grants)| (holder.clone(), grants.into_iter().map(|(id, _)| id.clone()).collect()));
    (principals, orphans.collect())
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
    let lapsed_leases: Box<[Lease]> =
        state.leases_of(&tenant.id, id).filter(|lease| lease.has_lapsed()).cloned().collect();
    let compile = |(id, grant): (&GrantId, &Grant)| {
        CompiledGrant::new(id, grant, record.kind, &lapsed_leases, compiler.reach(&grant.role))
    };
    let grants: Box<[CompiledGrant]> = grants.into_iter().map(compile).collect();
    Some(Arc::new(CompiledPrincipal {
        enabled: record.enabled,
        is_suspended: state.is_suspended(&tenant.id, id),
        lapsed_leases,
        projects: sorted(&record.projects),
        reaches: grants.iter().map(|grant| grant.reach.clone()).collect(),
        grants,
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
