//! Gives a group several roles. A provider maps a group to one role, so the group gets a role of its own that inherits
//! the chosen ones. Later changes edit that role, and reach its members without another login.

use std::collections::{BTreeMap, BTreeSet};

use maud::{Markup, html};
use only1mcp_proto::admin as pb;
use only1mcp_proto::model as m;

use super::providers::providers;
use crate::context::Context;
use crate::error::ConsoleError;
use crate::list::WINDOW_ROWS;
use crate::params::segment;
use crate::people::role_name;
use crate::task::{self, Task};

/// The group that everyone who logs in belongs to.
pub(super) const EVERYONE: &str = "*";
pub(crate) const GROUP_ROLE_PREFIX: &str = "group-";

pub(super) fn group_name(group: &str) -> &str {
    if group == EVERYONE { "Everyone" } else { group }
}

/// The roles of a tenant.
#[derive(Default)]
pub(crate) struct Roles {
    /// With their revisions.
    all: BTreeMap<String, (m::Role, u64)>,
    /// The roles that belong to one group, and that no other mapping or role uses.
    of_groups: BTreeSet<String>,
}

impl Roles {
    pub(crate) async fn load(ctx: &Context) -> Result<Self, ConsoleError> {
        let mut all = BTreeMap::new();
        let mut request = pb::ListRolesRequest {
            tenant: ctx.tenant.clone(),
            page_size: WINDOW_ROWS,
            skip_generated: true,
            ..Default::default()
        };
        // The cluster bounds the roles of a tenant.
        loop {
            let page = ctx.admin.call(request.clone()).await?;
            let roles = page.records.into_iter().filter_map(|record| Some((record.role?, record.revision)));
            all.extend(roles.map(|(role, revision)| (role.id.clone(), (role, revision))));
            request.page_token = page.next_page_token;
            if request.page_token.is_empty() {
                return Ok(Self::new(all, &providers(ctx).await?));
            }
        }
    }

    fn new(all: BTreeMap<String, (m::Role, u64)>, providers: &[(m::Provider, u64)]) -> Self {
        let mut used: BTreeSet<&String> = all.values().flat_map(|(role, _)| &role.inherits_from).collect();
        let mut of_groups = BTreeSet::new();
        for (group, id) in providers.iter().flat_map(|(provider, _)| &provider.roles) {
            let is_named = all.get(id).is_some_and(|(role, _)| role.name == group_name(group));
            if used.insert(id) && is_named && id.starts_with(GROUP_ROLE_PREFIX) {
                of_groups.insert(id.clone());
            } else {
                of_groups.remove(id);
            }
        }
        Self { all, of_groups }
    }

    /// Returns the roles to choose from, the built-in ones first.
    pub(crate) fn choices(&self) -> Vec<&m::Role> {
        let all = self.all.values().map(|(role, _)| role);
        let mut choices: Vec<&m::Role> = all
            .filter(|role| !self.of_groups.contains(&role.id) && !role.id.starts_with("tools-of-"))
            .collect();
        choices.sort_by_key(|role| role.created_at_ms > 0);
        choices
    }

    pub(crate) fn name(&self, id: &str) -> String {
        self.all.get(id).map_or_else(|| id.to_owned(), |(role, _)| role_name(role))
    }

    pub(super) fn links(&self, ctx: &Context, ids: &BTreeSet<String>) -> Markup {
        html! {
            @for (position, id) in ids.iter().enumerate() {
                @if position > 0 { ", " }
                (ctx.anchor(&format!("roles/{}", segment(id)), html! { bdi { (self.name(id)) } }))
            }
        }
    }

    /// Returns the group's own role, if it has one.
    pub(super) fn own(&self, provider: &m::Provider, group: &str) -> Option<&(m::Role, u64)> {
        let id = provider.roles.get(group).filter(|id| self.of_groups.contains(*id))?;
        self.all.get(id).filter(|(role, _)| role.name == group_name(group))
    }

    /// Returns the roles that were chosen for the group.
    pub(super) fn chosen(&self, provider: &m::Provider, group: &str) -> BTreeSet<String> {
        match self.own(provider, group) {
            Some((role, _)) => role.inherits_from.iter().cloned().collect(),
            None => provider.roles.get(group).cloned().into_iter().collect(),
        }
    }

    /// Like [`Roles::chosen`], with the group's own role if that has permissions.
    pub(super) fn given_by(&self, provider: &m::Provider, group: &str) -> BTreeSet<String> {
        let own = self.own(provider, group).filter(|(role, _)| !role.permissions.is_empty());
        self.chosen(provider, group)
            .into_iter()
            .chain(own.map(|(role, _)| role.id.clone()))
            .filter(|id| self.all.contains_key(id))
            .collect()
    }

