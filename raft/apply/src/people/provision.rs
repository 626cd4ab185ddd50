//! Applies SCIM updates. A user who leaves the organization or a group loses access in the same entry.

use std::collections::BTreeSet;

use only1mcp_domain::ids::{PrincipalId, ProjectId, RecordId};
use only1mcp_domain::model::{
    Confidential, Grant, Group, Link, Principal, PrincipalKind, Provider, Provision, Provisioned, ScimGroup,
    ScimUser,
};
use only1mcp_domain::outcome::Rejection;
use only1mcp_domain::records::Keyed as _;
use only1mcp_domain::state::State;
use only1mcp_domain::{limits, lookup};

use crate::audit::Report;
use crate::change::Change;
use crate::kinds::tenant::{already_exists, not_found};
use crate::people::groups::{self, GroupSource, projects_of, provisions};
use crate::people::{ending, group_records, login, person, withdrawal};
use crate::records::{self, Kind as _, WriteConditions, WriteMode, fits_row};
use crate::stops;
use crate::validate::{Check, at_most, ensure, filled, invalid, revision, text};

pub(crate) fn provision(change: &mut Change<'_>, request: &Provision) -> Result<Report, Rejection> {
    person::ensure_supported(change.state, &request.tenant)?;
    let provider = login::find(change.state, &request.tenant, &request.provider)?;
    let actor = change.actor();
    if actor.tenant != request.tenant || actor.principal.as_str() != provider.scim_principal {
        return Err(Rejection::Forbidden {
            permission: format!("scim_principal of provider {}", provider.id),
        });
    }
    let report = match &request.what {
        Provisioned::User { person, profile, names } => {
            put_user(change, &provider, request, person, (profile, names))
        }
        Provisioned::UserGone => delete_user(change, &provider, &(&request.id).into()),
        Provisioned::Group { name, external_id, joined, left } => {
            put_group(change, &provider, request, (name, external_id), (joined, left))
        }
        Provisioned::GroupGone => delete_group(change, &provider, request),
    };
    change.policy_changed(Some(&request.tenant));
    Ok(report?.detail("provider", provider.id.as_str()))
}

fn user(state: &State, provider: &Provider, id: &PrincipalId) -> Option<ScimUser> {
    state.scim_user(provider, id).map(|user| user.value.clone()).filter(|user| !user.deleted)
}

fn put_user(
    change: &mut Change<'_>,
    provider: &Provider,
    request: &Provision,
    person: &Principal,
    (profile, names): (&Confidential, &[String]),
) -> Result<Report, Rejection> {
    let (tenant, id, active) = (&request.tenant, &person.id, person.enabled);
    let fits = person.tenant == *tenant && request.id == id.into() && person.kind == PrincipalKind::Person;
    ensure(fits, "person", "is not the user")?;
    let name = names.first().ok_or_else(|| invalid("userName", "is empty"))?;
    let stored = change.state.plain.scim_users.get(&(tenant.clone(), request.id.clone())).cloned();
    let is_other = |other: &PrincipalId| {
        (other != id || request.revision == 0) && user(change.state, provider, other).is_some()
    };
    let is_foreign = stored.as_ref().is_some_and(|stored| stored.value.provider != provider.id);
    if is_foreign || change.state.lookup.named(tenant, name).iter().any(is_other) {
        return Err(already_exists("user", "of that name"));
    }
    revision(
        Some(request.revision),
        stored.as_ref().filter(|stored| !stored.value.deleted).map_or(0, |stored| stored.revision),
    )?;
    let stored = stored.map(|stored| stored.value);
    let is_final = ending::is_supported(change.state);
    ensure(!(is_final && change.state.is_deleted_by(provider, id)), "user", "was deleted: create a new one")?;
    let will_count = active || change.state.feature_level() < limits::release_35::INFRASTRUCTURE;
    if will_count && change.state.has_departed(&person.key()) {
        records::check_capacity::<Principal>(change.state, tenant)?;
    }
    if !active {
        stops::keep_if_offboarded(change, tenant, id);
    }
    let created_at = change.state.principals.get(&person.key()).map(|known| known.value.created_at);
    let mut report = if created_at == Some(person.created_at) {
        // The provider reverses only its own deactivation. INVARIANT: P12
        let is_back = stored.as_ref().is_some_and(|stored| !stored.active)
            && !stops::is_stopped(change.state, tenant, id);
        person::update_profile(change, tenant, person, (!active || is_back).then_some(active))?
    } else {
        records::put(change, person, WriteConditions { must: WriteMode::Create, if_revision: None }, &())?
    };
    if created_at.is_some() && stored.is_none() && change.state.lookup.links_of(tenant, id).next().is_none() {
        report = ending::adopt(change, (tenant, id), report);
    }
    if stored.is_none() {
        let mut earlier: Vec<_> =
            names.iter().flat_map(|name| change.state.lookup.named(tenant, name)).collect();
        earlier.retain(|other| change.state.is_deleted_by(provider, other));
        stops::follow_account(change, (tenant, id), |stop| {
            stop.principal.as_ref().is_some_and(|of| earlier.contains(of))
        });
    }
    let links: Vec<&RecordId> = change.state.lookup.links_of(tenant, id).collect();
    let is_unconfirmed = (change.state.is_match_unconfirmed(provider, id)
        || (stored.is_none() && !links.is_empty()))
        && !links.iter().any(|link| names.iter().any(|name| name == link.as_str()));
    person::update_subject(change, (tenant, id), |subject| subject.is_match_unconfirmed = is_unconfirmed);
    let new = ScimUser {
        tenant: tenant.clone(),
        id: request.id.clone(),
        provider: provider.id.clone(),
        profile: profile.clone(),
        names: names.to_vec(),
        groups: stored.map(|stored| stored.groups).unwrap_or_default(),
        active,
        deleted: false,
    };
    fits_row(&new)?;
    change.put(new);
    if change.state.is_match_unconfirmed(provider, id) {
        report = report.detail("waits_for", "login");
    }
    if !active {
        report = person::revoke(change, (tenant, id), |_| true, report);
    }
    let before = if is_final { projects(change.state, provider, id) } else { BTreeSet::new() };
    Ok(follow(change, provider, id, &before)?.add_to_report(report))
}

