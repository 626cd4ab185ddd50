//! Gives a record to every group that SCIM provisions, that a provider maps or that a budget names, and keeps it attached
//! to the same people when names change. Feature level 37.

use only1mcp_domain::cost::matches_group;
use only1mcp_domain::ids::{TenantId, UpstreamId};
use only1mcp_domain::limits;
use only1mcp_domain::lookup::{of_tenant, records_of_tenant};
use only1mcp_domain::model::{Group, Protocol, Provider, RecordName, Role, ScimGroup};
use only1mcp_domain::records::Keyed as _;
use only1mcp_domain::state::{State, Versioned};

use crate::change::Change;
use crate::people::person::update_subject;
use crate::people::{group_members, withdrawal};
use crate::records::{check_capacity, fits_row};
use crate::validate::{Check, filled, invalid};

/// Creates the records when the cluster reaches the feature level.
pub(crate) fn migrate(change: &mut Change<'_>, level_before: u32) {
    if level_before >= limits::FEATURE_LEVEL_DEFAULTS || !change.state.has_group_records() {
        return;
    }
    let before = change.state.clone();
    for tenant in before.tenants.keys() {
        let derived = before.with_derived_groups(tenant);
        of_tenant(&derived.plain.groups, tenant).for_each(|group| change.put(group.clone()));
        for old in of_tenant(&before.plain.providers, tenant) {
            // The records replace these mappings. A provider of tokens must have some.
            let mut new = old.clone();
            new.roles.retain(|key, role| {
                let mut groups = derived.groups_reported(old, key).into_iter();
                old.protocol() == Protocol::Tokens
                    || !groups.any(|group| group.role.as_ref().is_some_and(|own| own.as_str() == role))
            });
            forget_unmapped_names(change, &new);
            if new != *old {
                change.put(new);
            }
        }
    }
    change.policy_changed(None);
}

/// Stores a record on the gateway's own behalf. An existing one keeps its revision, so that a later change of the same
/// entry is not refused.
fn store(change: &mut Change<'_>, group: Group) -> Check {
    fits_row(&group)?;
    match change.state.plain.groups.get(&group.key()) {
        Some(old) if old.value == group => {}
        Some(old) => change.put_unchanged(Versioned { revision: old.revision, value: group }),
        None => {
            check_capacity::<Group>(change.state, &group.tenant)?;
            change.put(group);
        }
    }
    Ok(())
}

fn store_reported(change: &mut Change<'_>, provider: &Provider, names: &[&String]) -> Check {
    change.state.records_for_reported(provider, names).into_iter().try_for_each(|group| store(change, group))
}

/// Keeps the budgets and attributions that select `old` on the group, whatever its new names are. INVARIANT: P1
pub(crate) fn keep_budgets(state: &State, old: &Group, new: &mut Group) {
    if (&old.reported_as, &old.aliases) == (&new.reported_as, &new.aliases) {
        return;
    }
    for text in state.groups_in_use(&old.tenant) {
        if old.is_selected_by(text) && !new.is_selected_by(text) {
            new.aliases.push(text.to_owned());
        }
    }
}

/// Binds the text of a new budget or attribution to the group that it means now, which is created if there is none.
/// Errors: several groups have the name.
pub(crate) fn bind(change: &mut Change<'_>, tenant: &TenantId, text: &str) -> Check {
    let state = &*change.state;
    if !state.has_group_records() || text.contains('*') || !state.groups_referred_to(tenant, text).is_empty()
    {
        return Ok(());
    }
    let group = match state.groups_named(tenant, text).as_slice() {
        [] => match state.providers_reporting(tenant, text).as_slice() {
            [_, _, ..] => {
                let problem =
                    "is reported by several identity providers: create the group first, with its provider";
                return Err(invalid("group", problem));
            }
            providers => state.new_group(tenant, providers.first().map(|provider| &provider.id), text),
        },
        [group] => {
            Some(Group { aliases: [&group.aliases[..], &[text.to_owned()]].concat(), ..(*group).clone() })
        }
        several => {
            let ids: Vec<&str> = several.iter().map(|group| group.id.as_str()).collect();
            return Err(invalid(
                "group",
                format!("is the name of several groups: use one of {}", ids.join(", ")),
            ));
        }
    };
    group.map_or(Ok(()), |group| store(change, group))
}

/// Frees the text of a deleted budget or attribution, unless another one has it.
pub(crate) fn unbind(change: &mut Change<'_>, tenant: &TenantId, text: &str) {
    let state = change.state.clone();
    for group in
        state.groups_referred_to(tenant, text).into_iter().filter(|_| !state.is_group_text_used(tenant, text))
    {
        let mut group = group.clone();
        group.aliases.retain(|alias| alias != text);
        // A record that shrinks always fits.
        store(change, group).ok();
    }
}

