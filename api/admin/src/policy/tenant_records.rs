//! Finds the records of one tenant in a state, and the roles behind a role.

use std::collections::BTreeMap;

use imbl::OrdMap;
use only1mcp_domain::decide::ItemClass;
use only1mcp_domain::ids::{RoleId, TenantId};
use only1mcp_domain::model::{BUILT_IN_ROLES, Role};
use only1mcp_domain::state::{State, Versioned};

use crate::wire::{self, TextId};

pub(super) fn of_tenant<'s, I: TextId + Ord + Clone, V: Clone>(
    map: &'s OrdMap<(TenantId, I), Versioned<V>>,
    tenant: &TenantId,
) -> impl Iterator<Item = &'s V> + use<'s, I, V> {
    let (start, tenant) = (wire::start::<I>(tenant, None).ok(), tenant.clone());
    let rest = start.into_iter().flat_map(|start| map.range((start, std::ops::Bound::Unbounded)));
    rest.take_while(move |((owner, _), _)| *owner == tenant).map(|(_, record)| &record.value)
}

/// Returns the role that `id` means in `tenant`.
pub(super) fn role<'s>(state: &'s State, tenant: &TenantId, id: &RoleId) -> Option<&'s Role> {
    let home = if BUILT_IN_ROLES.contains(&id.as_str()) { TenantId::system() } else { tenant.clone() };
    state.roles.get(&(home, id.clone())).map(|record| &record.value)
}

/// Returns the roles `first`, and all that they inherit from.
pub(super) fn with_inherited<'s>(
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
pub(super) fn names_item(state: &State, tenant: &TenantId, role: &Role, item: &str) -> bool {
    let class = ItemClass::of(state, tenant, item);
    role.permissions.iter().any(|permission| class.is_allowed_by(permission, |pattern| pattern.allows(item)))
}
