//! Gives a group's role to the members that its provider has reported, and takes it from former ones, when the group's
//! record changes. INVARIANT: P4

use std::collections::BTreeSet;

use only1mcp_domain::ids::{PrincipalId, RoleId};
use only1mcp_domain::lookup::records_of_tenant;
use only1mcp_domain::model::{Group, Lease, Protocol, Provider};
use only1mcp_domain::state::State;

use crate::change::Change;
use crate::people::groups::{self, GroupSource};
use crate::people::{ending, provision};
use crate::validate::Check;

pub(crate) fn follow_group(change: &mut Change<'_>, old: Option<&Group>, new: &Group) -> Check {
    let is_same = old.is_some_and(|old| old.has_members_of(new) && old.role == new.role);
    let Some(role) = new.role.as_ref().filter(|_| !is_same) else { return Ok(()) };
    let state = change.state.clone();
    let mut providers: Vec<_> =
        old.into_iter().chain([new]).filter_map(|one| state.provider_of(one)).collect();
    providers.dedup();
    for provider in providers {
        let ids = state.lookup.grants_to(&new.tenant, role);
        let grants = ids.filter_map(|id| state.grants.get(&(new.tenant.clone(), id.clone())));
        let mut people: BTreeSet<_> = grants.map(|grant| grant.value.principal.clone()).collect();
        people.extend(reported(&state, provider, new));
        for id in
            people.iter().filter(|id| state.principals.contains_key(&(new.tenant.clone(), (*id).clone())))
        {
            follow_login(change, provider, id, (new, role))?;
            if state.scim_user(provider, id).is_some() {
                provision::follow(change, provider, id, &BTreeSet::new())?;
            }
        }
    }
    Ok(())
}

/// A group's role inherits from the mapped one for the sake of added members. That ends with the mapping, unless the same
/// entry wrote the role.
pub(super) fn take_unmapped_roles(change: &mut Change<'_>, old: &Provider, new: &Provider) {
    let (state, tenant) = (change.state.clone(), &new.tenant);
    for (key, lost) in old.roles.iter().filter(|(key, role)| new.roles.get(*key) != Some(role)) {
        let Ok(lost) = RoleId::new(lost) else { continue };
        for group in state.lookup.heirs(tenant, &lost).filter_map(|heir| state.group_owning(tenant, heir)) {
            let is_lost = group.provider.as_ref() == Some(&new.id)
                && state.mapping_keys_of(group).contains(key)
                && !state.roles_of_group(group).contains(&lost);
            let id = group.role.clone().filter(|_| is_lost).map(|id| (tenant.clone(), id));
            let stored =
                id.filter(|id| state.roles.get(id).is_some_and(|role| role.revision != change.log_index));
            if let Some(mut role) = stored.and_then(|id| Some(change.state.roles.get(&id)?.value.clone())) {
                role.inherits_from.retain(|parent| *parent != lost);
                change.put(role);
            }
        }
    }
}

/// Returns a superset of the members that the provider has reported.
fn reported(state: &State, provider: &Provider, group: &Group) -> Vec<PrincipalId> {
    if group.is_reported_as(Group::EVERYBODY) {
        return ending::principal_ids(state, &group.tenant);
    }
    let fingerprints: Vec<u64> =
        group.reported_as.iter().map(|name| provider.group_fingerprint(name)).collect();
    let subjects = records_of_tenant(&state.subjects, &group.tenant);
    let at_login = subjects.filter(|(_, one)| one.login_groups.iter().any(|one| fingerprints.contains(one)));
    let provisioned =
        state.scim_groups(provider).filter(|one| one.current_names().any(|name| group.is_reported_as(name)));
    let by_scim = provisioned.flat_map(|one| state.lookup.members(&one.tenant, &one.id));
    at_login.map(|((_, id), _)| id.clone()).chain(by_scim).collect()
}

fn follow_login(
    change: &mut Change<'_>,
    provider: &Provider,
    id: &PrincipalId,
    (group, role): (&Group, &RoleId),
) -> Check {
    let state = &*change.state;
    let held = groups::granted(state, provider, id, GroupSource::AtLogin);
    let mut roles: BTreeSet<RoleId> = held.into_iter().map(|grant| grant.role).collect();
    let is_member = group.provider.as_ref() == Some(&provider.id) && state.is_reported_by_login(group, id);
    let is_changed = if is_member {
        is_vouched_for(state, provider, id, !roles.is_empty()) && roles.insert(role.clone())
    } else {
        provider.roles.values().all(|mapped| mapped != role.as_str()) && roles.remove(role)
    };
    if is_changed {
        groups::give_roles(change, provider, id, &roles, GroupSource::AtLogin)?;
    }
    Ok(())
}

/// Whether the provider's latest answer about the person may give them a role. A lapse of their lease covers that role
/// too. But somebody whom the provider refused before feature level 37 has a lease and recorded groups, and only lacks
/// grants and logins. An external token starts a login with its new roles.
fn is_vouched_for(state: &State, provider: &Provider, id: &PrincipalId, has_grants: bool) -> bool {
    let key = (provider.tenant.clone(), id.clone());
    let mut logins = state.keys_of(&provider.tenant, id).filter(|one| one.provider() == Some(&provider.id));
    let was_never_refused = |lease: &Lease| lease.can_ask() || provider.protocol() == Protocol::Saml;
    provider.enabled
        && provider.protocol() != Protocol::Tokens
        && state.principals.get(&key).is_some_and(|one| one.value.enabled)
        && !state.is_deprovisioned(&provider.tenant, id)
        && (has_grants
            || state.lease(provider, id).is_some_and(|lease| was_never_refused(&lease.value))
            || logins.any(|login| login.check(state.log_time).is_ok()))
}