/// The principal is disabled, not deleted: its history is kept until it is erased.
fn delete_user(change: &mut Change<'_>, provider: &Provider, id: &PrincipalId) -> Result<Report, Rejection> {
    let old = user(change.state, provider, id).ok_or_else(|| not_found("user", id.as_str()))?;
    let before = projects(change.state, provider, id);
    let report = Report::changed(Some(old.describe(change.state.feature_level())), None);
    let record = person::find(change.state, &provider.tenant, id)?.clone();
    stops::keep_if_offboarded(change, &provider.tenant, id);
    change.put(Principal { enabled: false, ..record });
    change.put(ScimUser {
        profile: Confidential::default(),
        groups: Vec::new(),
        active: false,
        deleted: true,
        ..old
    });
    let report = person::revoke(change, (&provider.tenant, id), |_| true, report);
    let report = follow(change, provider, id, &before)?.add_to_report(report);
    if !ending::is_supported(change.state) {
        return Ok(report);
    }
    Ok(report.detail("deleted_grants", ending::depart(change, (&provider.tenant, id)).join(" ")))
}

fn put_group(
    change: &mut Change<'_>,
    provider: &Provider,
    request: &Provision,
    (name, external_id): (&String, &String),
    (joined, left): (&[PrincipalId], &[PrincipalId]),
) -> Result<Report, Rejection> {
    filled("displayName", name, limits::LABEL_BYTES_MAX)?;
    text("externalId", external_id, limits::LABEL_BYTES_MAX)?;
    let is_everybody = [name, external_id].iter().any(|text| *text == Group::EVERYBODY);
    ensure(
        !(is_everybody && change.state.has_group_records()),
        "displayName",
        "is *, which stands for everybody",
    )?;
    at_most(joined.len() + left.len(), limits::CHANGES_MAX, "members that change at once")?;
    let stored = change.state.plain.scim_groups.get(&(request.tenant.clone(), request.id.clone())).cloned();
    revision(Some(request.revision), stored.as_ref().map_or(0, |stored| stored.revision))?;
    let old = stored.map(|stored| stored.value);
    let lower_case = name.to_ascii_lowercase();
    let is_other = |other: &RecordId| {
        *other != request.id && change.state.scim_group(provider, other.as_str()).is_some()
    };
    if old.as_ref().is_some_and(|old| old.provider != provider.id)
        || lookup::of(&change.state.lookup.groups_named, &request.tenant, &lower_case).any(is_other)
    {
        return Err(already_exists("group", name));
    }
    let count = change.state.count_of::<ScimGroup>(&request.tenant) + usize::from(old.is_none());
    ScimGroup::check_bound(change.state, count)?;
    let new = ScimGroup {
        tenant: request.tenant.clone(),
        id: request.id.clone(),
        provider: provider.id.clone(),
        name: name.clone(),
        external_id: external_id.clone(),
        created_at_ms: old.as_ref().map_or(change.now().0, |old| old.created_at_ms),
        updated_at_ms: change.now().0,
        former_names: old
            .as_ref()
            .map(|old| former_names(change.state, provider, old, name))
            .unwrap_or_default(),
    };
    let is_renamed = old.as_ref().is_some_and(|old| (&old.name, &old.external_id) != (name, external_id));
    let staying =
        if is_renamed { change.state.lookup.members(&request.tenant, &request.id) } else { Vec::new() };
    let moves = staying.iter().chain(joined).map(|id| (id, true)).chain(left.iter().map(|id| (id, false)));
    let moves: Vec<_> = moves.map(|(id, is_in)| (id, is_in, projects(change.state, provider, id))).collect();
    let level = change.state.feature_level();
    let report = Report::changed(old.as_ref().map(|old| old.describe(level)), Some(new.describe(level)));
    if change.state.has_group_records() {
        change.put(new.clone());
        group_records::follow_scim(change, provider, old.as_ref(), &new)?;
    } else {
        take_name(change, provider, &new)?;
        change.put(new);
    }
    for (id, is_in, mut before) in moves {
        before.extend(projects(change.state, provider, id));
        set_member(change, provider, request, (id, is_in), &before)?;
    }
    Ok(with_members(with_members(report, "joined", joined), "left", left))
}

