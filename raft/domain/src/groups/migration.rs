//! Derives the records of the groups of release 36, which were names in SCIM groups, mappings and budgets.
//!
//! No grant, budget, attribution or account changes: each group gets the texts under which those know it.

use std::collections::{BTreeMap, BTreeSet};

use crate::cost::matches_group;
use crate::ids::{RoleId, TenantId};
use crate::lookup::{self, of_tenant};
use crate::model::{Group, Provider, Role};
use crate::state::{State, Versioned};

/// A group of release 36.
struct Earlier<'s> {
    provider: Option<&'s Provider>,
    /// The current names, of which the first is its label.
    reported_as: Vec<String>,
    former_names: &'s [String],
}

impl Earlier<'_> {
    fn names(&self) -> impl Iterator<Item = &String> {
        self.former_names.iter().chain(&self.reported_as)
    }
}

impl State {
    /// Returns a copy in which the tenant's groups have records, so that they can be read before an upgrade is finished.
    pub fn with_group_records(&self, tenant: &TenantId) -> Self {
        if self.has_group_records() { self.clone() } else { self.with_derived_groups(tenant) }
    }

    /// Returns a copy with the records that the tenant gets at feature level 37.
    pub fn with_derived_groups(&self, tenant: &TenantId) -> Self {
        let (mut state, in_use) = (self.clone(), self.groups_in_use(tenant));
        let all = self.earlier_groups(tenant, &in_use);
        let patterns: Vec<&str> = in_use.iter().copied().filter(|text| text.contains('*')).collect();
        let mut namesakes = BTreeMap::<_, usize>::new();
        all.iter().for_each(|one| *namesakes.entry(one.names().next()).or_default() += 1);
        for earlier in &all {
            let (Some(first_name), Some(name)) = (earlier.names().next(), earlier.reported_as.first()) else {
                continue;
            };
            let provider = earlier.provider.map(|provider| &provider.id);
            let mut used = BTreeSet::new();
            for name in earlier.names().filter(|name| *name != Group::EVERYBODY) {
                used.extend(in_use.get(name.as_str()).copied());
                used.extend(patterns.iter().copied().filter(|pattern| matches_group(pattern, name)));
            }
            // Namesakes keep the budgets that they share, and get ids by which new budgets can tell them apart.
            let is_shared = namesakes.get(&Some(first_name)) > Some(&1) && !used.is_empty();
            let at = provider.filter(|_| is_shared).map(|provider| format!("{name} {provider}"));
            let Some(new) = state.new_group(tenant, provider, at.as_ref().unwrap_or(name)) else { continue };
            let mut group = Group { name: name.clone(), reported_as: earlier.reported_as.clone(), ..new };
            if !used.is_empty() {
                group.account.clone_from(first_name);
            }
            used.retain(|text| !group.is_selected_by(text));
            group.aliases = used.into_iter().map(str::to_owned).collect();
            group.role =
                earlier.provider.and_then(|provider| state.role_by_convention(provider, earlier.names()));
            state.set(Versioned { revision: 0, value: group });
        }
        state
    }

    /// Returns the role `group-…` to which the provider maps one of the names, unless a group owns it. Files that were
    /// exported before feature level 37 also describe groups this way.
    pub fn role_by_convention<'n>(
        &self,
        provider: &Provider,
        names: impl IntoIterator<Item = &'n String>,
    ) -> Option<RoleId> {
        let mut mapped = names.into_iter().filter_map(|name| RoleId::new(provider.roles.get(name)?).ok());
        mapped.find(|id| {
            id.as_str().starts_with(Role::GROUP_PREFIX)
                && lookup::role(self, &provider.tenant, id).is_some()
                && self.group_owning(&provider.tenant, id).is_none()
        })
    }

    fn earlier_groups<'s>(&'s self, tenant: &'s TenantId, in_use: &BTreeSet<&'s str>) -> Vec<Earlier<'s>> {
        let named = in_use.iter().copied().filter(|text| !text.contains('*'));
        let mut reporting: BTreeMap<&str, Vec<&Provider>> =
            named.map(|name| (name, self.providers_reporting(tenant, name))).collect();
        let unprovisioned = |provider, name: &str| Earlier {
            provider,
            reported_as: vec![name.to_owned()],
            former_names: &[],
        };
        let mut all = Vec::new();
        for provider in of_tenant(&self.plain.providers, tenant) {
            let budgeted = reporting.iter().filter(|(_, at)| at.iter().any(|one| one.id == provider.id));
            let mut names: BTreeSet<&str> = provider.mapped_names().map(String::as_str).collect();
            names.extend(budgeted.map(|(name, _)| *name));
            for group in self.scim_groups(provider) {
                for name in group.names() {
                    names.remove(name.as_str());
                }
                let reported_as = group.current_names().cloned().collect();
                all.push(Earlier {
                    provider: Some(provider),
                    reported_as,
                    former_names: &group.former_names,
                });
            }
            all.extend(names.into_iter().map(|name| unprovisioned(Some(provider), name)));
        }
        for name in all.iter().flat_map(Earlier::names) {
            reporting.remove(name.as_str());
        }
        all.extend(reporting.into_keys().map(|name| unprovisioned(None, name)));
        all
    }
}