/// Gives records to the groups of a login that a budget awaits, by name or by a pattern such as `team-*`.
pub(super) fn follow_login(change: &mut Change<'_>, provider: &Provider, reported: &[String]) -> Check {
    let (state, tenant) = (change.state.clone(), &provider.tenant);
    let mut awaited = state.groups_in_use(tenant);
    // `--each group` alone would otherwise count a call for hundreds of directory groups.
    awaited.retain(|text| *text != "*" && state.has_group_records());
    let patterns: Vec<&str> = awaited.iter().copied().filter(|text| text.contains('*')).collect();
    for name in reported.iter().take_while(|_| !awaited.is_empty()) {
        let is_unclaimed =
            |one: &&Group| one.provider.is_none() && one.role.is_none() && one.is_reported_as(name);
        let is_awaited = state.groups_named(tenant, name).iter().any(is_unclaimed)
            || patterns.iter().any(|pattern| matches_group(pattern, name));
        if is_awaited && filled("groups", name, limits::LABEL_BYTES_MAX).is_ok() {
            store_reported(change, provider, &[name])?;
        }
    }
    Ok(())
}

/// Follows the mappings of a provider that was created or changed.
pub(crate) fn follow_mappings(change: &mut Change<'_>, old: Option<&Provider>, new: &Provider) -> Check {
    if !change.state.has_group_records() {
        return Ok(());
    }
    old.into_iter().for_each(|old| group_members::take_unmapped_roles(change, old, new));
    forget_unmapped_names(change, new);
    for name in new.mapped_names() {
        if !change.state.is_current_name(new, name) {
            continue;
        }
        for mut group in change.state.records_for_reported(new, &[name]) {
            group.role = group.role.or_else(|| change.state.role_by_convention(new, [name]));
            store(change, group)?;
        }
    }
    let state = change.state.clone();
    for name in old.into_iter().flat_map(Provider::mapped_names).filter(|name| !new.maps_group(name)) {
        for group in state.groups_reported(new, name).into_iter().filter(|group| is_unused(&state, group)) {
            change.remove::<Group>(&group.key());
        }
    }
    Ok(())
}

/// A former name is kept only for the mapping that has it, so that it means the next group of that name afterwards.
fn forget_unmapped_names(change: &mut Change<'_>, provider: &Provider) {
    let has_unmapped = |group: &&ScimGroup| group.former_names.iter().any(|name| !provider.maps_group(name));
    let groups: Vec<ScimGroup> = change.state.scim_groups(provider).filter(has_unmapped).cloned().collect();
    for mut group in groups {
        group.former_names.retain(|name| provider.maps_group(name));
        change.put(group);
    }
}

/// Follows a SCIM group that was just stored. A rename moves the record, and what logins reported, to the new name.
pub(super) fn follow_scim(
    change: &mut Change<'_>,
    provider: &Provider,
    old: Option<&ScimGroup>,
    new: &ScimGroup,
) -> Check {
    let pairs =
        old.into_iter().flat_map(|old| [(&old.name, &new.name), (&old.external_id, &new.external_id)]);
    for (from, to) in
        pairs.filter(|(from, _)| !from.is_empty() && new.current_names().all(|name| name != *from))
    {
        let (state, to) = (change.state.clone(), if to.is_empty() { &new.name } else { to });
        for before in state.groups_reported(provider, from) {
            let mut group = before.clone();
            group.reported_as.retain(|name| name != from && name != to);
            group.reported_as.insert(0, to.clone());
            if group.name == *from {
                group.name.clone_from(to);
            }
            keep_budgets(&state, before, &mut group);
            store(change, group)?;
        }
        let [from, to] = [from, to].map(|name| provider.group_fingerprint(name));
        let subjects = records_of_tenant(&state.subjects, &provider.tenant);
        for ((tenant, id), _) in subjects.filter(|(_, subject)| subject.login_groups.contains(&from)) {
            update_subject(change, (tenant, id), |subject| {
                subject.login_groups.iter_mut().filter(|one| **one == from).for_each(|one| *one = to);
            });
        }
    }
    store_reported(change, provider, &Vec::from_iter(new.current_names()))
}

