//! Lists groups, with what they give.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Bound;

use imbl::OrdMap;
use only1mcp_domain::ids::{PrincipalId, TenantId};
use only1mcp_domain::lookup::of_tenant;
use only1mcp_domain::model::Group;
use only1mcp_domain::state::{State, Versioned};
use only1mcp_proto::admin as pb;

use crate::call::AdminCall;
use crate::core::Core;
use crate::error::AdminError;
use crate::page::Listing;
use crate::search::Search;
use crate::wire;

fn to_wire(state: &State, group: &Group, with_added: bool) -> pb::GroupInfo {
    let keys = state.mapping_keys_of(group);
    let projects = keys.iter().filter_map(|key| state.provider_of(group)?.projects.get(key));
    let provisioned = state.scim_groups_of(group);
    let members = provisioned.iter().flat_map(|one| state.lookup.members(&one.tenant, &one.id));
    let added = if with_added { state.added_members(group) } else { Vec::new() };
    let is_permanent =
        |id: &PrincipalId| added.iter().any(|one| one.principal == *id && one.expires_at.is_none());
    let mut ends: Vec<_> = added.iter().filter_map(|one| Some((&one.principal, one.expires_at?.0))).collect();
    ends.retain(|(id, _)| !is_permanent(id));
    // The latest end of each member comes last, and stays in the map.
    ends.sort();
    let references = BTreeSet::from_iter(group.references_to_it().filter(|text| !text.contains('*')));
    pb::GroupInfo {
        provider: group.provider.as_ref().map(ToString::to_string).unwrap_or_default(),
        id: group.id.to_string(),
        name: group.name.clone(),
        roles: state.roles_of_group(group).iter().map(ToString::to_string).collect(),
        projects: BTreeSet::from_iter(projects).into_iter().cloned().collect(),
        members: BTreeSet::from_iter(members).len() as u64,
        added_members: added.iter().map(|grant| grant.principal.to_string()).collect(),
        added_until: ends.into_iter().map(|(id, end)| (id.to_string(), end)).collect(),
        member_count: None,
        former_names: references
            .into_iter()
            .filter(|text| *text != group.id.as_str())
            .map(str::to_owned)
            .collect(),
        scim_id: provisioned.first().map(|one| one.id.to_string()).unwrap_or_default(),
        own_role: group.role.as_ref().map(ToString::to_string).unwrap_or_default(),
    }
}

/// Returns the ids of the members of the group with this id or name, ascending. Logins may have reported a group that has
/// no record yet.
pub(crate) fn members(stored: &State, tenant: &TenantId, text: &str) -> Vec<PrincipalId> {
    let mut state = stored.with_group_records(tenant);
    if state.groups_meant(tenant, text).is_empty() {
        for provider in stored.providers_reporting(tenant, text) {
            if let Some(value) = state.new_group(tenant, Some(&provider.id), text) {
                state.set(Versioned { revision: 0, value });
            }
        }
    }
    let groups = match state.group(tenant, text) {
        Some(group) if stored.groups_referred_to(tenant, text).len() == 1 => vec![group],
        _ => [state.groups_referred_to(tenant, text), state.groups_named(tenant, text)].concat(),
    };
    let is_member = |id: &&PrincipalId| {
        let own = state.group_ids_of(tenant, id);
        groups.iter().any(|group| own.contains(&group.id))
    };
    state.principals_of(tenant).map(|one| &one.id).filter(is_member).cloned().collect()
}

pub(crate) async fn list(
    core: &Core,
    call: &AdminCall,
    message: pb::ListGroupsRequest,
) -> Result<pb::ListGroupsResponse, AdminError> {
    let tenant = call.tenant(&message.tenant)?;
    let view = core.read(call, message.consistency, &tenant).await?;
    let search = Search::parse(&message.search)?;
    let person: Option<PrincipalId> = wire::optional_id("principal", &message.principal)?;
    let mut filters = vec![tenant.as_str(), &message.search, &message.principal, &message.id, &message.role];
    filters.extend(Some(message.name.as_str()).filter(|name| !name.is_empty()));
    let list = Listing::start(&core.pins, call, view, message.page_size, &message.page_token, &filters)?;
    let state = &list.view.state.with_group_records(&tenant);
    let own = person.as_ref().map(|person| state.group_ids_of(&tenant, person));
    let has_id = |group: &Group| {
        group.id.as_str() == message.id
            || state.scim_groups_of(group).iter().any(|one| one.id.as_str() == message.id)
    };
    let has_name = |group: &Group| {
        [group.id.as_str(), &group.name].contains(&&*message.name) || group.is_reported_as(&message.name)
    };
    let chosen = of_tenant(&state.plain.groups, &tenant).filter(|group| {
        (message.id.is_empty() || has_id(group))
            && (message.name.is_empty() || has_name(group))
            && own.as_ref().is_none_or(|own| own.contains(&group.id))
            && (message.role.is_empty() || state.roles_of_group(group).contains(message.role.as_str()))
            && search.matches(&[&group.name])
    });
    // Page tokens hold this text.
    let position = |group: &Group| format!("{}\n{}", group.name.to_lowercase(), group.id);
    let key = |position: String| (only1mcp_text::sort_key(&position), position);
    let chosen: OrdMap<(String, String), &Group> =
        chosen.map(|group| (key(position(group)), group)).collect();
    let start = list.after.clone().map(key).map_or(Bound::Unbounded, Bound::Excluded);
    let (rows, next_page_token) =
        list.take(&core.pins, &chosen, start, |_| true, |_| true, |(_, position)| position.clone());
    let with_added = !message.name.is_empty() || !message.id.is_empty();
    let mut counts = BTreeMap::<_, u64>::new();
    for principal in state.principals_of(&tenant).take_while(|_| message.count_members) {
        state
            .group_ids_of(&tenant, &principal.id)
            .into_iter()
            .for_each(|id| *counts.entry(id).or_default() += 1);
    }
    let counted = |group: &Group| pb::GroupInfo {
        member_count: message.count_members.then(|| counts.get(&group.id).copied().unwrap_or(0)),
        ..to_wire(state, group, with_added)
    };
    Ok(pb::ListGroupsResponse {
        read: core.read_info(&list.view),
        groups: rows.into_iter().copied().map(counted).collect(),
        next_page_token,
        total: chosen.len() as u64,
    })
}