/// Takes the name of `group` from the groups that once had it, and from their members what it maps to. Only release
/// 36 does. INVARIANT: P4
fn take_name(change: &mut Change<'_>, provider: &Provider, group: &ScimGroup) -> Check {
    let ids = lookup::of(&change.state.lookup.renamed_groups, &group.tenant, &group.name)
        .filter(|id| **id != group.id);
    let others: Vec<_> =
        ids.filter_map(|id| change.state.scim_group(provider, id.as_str())).cloned().collect();
    for mut other in others.into_iter().map(|other| other.value) {
        let members = change.state.lookup.members(&other.tenant, &other.id);
        let before: Vec<_> = members.iter().map(|id| projects(change.state, provider, id)).collect();
        other.former_names.retain(|name| *name != group.name);
        change.put(other);
        for (id, before) in members.iter().zip(&before) {
            follow(change, provider, id, before)?;
        }
    }
    Ok(())
}

/// Returns the former names of a group that is to be called `name`. INVARIANT: P1
fn former_names(state: &State, provider: &Provider, old: &ScimGroup, name: &str) -> Vec<String> {
    let mut former = old.former_names.clone();
    let is_mapped = provider.maps_group(&old.name) && state.is_current_name(provider, &old.name);
    if old.name != name
        && (is_mapped || !state.has_group_records())
        && !former.contains(&old.name)
        && state.feature_level() >= limits::RELEASE_36
    {
        former.truncate(limits::LIST_MAX - 1);
        former.push(old.name.clone());
    }
    former
}

fn delete_group(
    change: &mut Change<'_>,
    provider: &Provider,
    request: &Provision,
) -> Result<Report, Rejection> {
    let old = change.state.scim_group(provider, request.id.as_str()).map(|old| old.value.clone());
    let old = old.ok_or_else(|| not_found("group", request.id.as_str()))?;
    let members = change.state.lookup.members(&request.tenant, &request.id);
    for id in &members {
        let before = projects(change.state, provider, id);
        set_member(change, provider, request, (id, false), &before)?;
    }
    change.remove::<ScimGroup>(&old.key());
    group_records::follow_scim_deletion(change, provider, &old)?;
    Ok(with_members(
        Report::changed(Some(old.describe(change.state.feature_level())), None),
        "left",
        &members,
    ))
}

fn with_members(report: Report, what: &str, people: &[PrincipalId]) -> Report {
    let ids: Vec<&str> = people.iter().map(PrincipalId::as_str).collect();
    report.detail(what, ids.join(" ")).detail(&format!("{what}_count"), ids.len().to_string())
}