/// Detaches the records of a deleted SCIM group, so that the next group of its name gets nothing of theirs. A name that
/// the provider's own mappings have stays in force.
pub(super) fn follow_scim_deletion(change: &mut Change<'_>, provider: &Provider, old: &ScimGroup) -> Check {
    let state = change.state.clone();
    for group in state.groups_reported(provider, &old.name) {
        let is_mapped = state.mapping_keys_of(group).iter().any(|key| provider.maps_group(key));
        if !is_mapped && state.scim_groups_of(group).is_empty() {
            detach(change, group)?;
        }
    }
    Ok(())
}

/// Moves the groups of a deleted provider to the one that takes over its accounts. Without one they are detached, so that
/// a later provider with its id does not fill them.
pub(crate) fn follow_provider_deletion(change: &mut Change<'_>, provider: &Provider) {
    let state = change.state.clone();
    let successor = withdrawal::successor(&state, provider);
    let all = of_tenant(&state.plain.groups, &provider.tenant);
    for group in all.filter(|group| group.provider.as_ref() == Some(&provider.id)) {
        // A deletion must not fail. It could only if a member had too many grants, and their login would then say so.
        match successor {
            Some(successor) => hand_over(change, &state, group, successor).ok(),
            None => detach(change, group).ok(),
        };
    }
}

/// The group replaces the empty records that the successor's mappings or SCIM have made for it in the meantime.
fn hand_over(change: &mut Change<'_>, before: &State, group: &Group, successor: &Provider) -> Check {
    let mut new = Group { provider: Some(successor.id.clone()), ..group.clone() };
    let twins = group.reported_as.iter().flat_map(|name| before.groups_reported(successor, name));
    for twin in twins.filter(|twin| !has_settings(before, twin)) {
        let further: Vec<_> = twin.reported_as.iter().filter(|name| !new.is_reported_as(name)).collect();
        new.reported_as.extend(further.into_iter().cloned());
        change.remove::<Group>(&twin.key());
    }
    store(change, new.clone())?;
    group_members::follow_group(change, Some(group), &new)
}

fn detach(change: &mut Change<'_>, group: &Group) -> Check {
    if is_unused(change.state, group) {
        change.remove::<Group>(&group.key());
        return Ok(());
    }
    let new = Group { provider: None, ..group.clone() };
    store(change, new.clone())?;
    group_members::follow_group(change, Some(group), &new)
}

/// Whether somebody has given the group anything, or a file owns it.
fn has_settings(state: &State, group: &Group) -> bool {
    group.role.is_some()
        || state.is_referred_to(group)
        || !state.overrides_of(&group.tenant, group.account()).is_empty()
        || state.sources.contains_key(&RecordName::of::<Group>(&group.key(), &group.tenant))
}

/// Whether nothing is lost with the record.
fn is_unused(state: &State, group: &Group) -> bool {
    let provider = state.provider_of(group);
    !has_settings(state, group)
        && state.scim_groups_of(group).is_empty()
        && !provider.is_some_and(|provider| group.reported_as.iter().any(|name| provider.maps_group(name)))
}

/// A deleted group that SCIM still provisions gets an empty record, so that budgets with a pattern go on counting it.
pub(crate) fn restore_provisioned(change: &mut Change<'_>, deleted: &Group) {
    let state = change.state.clone();
    let Some(provider) = state.provider_of(deleted) else { return };
    for group in state.scim_groups_of(deleted) {
        // The deleted record has made room.
        store_reported(change, provider, &Vec::from_iter(group.current_names())).ok();
    }
}

/// Takes the tools and models of a deleted upstream from groups, and from the people who were given them one by one, so
/// that nobody gets those of the next upstream with its id.
pub(crate) fn follow_upstream_deletion(change: &mut Change<'_>, owner: &TenantId, upstream: &UpstreamId) {
    let (state, prefix) = (change.state.clone(), format!("{upstream}__"));
    let is_affected = |tenant: &TenantId| {
        tenant == owner
            || (owner.is_system() && !state.upstreams.contains_key(&(tenant.clone(), upstream.clone())))
    };
    let is_generated = |role: &&Role| {
        let is_personal = role.id.as_str().starts_with(Role::PERSONAL_PREFIX)
            && !state.sources.contains_key(&RecordName::of::<Role>(&role.key(), &role.tenant));
        is_personal || state.group_owning(&role.tenant, &role.id).is_some()
    };
    for tenant in state.tenants.keys().filter(|tenant| state.has_group_records() && is_affected(tenant)) {
        for old in of_tenant(&state.roles, tenant).filter(is_generated) {
            let mut role = old.clone();
            role.permissions
                .retain(|one| one.pattern().is_none_or(|items| !items.as_str().starts_with(&prefix)));
            if role != *old {
                change.put(role);
            }
        }
    }
}
