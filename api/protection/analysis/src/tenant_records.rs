//! Finds the roles behind a role, their holders, and the conditions of a record.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::LazyLock;

use only1mcp_domain::decide::ItemClass;
use only1mcp_domain::ids::{PrincipalId, RoleId, TenantId};
use only1mcp_domain::lookup::{of_tenant, role};
use only1mcp_domain::model::{AnyRecord, BUILT_IN_ROLES, CallConditions, Role};
use only1mcp_domain::state::State;

/// For lookups whose results borrow the id of their tenant.
pub(crate) static SYSTEM: LazyLock<TenantId> = LazyLock::new(TenantId::system);

/// Returns the roles `first`, and all that they inherit from.
pub(crate) fn with_inherited<'s>(
    state: &'s State,
    tenant: &TenantId,
    first: impl IntoIterator<Item = &'s RoleId>,
) -> BTreeMap<&'s RoleId, &'s Role> {
    let (mut found, mut open) = (BTreeMap::new(), first.into_iter().collect::<Vec<_>>());
    while let Some(id) = open.pop() {
        if let Some(role) = role(state, tenant, id)
            && found.insert(id, role).is_none()
        {
            open.extend(&role.inherits_from);
        }
    }
    found
}

/// Whether the role itself has a permission that is about calling the item.
pub(crate) fn names_item(state: &State, tenant: &TenantId, role: &Role, item: &str) -> bool {
    let class = ItemClass::of(state, tenant, item);
    role.permissions.iter().any(|permission| class.is_allowed_by(permission, |pattern| pattern.allows(item)))
}

/// Returns the roles `first`, and all that inherit from them.
fn with_heirs<'s>(state: &'s State, tenant: &'s TenantId, first: &'s [RoleId]) -> BTreeSet<&'s RoleId> {
    let (mut found, mut open) = (BTreeSet::new(), Vec::from_iter(first));
    while let Some(id) = open.pop() {
        if found.insert(id) {
            let built_in =
                state.lookup.heirs(&SYSTEM, id).filter(|heir| BUILT_IN_ROLES.contains(&heir.as_str()));
            open.extend(state.lookup.heirs(tenant, id).chain(built_in));
        }
    }
    found
}

/// Returns the principal of each grant that leads to one of the roles.
pub(crate) fn holders<'s>(
    state: &'s State,
    tenant: &'s TenantId,
    roles: &'s [RoleId],
) -> impl Iterator<Item = &'s PrincipalId> {
    let grants = with_heirs(state, tenant, roles)
        .into_iter()
        .flat_map(move |role| state.lookup.grants_to(tenant, role));
    grants.filter_map(move |id| Some(&state.grants.get(&(tenant.clone(), id.clone()))?.value.principal))
}

/// Whether a login gives one of the roles to the members of some group.
pub(crate) fn is_mapped(state: &State, tenant: &TenantId, roles: &[RoleId]) -> bool {
    let ids: BTreeSet<&str> = with_heirs(state, tenant, roles).into_iter().map(RoleId::as_str).collect();
    let providers = of_tenant(&state.plain.providers, tenant).filter(|provider| provider.enabled);
    providers.flat_map(|provider| state.role_mappings(provider)).any(|(_, role)| ids.contains(role))
}

/// Whether people can get one of the roles by logging in or by requesting it.
pub(crate) fn can_be_obtained(state: &State, tenant: &TenantId, roles: &[RoleId]) -> bool {
    let ids = with_heirs(state, tenant, roles);
    let mut offered = of_tenant(&state.plain.access_offers, tenant).flat_map(|offer| &offer.roles);
    offered.any(|role| ids.contains(role)) || is_mapped(state, tenant, roles)
}

/// Returns the conditions that a record sets on calls.
pub fn conditions_of(record: &AnyRecord) -> Option<&CallConditions> {
    match record {
        AnyRecord::Tenant(tenant) => tenant.constraints.calls.as_deref(),
        AnyRecord::Role(role) => role.constraints.calls.as_deref(),
        AnyRecord::Grant(grant) => grant.conditions.calls.as_deref(),
        AnyRecord::Deny(rule) => rule.when.as_deref(),
        AnyRecord::Restriction(rule) => rule.when.as_deref(),
        _ => None,
    }
}
