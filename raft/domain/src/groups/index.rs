//! Finds groups by their names, their role and what a login reported.

use crate::ids::{RecordId, RoleId, TenantId};
use crate::limits::FEATURE_LEVEL_DEFAULTS;
use crate::lookup;
use crate::model::{Group, Provider, ScimGroup};
use crate::state::State;

#[derive(Clone, Copy)]
pub(super) enum By<'a> {
    /// One of [`Group::references_to_it`].
    Reference(&'a str),
    /// Its label, or what the provider reports.
    Name(&'a str),
    Role(&'a RoleId),
    /// See [`Provider::group_fingerprint`].
    Login(u64),
    /// Only groups that have a role.
    Provider(&'a RecordId),
}

impl By<'_> {
    fn text(self) -> String {
        match self {
            Self::Reference(text) => format!("reference {text}"),
            Self::Name(name) => format!("name {name}"),
            Self::Role(id) => format!("role {id}"),
            Self::Login(fingerprint) => format!("login {fingerprint}"),
            Self::Provider(id) => format!("provider {id}"),
        }
    }
}

/// Returns the texts under which the lookup lists a group.
pub(crate) fn texts_of(group: &Group) -> Vec<String> {
    let mut all: Vec<By<'_>> = group.references_to_it().map(By::Reference).collect();
    all.extend(group.reported_as.iter().chain([&group.name]).map(|name| By::Name(name)));
    all.extend(group.role.iter().map(By::Role));
    if let Some(provider) = &group.provider {
        all.extend(group.reported_as.iter().map(|name| By::Login(Provider::fingerprint_at(provider, name))));
        all.extend(group.role.is_some().then_some(By::Provider(provider)));
    }
    all.into_iter().map(By::text).collect()
}

impl State {
    pub fn has_group_records(&self) -> bool {
        self.feature_level() >= FEATURE_LEVEL_DEFAULTS
    }

    pub(super) fn groups_by(&self, tenant: &TenantId, by: By<'_>) -> Vec<&Group> {
        let text = by.text();
        lookup::of(&self.lookup.groups, tenant, &text)
            .filter_map(|id| self.group(tenant, id.as_str()))
            .collect()
    }

    pub fn group(&self, tenant: &TenantId, id: &str) -> Option<&Group> {
        Some(&self.plain.groups.get(&(tenant.clone(), RecordId::new(id).ok()?))?.value)
    }

    pub fn group_owning(&self, tenant: &TenantId, role: &RoleId) -> Option<&Group> {
        self.groups_by(tenant, By::Role(role)).pop()
    }

    /// Returns the groups that a text in a budget or attribution refers to. Only groups that shared their name before
    /// feature level 37 share such a text.
    pub fn groups_referred_to(&self, tenant: &TenantId, text: &str) -> Vec<&Group> {
        self.groups_by(tenant, By::Reference(text))
    }

    /// Returns the groups that have this label, or that a provider reports under this name.
    pub fn groups_named(&self, tenant: &TenantId, name: &str) -> Vec<&Group> {
        self.groups_by(tenant, By::Name(name))
    }

    /// Returns the groups that the provider reports under this name.
    pub fn groups_reported(&self, provider: &Provider, name: &str) -> Vec<&Group> {
        let mut found = self.groups_named(&provider.tenant, name);
        found.retain(|group| group.provider.as_ref() == Some(&provider.id) && group.is_reported_as(name));
        found
    }

    pub fn provider_of(&self, group: &Group) -> Option<&Provider> {
        Some(&self.plain.providers.get(&(group.tenant.clone(), group.provider.clone()?))?.value)
    }

    /// Returns the SCIM groups that supply the members of a group.
    pub fn scim_groups_of(&self, group: &Group) -> Vec<&ScimGroup> {
        let (mut found, provider) = (Vec::new(), self.provider_of(group));
        for name in &group.reported_as {
            let lower_case = name.to_ascii_lowercase();
            let ids = lookup::of(&self.lookup.groups_named, &group.tenant, &lower_case);
            let all = ids.filter_map(|id| Some(&self.scim_group(provider?, id.as_str())?.value));
            found.extend(all.filter(|one| one.name == *name));
        }
        found
    }
}
