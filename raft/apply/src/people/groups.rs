//! Turns a user's groups at a provider into grants and projects.

use std::collections::BTreeSet;

use only1mcp_domain::ids::{Digest, GrantId, PrincipalId, ProjectId, RoleId};
use only1mcp_domain::limits;
use only1mcp_domain::model::{Constraints, Grant, Principal, Protocol, Provider, ScimGroup};
use only1mcp_domain::outcome::Rejection;
use only1mcp_domain::state::State;
use sha3::{Digest as _, Sha3_256};

use crate::audit::Report;
use crate::change::Change;
use crate::kinds::grant::sweep_surplus;
use crate::kinds::principal;
use crate::people::person::update_subject;
use crate::people::{ending, group_records};
use crate::validate::{at_most, invalid, list, long_list};

/// Where group memberships were reported. Each source has its own grants.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum GroupSource {
    AtLogin,
    ByScim,
}

pub(super) fn projects_of(state: &State, provider: &Provider, groups: &[String]) -> BTreeSet<ProjectId> {
    let keys = state.mapping_keys(provider, groups);
    keys.iter().filter_map(|key| ProjectId::new(provider.projects.get(key)?).ok()).collect()
}

/// Whether its directory can report changes by SCIM.
pub(crate) fn provisions(provider: &Provider) -> bool {
    provider.enabled && !provider.scim_principal.is_empty()
}

/// Contains a space, so it cannot collide with any other grant creator.
pub(super) fn grantor(provider: &Provider, source: GroupSource) -> String {
    match source {
        GroupSource::AtLogin => format!("provider {}", provider.id),
        GroupSource::ByScim => format!("scim {}", provider.id),
    }
}

/// The roles and projects that a user's groups added or removed.
#[derive(Default)]
pub(super) struct MembershipChanges {
    pub(super) given: Vec<String>,
    pub(super) taken: Vec<String>,
    /// All of the user's projects, if they changed.
    projects: Option<Vec<String>>,
}

impl MembershipChanges {
    pub(super) fn is_empty(&self) -> bool {
        self.given.is_empty() && self.taken.is_empty() && self.projects.is_none()
    }

    pub(super) fn add_to_report(&self, report: Report) -> Report {
        let add_to_report = |report: Report, name, roles: &[String]| {
            if roles.is_empty() { report } else { report.detail(name, roles.join(" ")) }
        };
        let report =
            add_to_report(add_to_report(report, "roles_given", &self.given), "roles_taken", &self.taken);
        self.projects.iter().fold(report, |report, projects| report.detail("projects", projects.join(" ")))
    }
}

/// Follows the groups that a provider names at a login or its renewal.
pub(super) fn follow_login(
    change: &mut Change<'_>,
    provider: &Provider,
    person: &PrincipalId,
    groups: &[String],
) -> Result<MembershipChanges, Rejection> {
    long_list(change.state, "groups", groups.len())?;
    group_records::follow_login(change, provider, groups)?;
    let mut roles = provider.roles_of(change.state, groups);
    if provider.protocol() == Protocol::Tokens {
        // The caller's other tokens have other scopes. Each login uses only its own roles.
        let held =
            granted(change.state, provider, person, GroupSource::AtLogin).into_iter().map(|grant| grant.role);
        roles.extend(held);
    }
    let changes = give_roles(change, provider, person, &roles, GroupSource::AtLogin)?;
    let all = provider.projects.values().filter_map(|project| ProjectId::new(project).ok()).collect();
    let by_scim = current_scim_groups(change.state, provider, person)
        .filter(|_| !change.state.is_match_unconfirmed(provider, person));
    let own = projects_of(change.state, provider, &[groups, &by_scim.unwrap_or_default()].concat());
    let projects = move_projects(change, provider, person, (&all, &own))?;
    let mut reported: Vec<u64> = groups.iter().map(|group| provider.group_fingerprint(group)).collect();
    reported.extend(change.state.login_groups_elsewhere(provider, person));
    update_subject(change, (&provider.tenant, person), |subject| subject.login_groups = reported);
    Ok(MembershipChanges { projects, ..changes })
}

/// Whether the user's latest login or refresh was at this provider, and reported the group.
pub(super) fn was_reported(state: &State, provider: &Provider, person: &PrincipalId, group: &str) -> bool {
    let subject = state.subjects.get(&(provider.tenant.clone(), person.clone()));
    subject.is_some_and(|subject| subject.login_groups.contains(&provider.group_fingerprint(group)))
        && state.is_current_name(provider, group)
}

/// All names of the groups that SCIM has the user in.
pub(super) fn scim_groups(state: &State, provider: &Provider, person: &PrincipalId) -> Vec<String> {
    let ids = state.scim_user(provider, person).into_iter().flat_map(|user| &user.value.groups);
    let groups = ids.filter_map(|id| state.scim_group(provider, id)).map(|group| &group.value);
    if state.has_group_records() {
        return groups.flat_map(ScimGroup::current_names).cloned().collect();
    }
    groups.flat_map(ScimGroup::names).cloned().collect()
}

