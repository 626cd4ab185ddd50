//! Takes back what an identity provider gave, when it is disabled, changed or deleted. INVARIANT: P4

use std::collections::BTreeMap;

use only1mcp_domain::ids::{PrincipalId, RoleId};
use only1mcp_domain::limits;
use only1mcp_domain::lookup::of_tenant;
use only1mcp_domain::model::{Credential, Grant, Link, Principal, Protocol, Provider};
use only1mcp_domain::records::Keyed as _;
use only1mcp_domain::state::State;

use crate::audit::Report;
use crate::change::Change;
use crate::people::groups::{self, GroupSource};
use crate::people::{ending, extended_roles};
use crate::stops;

/// Follows a provider's change from `old` to `new`; `None` if it was deleted. Grants by SCIM are left to `provision.rs`.
pub(crate) fn follow_provider(
    change: &mut Change<'_>,
    old: &Provider,
    new: Option<&Provider>,
    report: Report,
) -> Report {
    let kept = new.filter(|new| new.enabled && new.realm() == old.realm());
    let is_same = kept.is_some_and(|kept| (&kept.roles, &kept.projects) == (&old.roles, &old.projects));
    if is_same || !ending::is_supported(change.state) {
        return report;
    }
    let tenant = &old.tenant;
    let has_passwords = |provider: &Provider| provider.protocol() == Protocol::Password;
    let ends_invitations = has_passwords(old) && !change.state.login_providers(tenant).any(has_passwords);
    let ends_passwords =
        has_passwords(old) && !of_tenant(&change.state.plain.providers, tenant).any(has_passwords);
    let extensions = extended_roles::find(change.state, old, kept);
    let (mut keys, mut grants, mut given) = (0, 0, 0);
    for id in &ending::principal_ids(change.state, tenant) {
        let is_own = has_passwords(old) && !change.state.credential(tenant, id).names.is_empty();
        if is_own || is_user_of(change.state, old, id) {
            end_tokens(change, (old, kept), id);
            leave_projects(change, (old, kept), id);
        }
        keys += end_logins(change, (old, kept), id);
        let due = extended_roles::due(change, old, &extensions, id);
        grants += end_grants(change, (old, kept), id);
        given += extended_roles::give(change, due);
        if is_own && ends_passwords {
            change.remove::<Credential>(&(tenant.clone(), id.into()));
            change.put(Link::ended(old, id));
        } else if ends_invitations {
            ending::end_invitation(change, (tenant, id));
        }
    }
    if new.is_none() {
        let successor = successor(change.state, old).cloned();
        end_links(change, old, successor.as_ref());
    }
    let report = if given == 0 { report } else { report.detail("created_grant_count", given.to_string()) };
    report.detail("revoked_key_count", keys.to_string()).detail("deleted_grant_count", grants.to_string())
}

/// Returns the provider that has the same accounts as a deleted one, which is how a provider is renamed.
pub(super) fn successor<'s>(state: &'s State, deleted: &'s Provider) -> Option<&'s Provider> {
    of_tenant(&state.plain.providers, &deleted.tenant).find(|other| other.realm() == deleted.realm())
}

/// Ends the logins that hold a pattern which one of the provider's scopes has lost. INVARIANT: P4
pub(crate) fn follow_scopes(change: &mut Change<'_>, old: &Provider, new: &Provider) {
    let mut lost = Vec::new();
    for scope in old.scope_tools.keys() {
        lost.extend(
            old.tools_of_scope(scope).filter(|one| new.tools_of_scope(scope).all(|kept| kept != *one)),
        );
    }
    if lost.is_empty() {
        return;
    }
    for id in &ending::principal_ids(change.state, &old.tenant) {
        ending::end_keys(change, (&old.tenant, id), |key| {
            key.login.as_ref().is_some_and(|login| login.provider == old.id)
                && key.tools.iter().any(|tools| lost.contains(&tools.as_str()))
        });
    }
    change.policy_changed(Some(&old.tenant));
}

/// Ends the links under the provider's id, or moves them to another record for the same issuer.
pub(crate) fn end_links(change: &mut Change<'_>, provider: &Provider, successor: Option<&Provider>) {
    let links = of_tenant(&change.state.plain.links, &provider.tenant);
    let links: Vec<Link> =
        links.filter(|link| link.provider == provider.id && !link.has_ended()).cloned().collect();
    for link in links {
        if let Some(successor) = successor {
            change.put(Link { provider: successor.id.clone(), ..link });
        } else {
            stops::keep_if_offboarded(change, &link.tenant, &link.principal);
            change.remove::<Link>(&link.key());
            change.put(Link::ended(provider, &link.principal));
        }
    }
}

/// Takes back what came through a link that was deleted or reassigned, because no later login would.
pub(crate) fn follow_link(change: &mut Change<'_>, link: &Link) {
    if !ending::is_supported(change.state) || link.has_ended() {
        return;
    }
    let all = || of_tenant(&change.state.plain.providers, &link.tenant);
    let realm = all().find(|one| one.id == link.provider).map(Provider::realm);
    // Providers with the same issuer share their links.
    let providers: Vec<Provider> = all().filter(|one| Some(one.realm()) == realm).cloned().collect();
    for provider in &providers {
        leave_projects(change, (provider, None), &link.principal);
        end_tokens(change, (provider, None), &link.principal);
        end_logins(change, (provider, None), &link.principal);
        end_grants(change, (provider, None), &link.principal);
    }
}

