//! Finds the principals, grants and roles that differ between two states. As the states share structure, the cost
//! depends on the changes and not on the size of the state.

use std::collections::{BTreeMap, BTreeSet};

use imbl::OrdMap;
use imbl::ordmap::DiffItem;

use crate::ids::{GrantId, PrincipalId, RecordId, RoleId, RuleId, TenantId, UpstreamId};
use crate::model::{
    DenyRule, Grant, InspectionExemption, InspectionRule, Lease, LoginPolicy, Mask, Principal, Project, Role,
    Tenant, ToolLabel, ToolRestriction, Upstream,
};
use crate::state::{State, Versioned};

/// The records that compiled tenants depend on, as they were when they were compiled.
#[derive(Clone, Debug, Default)]
pub(super) struct CompiledRecords {
    principals: OrdMap<(TenantId, PrincipalId), Versioned<Principal>>,
    grants: OrdMap<(TenantId, GrantId), Versioned<Grant>>,
    leases: OrdMap<(TenantId, RecordId), Versioned<Lease>>,
    roles: OrdMap<(TenantId, RoleId), Versioned<Role>>,
    /// They add conditions to roles.
    policies: OrdMap<(TenantId, RecordId), Versioned<LoginPolicy>>,
    tenants: OrdMap<TenantId, Versioned<Tenant>>,
    upstreams: OrdMap<(TenantId, UpstreamId), Versioned<Upstream>>,
    projects: OrdMap<(TenantId, RecordId), Versioned<Project>>,
    denies: OrdMap<(TenantId, RuleId), Versioned<DenyRule>>,
    restrictions: OrdMap<(TenantId, RuleId), Versioned<ToolRestriction>>,
    labels: OrdMap<(TenantId, RecordId), Versioned<ToolLabel>>,
    masks: OrdMap<(TenantId, RecordId), Versioned<Mask>>,
    inspection_rules: OrdMap<(TenantId, RecordId), Versioned<InspectionRule>>,
    exemptions: OrdMap<(TenantId, RecordId), Versioned<InspectionExemption>>,
}

/// The tenants and principals whose records differ.
#[derive(Debug, Default)]
pub(super) struct PolicyDiff {
    /// The tenants whose login policy differs, which may concern each of their roles.
    policies: BTreeSet<TenantId>,
    roles: BTreeSet<(TenantId, RoleId)>,
    /// Each principal with its grants that differ, including those that it no longer has.
    principals: BTreeMap<(TenantId, PrincipalId), BTreeSet<GrantId>>,
    /// Whether these parts are unchanged in every tenant.
    pub(super) same_rules: bool,
    pub(super) same_inspections: bool,
    pub(super) same_upstreams: bool,
    pub(super) same_projects: bool,
}

impl CompiledRecords {
    pub(super) fn of(state: &State) -> Self {
        Self {
            principals: state.principals.clone(),
            grants: state.grants.clone(),
            leases: state.plain.leases.clone(),
            roles: state.roles.clone(),
            policies: state.plain.login_policies.clone(),
            tenants: state.tenants.clone(),
            upstreams: state.upstreams.clone(),
            projects: state.plain.projects.clone(),
            denies: state.denies.clone(),
            restrictions: state.restrictions.clone(),
            labels: state.plain.tool_labels.clone(),
            masks: state.plain.masks.clone(),
            inspection_rules: state.plain.inspection_rules.clone(),
            exemptions: state.plain.inspection_exemptions.clone(),
        }
    }

    pub(super) fn changes_to(&self, state: &State) -> PolicyDiff {
        let mut changes = PolicyDiff {
            same_rules: self.denies.ptr_eq(&state.denies)
                && self.labels.ptr_eq(&state.plain.tool_labels)
                && self.restrictions.ptr_eq(&state.restrictions)
                && self.masks.ptr_eq(&state.plain.masks),
            same_inspections: self.inspection_rules.ptr_eq(&state.plain.inspection_rules)
                && self.exemptions.ptr_eq(&state.plain.inspection_exemptions),
            same_upstreams: self.upstreams.ptr_eq(&state.upstreams) && self.tenants.ptr_eq(&state.tenants),
            same_projects: self.projects.ptr_eq(&state.plain.projects),
            ..PolicyDiff::default()
        };
        for item in self.roles.diff(&state.roles) {
            changes.roles.insert(sides(item).0.clone());
        }
        for item in self.policies.diff(&state.plain.login_policies) {
            let ((tenant, _), _, _) = sides(item);
            changes.policies.insert(tenant.clone());
        }
        for item in self.principals.diff(&state.principals) {
            let (key, _, _) = sides(item);
            changes.principals.entry(key.clone()).or_default();
        }
        for (_, old, new) in self.leases.diff(&state.plain.leases).map(sides) {
            for lease in old.into_iter().chain(new).map(|one| &one.value).filter(|one| one.has_lapsed()) {
                changes.principals.entry((lease.tenant.clone(), lease.principal.clone())).or_default();
            }
        }
        for item in self.grants.diff(&state.grants) {
            let ((tenant, id), old, new) = sides(item);
            for holder in [old, new].into_iter().flatten().map(|grant| &grant.value.principal) {
                let holder = (tenant.clone(), holder.clone());
                changes.principals.entry(holder).or_default().insert(id.clone());
            }
        }
        changes
    }
}

/// Returns the key, and the value before and after.
pub(super) fn sides<'d, K, V>(item: DiffItem<'d, 'd, K, V>) -> (&'d K, Option<&'d V>, Option<&'d V>) {
    match item {
        DiffItem::Add(key, new) => (key, None, Some(new)),
        DiffItem::Remove(key, old) => (key, Some(old), None),
        DiffItem::Update { old: (key, old), new: (_, new) } => (key, Some(old), Some(new)),
    }
}

impl PolicyDiff {
    pub(super) fn has_policy_of(&self, tenant: &TenantId) -> bool {
        self.policies.contains(tenant)
    }

    /// Sorted.
    pub(super) fn roles_of(&self, tenant: &TenantId) -> Vec<&RoleId> {
        self.roles.iter().filter(|(owner, _)| owner == tenant).map(|(_, role)| role).collect()
    }

    pub(super) fn principals_of<'m>(
        &'m self,
        tenant: &'m TenantId,
    ) -> impl Iterator<Item = (&'m PrincipalId, &'m BTreeSet<GrantId>)> {
        let all = self.principals.iter();
        all.filter(move |((owner, _), _)| owner == tenant).map(|((_, id), grants)| (id, grants))
    }
}