/// Like [`scim_groups`]; `None` if the user gets nothing by SCIM, not even what `*` maps to.
pub(super) fn current_scim_groups(
    state: &State,
    provider: &Provider,
    person: &PrincipalId,
) -> Option<Vec<String>> {
    let user = &state.scim_user(provider, person)?.value;
    let counts =
        if ending::is_supported(state) { user.active && provisions(provider) } else { !user.deleted };
    counts.then(|| scim_groups(state, provider, person))
}

/// The projects that SCIM gives the user, by the provider's stored record.
pub(super) fn scim_projects(state: &State, provider: &Provider, person: &PrincipalId) -> BTreeSet<ProjectId> {
    let stored =
        state.plain.providers.get(&(provider.tenant.clone(), provider.id.clone())).map(|one| &one.value);
    let given = stored
        .and_then(|stored| Some(projects_of(state, stored, &current_scim_groups(state, stored, person)?)));
    given.unwrap_or_default()
}

/// Removes the user from the projects `from` and adds them to `to`. Returns all their projects, if these changed.
pub(super) fn move_projects(
    change: &mut Change<'_>,
    provider: &Provider,
    person: &PrincipalId,
    (from, to): (&BTreeSet<ProjectId>, &BTreeSet<ProjectId>),
) -> Result<Option<Vec<String>>, Rejection> {
    let old = principal::find(change.state, &provider.tenant, person)?.value.clone();
    let mut projects = old.projects.clone();
    projects.retain(|project| !from.contains(project) || to.contains(project));
    projects.extend(to.iter().filter(|project| !old.projects.contains(project)).cloned());
    if projects == old.projects {
        return Ok(None);
    }
    list("projects", projects.len())?;
    let new = Principal { projects, ..old };
    crate::records::fits_row(&new)?;
    let names = new.projects.iter().map(ToString::to_string).collect();
    change.put(new);
    Ok(Some(names))
}

pub(super) fn granted(
    state: &State,
    provider: &Provider,
    person: &PrincipalId,
    source: GroupSource,
) -> Vec<Grant> {
    let (tenant, grantor) = (&provider.tenant, grantor(provider, source));
    let held = state
        .lookup
        .grants_of(tenant, person)
        .filter_map(|id| state.grants.get(&(tenant.clone(), id.clone())));
    held.map(|grant| &grant.value).filter(|grant| grant.created_by == grantor).cloned().collect()
}

/// Makes the user's grants of this provider those of `roles`. Other grants stay.
pub(super) fn give_roles(
    change: &mut Change<'_>,
    provider: &Provider,
    person: &PrincipalId,
    roles: &BTreeSet<RoleId>,
    source: GroupSource,
) -> Result<MembershipChanges, Rejection> {
    let tenant = &provider.tenant;
    let held = granted(change.state, provider, person, source);
    let mut changes = MembershipChanges::default();
    for grant in held.iter().filter(|grant| !roles.contains(&grant.role)) {
        change.remove::<Grant>(&(tenant.clone(), grant.id.clone()));
        changes.taken.push(grant.role.to_string());
    }
    if source == GroupSource::AtLogin && change.state.is_match_unconfirmed(provider, person) {
        // SCIM only repeats this user's login roles, see `provision::follow`.
        let repeated = granted(change.state, provider, person, GroupSource::ByScim);
        for grant in repeated.into_iter().filter(|grant| !roles.contains(&grant.role)) {
            change.remove::<Grant>(&(grant.tenant, grant.id));
        }
    }
    // At `AUTHORITY` a changed mapping leaves grants that expire unless a login confirms them, see `withdrawal.rs`.
    let confirms = source == GroupSource::AtLogin && ending::is_supported(change.state);
    let is_held = |role: &RoleId| {
        held.iter().any(|grant| grant.role == *role && !(confirms && grant.expires_at.is_some()))
    };
    for role in roles.iter().filter(|role| !is_held(role)) {
        let grant = Grant {
            tenant: tenant.clone(),
            id: grant_id(provider, person, role, source)?,
            principal: person.clone(),
            role: role.clone(),
            projects: Vec::new(),
            conditions: Constraints::default(),
            waive_mfa: false,
            expires_at: None,
            created_at: change.entry.observed_at,
            created_by: grantor(provider, source),
            starts_at: None,
            approves: None,
        };
        // INVARIANT: P12
        if change.state.stop_of_grant(&grant).is_none() {
            change.put(grant);
            changes.given.push(role.to_string());
        }
    }
    sweep_surplus(change, tenant, person);
    let count = change.state.lookup.grants_of(tenant, person).count();
    at_most(
        count,
        limits::grants_per_principal_max(change.state.feature_level()),
        "grants of one principal",
    )?;
    Ok(changes)
}

/// The same for the same provider, user and role.
pub(super) fn grant_id(
    provider: &Provider,
    person: &PrincipalId,
    role: &RoleId,
    source: GroupSource,
) -> Result<GrantId, Rejection> {
    let parts = [provider.id.as_str(), person.as_str(), role.as_str()].join(" ");
    let digest = Digest(Sha3_256::digest(parts.as_bytes()).into()).to_string();
    let way = if source == GroupSource::AtLogin { "login" } else { "scim" };
    let id = GrantId::new(format!("{way}-{}", digest.get(..32).unwrap_or_default()));
    id.map_err(|error| invalid("grant", error.to_string()))
}