fn set_member(
    change: &mut Change<'_>,
    provider: &Provider,
    group: &Provision,
    (id, is_in): (&PrincipalId, bool),
    before: &BTreeSet<ProjectId>,
) -> Check {
    let Some(mut member) = user(change.state, provider, id) else {
        return ensure(!is_in, "members", &format!("names {id}, who is no user"));
    };
    member.groups.retain(|other| other != group.id.as_str());
    member.groups.extend(is_in.then(|| group.id.to_string()));
    at_most(member.groups.len(), limits::SCIM_GROUPS_PER_PERSON_MAX, "SCIM groups of one person")?;
    fits_row(&member)?;
    change.put(member);
    follow(change, provider, id, before).map(drop)
}

fn projects(state: &State, provider: &Provider, id: &PrincipalId) -> BTreeSet<ProjectId> {
    projects_of(state, provider, &groups::scim_groups(state, provider, id))
}

/// Grants the user what their groups currently map to. `before`: the projects that they mapped to. INVARIANT: P4
pub(super) fn follow(
    change: &mut Change<'_>,
    provider: &Provider,
    id: &PrincipalId,
    before: &BTreeSet<ProjectId>,
) -> Result<groups::MembershipChanges, Rejection> {
    let names = groups::current_scim_groups(change.state, provider, id);
    let given = names
        .map(|names| (provider.roles_of(change.state, &names), projects_of(change.state, provider, &names)));
    let (mut roles, mut projects) = given.unwrap_or_default();
    // The record's keys may belong to an earlier holder of the address, so SCIM can only take away. INVARIANT: P10
    if change.state.is_match_unconfirmed(provider, id) {
        let held = groups::granted(change.state, provider, id, GroupSource::AtLogin);
        roles.retain(|role| held.iter().any(|grant| grant.role == *role));
        let record = person::find(change.state, &provider.tenant, id)?;
        projects.retain(|project| record.projects.contains(project));
    }
    let changes = groups::give_roles(change, provider, id, &roles, GroupSource::ByScim)?;
    let has_left = ending::is_supported(change.state) && change.state.is_deprovisioned(&provider.tenant, id);
    // An earlier login may have reported the same group.
    for grant in groups::granted(change.state, provider, id, GroupSource::AtLogin) {
        if has_left || changes.taken.iter().any(|role| role == grant.role.as_str()) {
            change.remove::<Grant>(&grant.key());
        }
    }
    groups::move_projects(change, provider, id, (before, &projects))?;
    Ok(changes)
}

/// Grants what SCIM had to withhold. The proposer of a login has checked that it has the names of the SCIM user.
pub(super) fn confirm_match(
    change: &mut Change<'_>,
    provider: &Provider,
    id: &PrincipalId,
    report: Report,
) -> Result<Report, Rejection> {
    if !provisions(provider) || !change.state.is_match_unconfirmed(provider, id) {
        return Ok(report);
    }
    person::update_subject(change, (&provider.tenant, id), |subject| subject.is_match_unconfirmed = false);
    let changes = follow(change, provider, id, &BTreeSet::new())?;
    Ok(report.detail("roles_given_by_scim", changes.given.join(" ")))
}

/// Reapplies the provider's group mappings after they changed.
pub(crate) fn remap_groups(change: &mut Change<'_>, old: &Provider, new: &Provider) -> Check {
    let people: Vec<PrincipalId> = change.state.scim_users(new).map(|user| (&user.id).into()).collect();
    people.iter().try_for_each(|id| {
        let before = projects(change.state, old, id);
        follow(change, new, id, &before).map(drop)
    })
}

/// Deletes what a deleted provider kept by SCIM, and the grants that followed from it.
pub(crate) fn forget(change: &mut Change<'_>, provider: &Provider) {
    let users: Vec<_> = change.state.scim_users(provider).map(ScimUser::key).collect();
    for key in users {
        for grant in groups::granted(change.state, provider, &(&key.1).into(), GroupSource::ByScim) {
            change.remove::<Grant>(&grant.key());
        }
        if ending::is_supported(change.state) {
            let id = (&key.1).into();
            withdrawal::leave_projects(change, (provider, None), &id);
            if change.state.is_deprovisioned(&provider.tenant, &id) {
                change.put(Link::ended(provider, &id));
            }
        }
        change.remove::<ScimUser>(&key);
    }
    let all: Vec<_> = change.state.scim_groups(provider).map(ScimGroup::key).collect();
    all.iter().for_each(|key| change.remove::<ScimGroup>(key));
}