    /// Makes `chosen` the group's roles. The caller then saves `provider` in the same task.
    pub(super) async fn assign(
        &self,
        (ctx, task): (&Context, &mut Task<'_>),
        provider: &mut m::Provider,
        group: &str,
        chosen: BTreeSet<String>,
    ) -> Result<(), ConsoleError> {
        let mut inherits_from: Vec<String> = chosen.into_iter().collect();
        match self.own(provider, group) {
            Some((role, revision)) => {
                if is_granted_directly(ctx, &role.id).await? || is_offered(ctx, &role.id).await? {
                    task.warn(format!(
                        "The role {} is also granted or offered to people outside the group. This change applies to them too.",
                        role.id
                    ));
                } else if inherits_from.is_empty() && role.permissions.is_empty() {
                    provider.roles.remove(group);
                    task.delete("role", &role.id, *revision);
                    return Ok(());
                }
                inherits_from.retain(|id| *id != role.id);
                if inherits_from.is_empty() && !role.permissions.is_empty() {
                    task.warn(format!(
"The group keeps the tools and permissions that were given to it directly. Remove them on the page of the role {}.",
role.id
));
                }
                task.put(pb::record::Kind::Role(m::Role { inherits_from, ..role.clone() }), *revision);
            }
            None if inherits_from.is_empty() => drop(provider.roles.remove(group)),
            None => {
                let role = m::Role { inherits_from, ..self.new_role(&ctx.tenant, provider, group) };
                provider.roles.insert(group.to_owned(), role.id.clone());
                task.create(pb::record::Kind::Role(role));
            }
        }
        Ok(())
    }

    fn new_role(&self, tenant: &str, provider: &m::Provider, group: &str) -> m::Role {
        let stem = format!("{GROUP_ROLE_PREFIX}{}", task::slug(group_name(group), "members"));
        let is_free =
            |id: &String| !self.all.contains_key(id) && !provider.roles.values().any(|mapped| mapped == id);
        let mut ids =
            [stem.clone()].into_iter().chain((2..u32::MAX).map(|number| format!("{stem}-{number}")));
        m::Role {
            tenant: tenant.to_owned(),
            id: ids.find(is_free).unwrap_or_default(),
            name: group_name(group).to_owned(),
            description: format!(
                "The roles and tools of this group of the identity provider {}.",
                provider.id
            ),
            ..Default::default()
        }
    }
}

async fn is_offered(ctx: &Context, role: &str) -> Result<bool, ConsoleError> {
    let request = pb::ListRecordsRequest {
        kind: "access_offer".to_owned(),
        tenant: ctx.tenant.clone(),
        page_size: WINDOW_ROWS,
        ..Default::default()
    };
    let offers = ctx.admin.call(request).await?.records;
    Ok(offers.into_iter().filter_map(|known| known.record?.kind).any(|kind| match kind {
        pb::record::Kind::Plain(m::PlainRecord { kind: Some(m::plain_record::Kind::AccessOffer(offer)) }) => {
            offer.roles.iter().any(|id| id == role)
        }
        _ => false,
    }))
}

async fn is_granted_directly(ctx: &Context, role: &str) -> Result<bool, ConsoleError> {
    let mut request = pb::ListGrantsRequest {
        tenant: ctx.tenant.clone(),
        role: role.to_owned(),
        page_size: WINDOW_ROWS,
        ..Default::default()
    };
    loop {
        let page = ctx.admin.call(request.clone()).await?;
        let is_direct = page.records.iter().filter_map(|record| record.grant.as_ref()).any(|grant| {
            !grant.created_by.starts_with("provider ") && !grant.created_by.starts_with("scim ")
        });
        if is_direct || page.next_page_token.is_empty() {
            return Ok(is_direct);
        }
        request.page_token = page.next_page_token;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_shared_role_is_not_edited_for_one_group() {
        let role = m::Role {
            id: "group-a".into(),
            name: "a".into(),
            inherits_from: vec!["viewer".into()],
            ..Default::default()
        };
        for (groups, chosen) in [(&["a"][..], "viewer"), (&["a", "b"], "group-a"), (&["*", "a"], "group-a")] {
            let mapping = groups.iter().map(|group| ((*group).to_owned(), role.id.clone())).collect();
            let provider = m::Provider { roles: mapping, ..Default::default() };
            let roles = Roles::new([(role.id.clone(), (role.clone(), 1))].into(), &[(provider.clone(), 1)]);
            assert_eq!(Vec::from_iter(roles.chosen(&provider, "a")), [chosen]);
            assert_eq!(roles.new_role("acme", &provider, "A").id, "group-a-2");
        }
    }
}
