//! Makes the record of a group that a provider, a budget or an administrator names first.

use crate::hash::Sha3;
use crate::ids::{RecordId, RoleId, TenantId};
use crate::lookup::{self, of_tenant, records_of_tenant};
use crate::model::{Constraints, Group, Protocol, Provider, Role};
use crate::state::State;
use crate::time::TimestampMs;

/// How much of a name goes into a derived id.
const SLUG_CHARS: usize = 80;
const DIGEST_CHARS: usize = 8;

/// Returns the ASCII words of a name in lower case, joined by `-`. Persisted.
pub fn slug(name: &str) -> String {
    let words = name.split(|letter: char| !letter.is_ascii_alphanumeric()).filter(|word| !word.is_empty());
    words.collect::<Vec<_>>().join("-").to_ascii_lowercase().chars().take(SLUG_CHARS).collect()
}

impl State {
    /// Returns the groups that a person means by a text: those that it refers to, or else those with this name.
    pub fn groups_meant(&self, tenant: &TenantId, text: &str) -> Vec<&Group> {
        let referred = self.groups_referred_to(tenant, text);
        if referred.is_empty() { self.groups_named(tenant, text) } else { referred }
    }

    /// Returns a group without a role, whose id and account no other group has. It is not stored yet.
    pub fn new_group(&self, tenant: &TenantId, provider: Option<&RecordId>, name: &str) -> Option<Group> {
        let label = if name == Group::EVERYBODY { "Everybody who logs in" } else { name };
        let is_free = |text: &str| self.groups_referred_to(tenant, text).is_empty();
        let digest: String = Sha3::digest(name).to_string().chars().take(DIGEST_CHARS).collect();
        let base = Some(slug(label)).filter(|slug| !slug.is_empty()).unwrap_or_else(|| digest.clone());
        let suffixes = provider.map(ToString::to_string).into_iter();
        let suffixes = suffixes.chain((0..u32::MAX).map(|number| format!("{digest}{number}")));
        let ids = std::iter::once(base.clone()).chain(suffixes.map(|suffix| format!("{base}-{suffix}")));
        // A budget with another spelling does not mean this group.
        let ids = ids.filter(|id| is_free(id) && (id == name || !self.is_group_text_used(tenant, id)));
        let id = ids.filter_map(|id| RecordId::new(id).ok()).next()?;
        let is_account = name != id.as_str() && name != Group::EVERYBODY && is_free(name);
        Some(Group {
            tenant: tenant.clone(),
            id,
            name: name.to_owned(),
            provider: provider.cloned(),
            reported_as: vec![name.to_owned()],
            role: None,
            account: if is_account { name.to_owned() } else { String::new() },
            aliases: Vec::new(),
        })
    }

    /// Returns the records of the group that a provider reports under these names, as they should be stored. A group
    /// without a provider is taken over only if it gives nothing: a budget has named it in advance.
    pub fn records_for_reported(&self, provider: &Provider, names: &[&String]) -> Vec<Group> {
        let Some(first) = names.first() else { return Vec::new() };
        let known = names.iter().flat_map(|name| self.groups_reported(provider, name));
        let awaited = names.iter().flat_map(|name| {
            let named = self.groups_named(&provider.tenant, name).into_iter();
            named.filter(|one| one.provider.is_none() && one.role.is_none() && one.is_reported_as(name))
        });
        let mut groups: Vec<Group> = known.chain(awaited).cloned().collect();
        groups.sort_by(|one, other| one.id.cmp(&other.id));
        groups.dedup();
        if groups.is_empty() {
            groups.extend(self.new_group(&provider.tenant, Some(&provider.id), first));
        }
        for group in &mut groups {
            group.provider = Some(provider.id.clone());
            for name in names {
                if !group.is_reported_as(name) {
                    group.reported_as.push((*name).clone());
                }
            }
            // A group that was known only by its id at the provider.
            if names.contains(&&group.name) {
                group.name.clone_from(first);
            }
        }
        groups
    }

    /// Returns the providers to which a group without a record may belong: the only one that reports groups, or else
    /// those at which somebody's latest login reported it.
    pub fn providers_reporting<'s>(&'s self, tenant: &'s TenantId, name: &str) -> Vec<&'s Provider> {
        let all = of_tenant(&self.plain.providers, tenant);
        let mut providers: Vec<_> = all.filter(|one| one.protocol() != Protocol::Password).collect();
        if providers.len() > 1 {
            providers.retain(|provider| {
                let fingerprint = provider.group_fingerprint(name);
                records_of_tenant(&self.subjects, tenant)
                    .any(|(_, one)| one.login_groups.contains(&fingerprint))
            });
        }
        providers
    }

    /// Returns an empty role for a group, with the id `group-ID` unless that is taken. It is not stored yet.
    pub fn new_role_of(&self, group: &Group) -> Option<Role> {
        let base = format!("{}{}", Role::GROUP_PREFIX, slug(group.id.as_str()));
        let numbered = (2..u32::MAX).map(|number| format!("{base}-{number}"));
        let mut ids = std::iter::once(base.clone()).chain(numbered).filter_map(|id| RoleId::new(id).ok());
        let is_free = |id: &RoleId| lookup::role(self, &group.tenant, id).is_none();
        let name = if group.name == Group::EVERYBODY { "Everybody who logs in" } else { &group.name };
        Some(Role {
            tenant: group.tenant.clone(),
            id: group.role.clone().or_else(|| ids.find(is_free))?,
            name: name.to_owned(),
            description: "The roles, tools and models of one group.".to_owned(),
            permissions: Vec::new(),
            inherits_from: Vec::new(),
            constraints: Constraints::default(),
            created_at: TimestampMs(0),
            created_by: String::new(),
        })
    }
}
