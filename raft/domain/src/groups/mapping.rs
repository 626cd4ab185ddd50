//! What the groups that a provider reports give: the roles of their records, and what the provider's own `roles` and
//! `projects` map them to.

use std::collections::BTreeSet;

use super::index::By;
use crate::ids::RoleId;
use crate::lookup;
use crate::model::{Group, Provider};
use crate::state::State;

impl State {
    /// Returns the keys of a provider's mappings that apply to somebody who is in the `reported` groups. A key stays with
    /// a group that SCIM renames, and does not pass to the next group of that name.
    pub fn mapping_keys(&self, provider: &Provider, reported: &[String]) -> BTreeSet<String> {
        let mut keys = BTreeSet::from([Group::EVERYBODY.to_owned()]);
        for name in reported {
            let ids = lookup::of(&self.lookup.renamed_groups, &provider.tenant, name);
            let renamed = ids.filter_map(|id| Some(&self.scim_group(provider, id.as_str())?.value));
            let mut is_taken = false;
            for group in renamed.take_while(|_| self.has_group_records()) {
                if group.name == *name {
                    keys.extend(group.former_names.iter().cloned());
                } else {
                    is_taken = true;
                }
            }
            keys.extend((!is_taken).then(|| name.clone()));
        }
        keys
    }

    /// Whether a key of the provider's mappings means the group that is now reported under that name.
    pub fn is_current_name(&self, provider: &Provider, key: &str) -> bool {
        self.mapping_keys(provider, &[key.to_owned()]).contains(key)
    }

    /// Returns the keys of its provider's mappings that apply to a group, and to not just everybody.
    pub fn mapping_keys_of(&self, group: &Group) -> BTreeSet<String> {
        let Some(provider) = self.provider_of(group) else { return BTreeSet::new() };
        let mut keys = self.mapping_keys(provider, &group.reported_as);
        keys.retain(|key| key != Group::EVERYBODY || group.is_reported_as(key));
        keys
    }

    /// Returns the roles that a group gives: its own, and those that its provider maps it to.
    pub fn roles_of_group(&self, group: &Group) -> BTreeSet<RoleId> {
        let keys = self.mapping_keys_of(group);
        let mapped = keys.iter().filter_map(|key| RoleId::new(self.provider_of(group)?.roles.get(key)?).ok());
        mapped.chain(group.role.clone()).collect()
    }

    /// Returns every name under which the provider can report a group that gives a role, with that role.
    pub fn role_mappings<'s>(
        &'s self,
        provider: &'s Provider,
    ) -> impl Iterator<Item = (&'s String, &'s str)> {
        let groups = self.groups_by(&provider.tenant, By::Provider(&provider.id));
        let own = groups.into_iter().flat_map(|group| {
            group.reported_as.iter().filter_map(move |name| Some((name, group.role.as_ref()?.as_str())))
        });
        provider.roles.iter().map(|(name, role)| (name, role.as_str())).chain(own)
    }
}
