//! Gives a group's members its new role without another login, if that inherits from the previous one.

use only1mcp_domain::ids::{PrincipalId, RoleId};
use only1mcp_domain::limits;
use only1mcp_domain::model::{Grant, Provider};
use only1mcp_domain::query::holdings::reachable_roles;
use only1mcp_domain::records::Keyed as _;
use only1mcp_domain::state::State;

use crate::change::Change;
use crate::kinds::grant::{replaceable, sweep_surplus};
use crate::people::groups::{self, GroupSource};

/// A group whose mapping moves from a role to one that inherits from it.
pub(super) struct Extension<'p> {
    group: &'p String,
    from: RoleId,
    to: RoleId,
    is_provisioned: bool,
}

pub(super) fn find<'p>(state: &State, old: &'p Provider, kept: Option<&Provider>) -> Vec<Extension<'p>> {
    let Some(new) = kept.filter(|new| old.extends_logins(state) && new.extends_logins(state)) else {
        return Vec::new();
    };
    let extensions = old.roles.iter().filter_map(|(group, from)| {
        let to = new.roles.get(group).filter(|to| *to != from)?;
        let (from, to) = (RoleId::new(from).ok()?, RoleId::new(to).ok()?);
        let is_provisioned = state
            .scim_groups(old)
            .any(|one| one.name == *group || one.external_id == *group || one.former_names.contains(group));
        let inherits = reachable_roles(state, &old.tenant, &to).contains(&from);
        inherits.then_some(Extension { group, from, to, is_provisioned })
    });
    extensions.collect()
}

/// Returns the person's new grants. Each continues a login grant, with its restrictions, so call this before those end.
pub(super) fn due(
    change: &Change<'_>,
    old: &Provider,
    extensions: &[Extension<'_>],
    id: &PrincipalId,
) -> Vec<Grant> {
    let state: &State = change.state;
    if extensions.is_empty()
        || !state.principals.get(&(old.tenant.clone(), id.clone())).is_some_and(|one| one.value.enabled)
        || state.subjects.get(&(old.tenant.clone(), id.clone())).is_some_and(|one| one.erased.is_some())
        || state.is_deprovisioned(&old.tenant, id)
    {
        return Vec::new();
    }
    let held = groups::granted(state, old, id, GroupSource::AtLogin);
    let by_scim = groups::current_scim_groups(state, old, id);
    let was_in = |group: &str| group == "*" || groups::was_reported(state, old, id, group);
    let grants = extensions.iter().filter_map(|Extension { group, from, to, is_provisioned }| {
        let grant = held.iter().find(|grant| grant.role == *from && grant.is_in_force(change.now()))?;
        let has_left = *is_provisioned && by_scim.as_ref().is_some_and(|names| !names.contains(*group));
        // If the login gave the new role too, that grant either exists or was revoked.
        let was_given = || old.roles.iter().any(|(other, role)| role == to.as_str() && was_in(other));
        if has_left || !was_in(group) || was_given() {
            return None;
        }
        Some(Grant {
            id: groups::grant_id(old, id, to, GroupSource::AtLogin).ok()?,
            role: to.clone(),
            waive_mfa: false,
            approves: None,
            created_at: change.entry.observed_at,
            ..grant.clone()
        })
    });
    grants.collect()
}

/// Stores the grants for which their holder has room. Returns their number.
pub(super) fn give(change: &mut Change<'_>, grants: Vec<Grant>) -> usize {
    let (max, mut count) = (limits::grants_per_principal_max(change.state.feature_level()), 0);
    for grant in grants {
        let (tenant, id) = (grant.tenant.clone(), grant.principal.clone());
        let held = change.state.lookup.grants_of(&tenant, &id).count();
        let has_room = held.saturating_sub(replaceable(change.state, &tenant, &id).len()) < max;
        if has_room && change.state.grants.get(&grant.key()).is_none() {
            change.put(grant);
            sweep_surplus(change, &tenant, &id);
            count += 1;
        }
    }
    count
}