/// A provider as it was, and as it is if it still vouches for the person.
type Transition<'p> = (&'p Provider, Option<&'p Provider>);

fn knows_groups(state: &State) -> bool {
    state.feature_level() >= limits::release_35::DELEGATION
}

/// Providers with the same issuer share a link, which names only one of them.
fn is_user_of(state: &State, provider: &Provider, id: &PrincipalId) -> bool {
    let has_login = || state.keys_of(&provider.tenant, id).any(|key| key.provider() == Some(&provider.id));
    state.has_logged_in_at(provider, id) || (knows_groups(state) && has_login())
}

/// Whether the person keeps a role or project. If it has lost one of several groups, they must be known to be in another.
fn keeps(
    state: &State,
    (old, kept): Transition<'_>,
    id: &PrincipalId,
    mapping: fn(&Provider) -> &BTreeMap<String, String>,
    target: &str,
) -> bool {
    let Some(new) = kept.map(mapping) else { return false };
    let is_narrowed = knows_groups(state)
        && mapping(old).iter().any(|(group, given)| given == target && new.get(group) != Some(given));
    let mut remaining = new.iter().filter(|(_, given)| *given == target);
    remaining.any(|(group, _)| !is_narrowed || group == "*" || groups::was_reported(state, old, id, group))
}

fn keeps_role(state: &State, transition: Transition<'_>, id: &PrincipalId, role: &RoleId) -> bool {
    let (old, kept) = transition;
    // A changed mapping does not concern the members of a group that owns the role.
    let group =
        state.group_owning(&old.tenant, role).filter(|group| group.provider.as_ref() == Some(&old.id));
    let is_mapped = || old.roles.values().any(|mapped| mapped == role.as_str());
    (kept.is_some() && group.is_some_and(|group| !is_mapped() || state.is_reported_by_login(group, id)))
        || keeps(state, transition, id, |provider| &provider.roles, role.as_str())
}

/// A changed mapping ends no token, because each is judged by its own scopes.
fn end_tokens(change: &mut Change<'_>, (old, kept): Transition<'_>, id: &PrincipalId) {
    if kept.is_none() && old.enabled && old.protocol() == Protocol::Tokens {
        ending::cut_off(change, (&old.tenant, id));
    }
}

fn end_logins(change: &mut Change<'_>, (old, kept): Transition<'_>, id: &PrincipalId) -> usize {
    let logins = change.state.keys_of(&old.tenant, id).filter_map(|key| key.login.as_deref());
    let roles = logins.flat_map(|login| &login.roles);
    let lost: Vec<RoleId> =
        roles.filter(|role| !keeps_role(change.state, (old, kept), id, role)).cloned().collect();
    ending::end_keys(change, (&old.tenant, id), |key| {
        let mut roles = key.login.iter().flat_map(|login| &login.roles);
        key.provider() == Some(&old.id) && (kept.is_none() || roles.any(|role| lost.contains(role)))
    })
}

/// `AUTHORITY` does not store the groups of a login. There, if a role loses one of several groups, its grant ends with
/// the person's current logins, unless a login or refresh confirms it.
fn end_grants(change: &mut Change<'_>, (old, kept): Transition<'_>, id: &PrincipalId) -> usize {
    let mut count = 0;
    for grant in groups::granted(change.state, old, id, GroupSource::AtLogin) {
        let is_mapped = keeps_role(change.state, (old, kept), id, &grant.role);
        let is_certain =
            knows_groups(change.state) || !kept.is_some_and(|kept| loses_group(old, kept, &grant.role));
        if is_mapped && is_certain {
            continue;
        }
        let logins = change.state.keys_of(&old.tenant, id).filter(|key| {
            key.login.is_some() && key.provider() == Some(&old.id) && key.check(change.now()).is_ok()
        });
        let last_end = logins.filter_map(|key| key.expires_at).max();
        if let Some(end) = last_end.filter(|_| is_mapped) {
            change.put(Grant { expires_at: Some(grant.expires_at.map_or(end, |at| at.min(end))), ..grant });
        } else {
            change.remove::<Grant>(&grant.key());
            count += 1;
        }
    }
    count
}

/// External tokens are exempt, because each is judged by its own scopes.
fn loses_group(old: &Provider, new: &Provider, role: &RoleId) -> bool {
    let gives =
        |provider: &Provider, group: &str| provider.roles.get(group).is_some_and(|one| one == role.as_str());
    old.protocol() != Protocol::Tokens
        && !gives(new, "*")
        && old.roles.keys().any(|group| gives(old, group) && !gives(new, group))
}

/// Removes the person from the projects that the provider no longer gives them.
pub(super) fn leave_projects(change: &mut Change<'_>, (old, kept): Transition<'_>, id: &PrincipalId) {
    let Some(stored) = change.state.principals.get(&(old.tenant.clone(), id.clone())) else { return };
    let (person, by_scim) = (&stored.value, groups::scim_projects(change.state, old, id));
    let mut projects = person.projects.clone();
    projects.retain(|project| {
        !old.maps_project(project.as_str())
            || keeps(change.state, (old, kept), id, |provider| &provider.projects, project.as_str())
            || by_scim.contains(project)
    });
    if projects != person.projects {
        let person = Principal { projects, ..person.clone() };
        change.put(person);
    }
}
