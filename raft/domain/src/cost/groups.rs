//! Finds the groups of a caller below feature level 37, where a group is a name. `groups/` has the later rules.
//!
//! SCIM reports all groups by name. Of a login, only fingerprints are stored, so those groups are found among the names
//! that records have. An administrator adds further members by granting them the role `group-…` that the group maps to.

use std::collections::BTreeSet;

use crate::ids::{PrincipalId, TenantId};
use crate::lookup::{self, members_of_tenant, of_tenant};
use crate::model::{Grant, Provider, Role};
use crate::state::State;

/// Whether a name matches a pattern, in which one `*` stands for any text.
pub fn matches_group(pattern: &str, name: &str) -> bool {
    match pattern.split_once('*') {
        Some((start, end)) => name.strip_prefix(start).is_some_and(|rest| rest.ends_with(end)),
        None => pattern == name,
    }
}

impl State {
    /// Returns the names and patterns of groups that a tenant's budgets and attributions have.
    pub fn groups_in_use<'s>(&'s self, tenant: &'s TenantId) -> BTreeSet<&'s str> {
        members_of_tenant(&self.lookup.groups_in_use, tenant).map(|(_, name, _)| name.as_str()).collect()
    }

    /// Returns the names of a principal's groups, sorted.
    pub(crate) fn group_names_of(&self, tenant: &TenantId, principal: &PrincipalId) -> Vec<String> {
        let wanted = &self.groups_in_use(tenant);
        let grants = self.lookup.grants_of(tenant, principal);
        let grants = grants.filter_map(|id| Some(&self.grants.get(&(tenant.clone(), id.clone()))?.value));
        let added: Vec<&str> =
            grants.filter(|grant| self.adds_member(grant)).map(|grant| grant.role.as_str()).collect();
        let mut all = BTreeSet::new();
        for provider in of_tenant(&self.plain.providers, tenant) {
            all.extend(self.groups_at(provider, principal, wanted));
            let mappings = provider.roles.iter().take_while(|_| !added.is_empty());
            for (key, _) in mappings.filter(|(key, role)| *key != "*" && added.contains(&role.as_str())) {
                let provisioned =
                    self.scim_groups(provider).find(|group| group.names().any(|name| name == key));
                all.insert(provisioned.map_or(key, |group| &group.name));
            }
        }
        all.into_iter().map(str::to_owned).collect()
    }

    /// Whether an administrator has added the grant's holder to a group with it.
    fn adds_member(&self, grant: &Grant) -> bool {
        grant.role.as_str().starts_with(Role::GROUP_PREFIX)
            && !grant.is_from_group()
            && grant.expires_at.is_none_or(|end| self.log_time < end)
    }

    fn groups_at<'s>(
        &'s self,
        provider: &'s Provider,
        principal: &PrincipalId,
        in_use: &BTreeSet<&'s str>,
    ) -> BTreeSet<&'s str> {
        let subject = self.subjects.get(&(provider.tenant.clone(), principal.clone()));
        let mut names = BTreeSet::new();
        if let Some(reported) = subject.map(|subject| &subject.login_groups).filter(|all| !all.is_empty()) {
            let has_pattern = in_use.iter().any(|name| name.contains('*'));
            let mapped = provider.roles.keys().chain(provider.projects.keys()).take_while(|_| has_pattern);
            let candidates = in_use.iter().copied().chain(mapped.map(String::as_str));
            names.extend(candidates.filter(|name| reported.contains(&provider.group_fingerprint(name))));
        }
        let Some(user) = self.scim_user(provider, principal) else { return names };
        // The last login can be months old, so SCIM decides for the groups that it knows.
        if !names.is_empty() {
            for group in self.scim_groups(provider) {
                names.retain(|name| group.names().all(|known| known != name));
            }
        }
        for group in user.value.groups.iter().filter_map(|id| self.scim_group(provider, id)) {
            names.insert(&group.value.name);
            names.extend(in_use.get(group.value.external_id.as_str()));
            // A renamed group stays in the budgets and attributions that only a former name matches.
            let is_lost = |name: &&str| {
                in_use.iter().any(|one| matches_group(one, name) && !matches_group(one, &group.value.name))
            };
            names.extend(group.value.former_names.iter().map(String::as_str).filter(is_lost));
        }
        names
    }

    /// Returns the subject under which `--each group` counts a group: its first name, so that renaming changes nothing.
    pub(crate) fn first_group_name<'s>(&'s self, tenant: &TenantId, name: &'s str) -> &'s str {
        let (renamed, owned) = (&self.lookup.renamed_groups, name.to_owned());
        let groups = lookup::of(renamed, tenant, &owned)
            .filter_map(|id| self.plain.scim_groups.get(&(tenant.clone(), id.clone())));
        groups.filter_map(|group| group.value.former_names.first()).next().map_or(name, String::as_str)
    }
}
