//! Lists groups. There is no record for a group that a provider reports only at login, so the list joins the SCIM
//! groups with the names in the providers' mappings.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Bound;

use imbl::OrdMap;
use only1mcp_domain::ids::{PrincipalId, RecordId, RoleId, TenantId};
use only1mcp_domain::model::{Provider, ScimGroup};
use only1mcp_domain::state::State;
use only1mcp_proto::admin as pb;

use crate::call::AdminCall;
use crate::core::Core;
use crate::error::AdminError;
use crate::page::Listing;
use crate::search::Search;
use crate::wire;

#[derive(Clone, Copy)]
struct Group<'s> {
    provider: &'s Provider,
    name: &'s str,
    scim: Option<&'s ScimGroup>,
}

impl Group<'_> {
    fn id(&self) -> &str {
        self.scim.map_or("", |group| group.id.as_str())
    }

    fn mapped(&self, mapping: &BTreeMap<String, String>) -> Vec<String> {
        let names = [self.name]
            .into_iter()
            .chain(self.scim.into_iter().flat_map(ScimGroup::names).map(String::as_str));
        names.filter_map(|name| mapping.get(name)).collect::<BTreeSet<_>>().into_iter().cloned().collect()
    }

    /// Page tokens hold this text, so its format must not change.
    fn position(&self) -> String {
        format!("{}\n{}\n{}\n{}", self.name.to_lowercase(), self.provider.id, self.name, self.id())
    }

    fn to_wire(self, state: &State) -> pb::GroupInfo {
        pb::GroupInfo {
            provider: self.provider.id.to_string(),
            id: self.id().to_owned(),
            name: self.name.to_owned(),
            roles: self.mapped(&self.provider.roles),
            projects: self.mapped(&self.provider.projects),
            members: self.scim.map_or(0, |group| state.lookup.members(&group.tenant, &group.id).len() as u64),
            added_members: Vec::new(),
            former_names: self.scim.map(|group| group.former_names.clone()).unwrap_or_default(),
        }
    }
}

fn groups_of<'s>(state: &'s State, provider: &'s Provider) -> Vec<Group<'s>> {
    let mut unmatched: BTreeSet<&String> = provider.roles.keys().chain(provider.projects.keys()).collect();
    let mut groups = Vec::new();
    for group in state.scim_groups(provider) {
        for name in group.names() {
            unmatched.remove(name);
        }
        groups.push(Group { provider, name: &group.name, scim: Some(group) });
    }
    groups.extend(unmatched.into_iter().map(|name| Group { provider, name, scim: None }));
    groups
}

/// Returns the ids of the members of the groups with this name, ascending.
pub(crate) fn members<'s>(state: &'s State, tenant: &'s TenantId, name: &'s str) -> Vec<&'s PrincipalId> {
    let (all, wanted) = (state.principals_of(tenant).map(|one| &one.id), BTreeSet::from([name]));
    all.filter(|id| state.groups_among(tenant, id, &wanted).contains(name)).collect()
}

fn added_members(state: &State, tenant: &TenantId, roles: &[String]) -> Vec<String> {
    let roles: Vec<RoleId> = roles.iter().filter_map(|id| RoleId::new(id).ok()).collect();
    let ids = roles.iter().flat_map(|role| state.lookup.grants_to(tenant, role));
    let grants = ids.filter_map(|id| Some(&state.grants.get(&(tenant.clone(), id.clone()))?.value));
    grants.filter(|grant| state.adds_member(grant)).map(|grant| grant.principal.to_string()).collect()
}

fn providers<'s>(state: &'s State, tenant: &TenantId) -> Result<Vec<&'s Provider>, AdminError> {
    let from = state.plain.providers.range((wire::start::<RecordId>(tenant, None)?, Bound::Unbounded));
    Ok(from.take_while(|((of, _), _)| of == tenant).map(|(_, record)| &record.value).collect())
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
    let state = &list.view.state;
    let all: Vec<_> =
        providers(state, &tenant)?.into_iter().flat_map(|provider| groups_of(state, provider)).collect();
    let names = || all.iter().map(|group| group.name).collect();
    let own = person.as_ref().map(|person| state.groups_among(&tenant, person, &names()));
    let chosen = all.iter().copied().filter(|group| {
        (message.id.is_empty() || group.id() == message.id)
            && (message.name.is_empty() || group.name == message.name)
            && own.as_ref().is_none_or(|own| own.contains(group.name))
            && (message.role.is_empty() || group.mapped(&group.provider.roles).contains(&message.role))
            && search.matches(&[group.name])
    });
    let key = |position: String| (only1mcp_text::sort_key(&position), position);
    let chosen: OrdMap<(String, String), Group<'_>> =
        chosen.map(|group| (key(group.position()), group)).collect();
    let start = list.after.clone().map(key).map_or(Bound::Unbounded, Bound::Excluded);
    let (rows, next_page_token) =
        list.take(&core.pins, &chosen, start, |_| true, |_| true, |(_, position)| position.clone());
    let mut groups: Vec<_> = rows.into_iter().map(|group| group.to_wire(state)).collect();
    for group in groups.iter_mut().filter(|_| !message.name.is_empty()) {
        group.added_members = added_members(state, &tenant, &group.roles);
    }
    Ok(pb::ListGroupsResponse {
        read: core.read_info(&list.view),
        groups,
        next_page_token,
        total: chosen.len() as u64,
    })
}
