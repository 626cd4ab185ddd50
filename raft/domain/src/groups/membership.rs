//! Who is in a group, and which budgets and attributions therefore apply to them.

use std::collections::BTreeSet;

use super::index::By;
use crate::cost::matches_group;
use crate::ids::{PrincipalId, RecordId, TenantId};
use crate::lookup::{self, members_of_tenant, of_tenant};
use crate::model::{BudgetScope, Constraints, Grant, Group, Provider};
use crate::state::State;

impl State {
    /// Returns the ids of a principal's groups. Its cost depends on what the principal has, not on the tenant's groups.
    pub fn group_ids_of(&self, tenant: &TenantId, principal: &PrincipalId) -> BTreeSet<&RecordId> {
        let grants = self.lookup.grants_of(tenant, principal);
        let grants = grants.filter_map(|id| Some(&self.grants.get(&(tenant.clone(), id.clone()))?.value));
        let mut groups: Vec<&Group> = grants.filter_map(|grant| self.group_joined_by(grant)).collect();
        let subject = self.subjects.get(&(tenant.clone(), principal.clone()));
        for fingerprint in subject.iter().flat_map(|subject| &subject.login_groups) {
            let reported = self.groups_by(tenant, By::Login(*fingerprint));
            groups.extend(reported.into_iter().filter(|group| self.is_reported_by_login(group, principal)));
        }
        for provider in of_tenant(&self.plain.providers, tenant) {
            let user = self.scim_user(provider, principal).map(|user| &user.value);
            for id in user.iter().flat_map(|user| &user.groups) {
                let names =
                    self.scim_group(provider, id).into_iter().flat_map(|one| one.value.current_names());
                groups.extend(names.flat_map(|name| self.groups_reported(provider, name)));
            }
            if user.is_some_and(|user| user.active) || self.has_logged_in_at(provider, principal) {
                groups.extend(self.groups_reported(provider, Group::EVERYBODY));
            }
        }
        groups.into_iter().map(|group| &group.id).collect()
    }

    /// Whether the principal's latest login put them into the group. That can be long ago, so SCIM decides for the
    /// people and groups that it knows.
    pub fn is_reported_by_login(&self, group: &Group, principal: &PrincipalId) -> bool {
        let Some(provider) = self.provider_of(group) else { return false };
        let subject = self.subjects.get(&(group.tenant.clone(), principal.clone()));
        let is_reported = |name: &String| {
            name == Group::EVERYBODY
                || subject.is_some_and(|one| one.login_groups.contains(&provider.group_fingerprint(name)))
        };
        group.reported_as.iter().any(is_reported)
            && (self.scim_user(provider, principal).is_none() || self.scim_groups_of(group).is_empty())
    }

    /// Returns the fingerprints of the principal's groups at other providers, which a login at this one leaves alone.
    pub fn login_groups_elsewhere(&self, provider: &Provider, principal: &PrincipalId) -> Vec<u64> {
        let subject = self.subjects.get(&(provider.tenant.clone(), principal.clone()));
        let is_elsewhere = |fingerprint: &u64| {
            let groups = self.groups_by(&provider.tenant, By::Login(*fingerprint));
            groups.iter().any(|group| group.provider.as_ref() != Some(&provider.id))
        };
        subject.into_iter().flat_map(|subject| &subject.login_groups).copied().filter(is_elsewhere).collect()
    }

    /// Whoever has a group's role counts against its budgets, unless a provider maps other groups to that role too.
    fn group_joined_by(&self, grant: &Grant) -> Option<&Group> {
        let group = self.group_owning(&grant.tenant, &grant.role)?;
        let mut mapped = of_tenant(&self.plain.providers, &grant.tenant).flat_map(|one| one.roles.values());
        let is_ambiguous = grant.is_from_group() && mapped.any(|role| role == grant.role.as_str());
        (!is_ambiguous && grant.expires_at.is_none_or(|end| self.log_time < end)).then_some(group)
    }

    /// Returns the grants of the members that no provider reported.
    pub fn added_members(&self, group: &Group) -> Vec<&Grant> {
        let ids = group.role.iter().flat_map(|role| self.lookup.grants_to(&group.tenant, role));
        let grants = ids.filter_map(|id| Some(&self.grants.get(&(group.tenant.clone(), id.clone()))?.value));
        grants.filter(|grant| !grant.is_from_group() && self.group_joined_by(grant).is_some()).collect()
    }

    /// Returns the groups of a principal that count for budgets and attributions, sorted: ids, or names below feature
    /// level 37. Empty if no record of its tenant depends on groups.
    pub fn groups_of(&self, tenant: &TenantId, principal: &PrincipalId) -> Vec<String> {
        if members_of_tenant(&self.lookup.groups_in_use, tenant).next().is_none() {
            return Vec::new();
        }
        if !self.has_group_records() {
            return self.group_names_of(tenant, principal);
        }
        let groups =
            self.group_ids_of(tenant, principal).into_iter().filter_map(|id| self.group(tenant, id.as_str()));
        groups.filter(|group| self.counts_for_budgets(group)).map(|group| group.id.to_string()).collect()
    }

    /// The group of everybody counts only if it is named. Otherwise `--each group` would make the whole company share
    /// one amount.
    pub(super) fn counts_for_budgets(&self, group: &Group) -> bool {
        !group.is_reported_as(Group::EVERYBODY) || self.is_referred_to(group)
    }

    /// Whether a budget or attribution has this name or pattern of groups.
    pub fn is_group_text_used(&self, tenant: &TenantId, text: &str) -> bool {
        lookup::of(&self.lookup.groups_in_use, tenant, &text.to_owned()).next().is_some()
    }

    pub fn is_referred_to(&self, group: &Group) -> bool {
        group.references_to_it().any(|text| self.is_group_text_used(&group.tenant, text))
    }

    /// Whether the scope has no group, or selects this one of [`Self::groups_of`].
    pub fn covers_group(&self, tenant: &TenantId, scope: &BudgetScope, group: &str) -> bool {
        scope.group.as_ref().is_none_or(|text| match self.group(tenant, group) {
            Some(group) => group.is_selected_by(text),
            None => matches_group(text, group),
        })
    }

    /// Returns the texts that refer to some of [`Self::groups_of`], sorted.
    pub fn references_to_groups<'s>(&'s self, tenant: &TenantId, groups: &'s [String]) -> BTreeSet<&'s str> {
        let records = groups.iter().filter_map(|id| self.group(tenant, id));
        records.flat_map(Group::references_to_it).chain(groups.iter().map(String::as_str)).collect()
    }

    /// Returns the subject under which `--each group` counts the group with this id or name.
    pub fn group_account<'s>(&'s self, tenant: &TenantId, text: &'s str) -> &'s str {
        if !self.has_group_records() {
            return self.first_group_name(tenant, text);
        }
        let group = self.group(tenant, text).or_else(|| self.groups_meant(tenant, text).pop());
        group.map_or(text, Group::account)
    }

    /// Whether [`Self::groups_of`], the queries that take its result, and [`Self::groups_to_record`] return the same in
    /// both states. It may return false although they do.
    pub fn has_same_groups(&self, other: &Self) -> bool {
        let (in_use, records) = (&self.lookup.groups_in_use, &self.plain);
        (in_use.is_empty() && other.lookup.groups_in_use.is_empty() && !other.has_group_records())
            || (in_use.ptr_eq(&other.lookup.groups_in_use)
                && self.subjects.ptr_eq(&other.subjects)
                && self.grants.ptr_eq(&other.grants)
                && records.groups.ptr_eq(&other.plain.groups)
                && records.providers.ptr_eq(&other.plain.providers)
                && records.scim_users.ptr_eq(&other.plain.scim_users)
                && records.scim_groups.ptr_eq(&other.plain.scim_groups))
    }
}

impl Grant {
    /// Whether it gives its role without any limit, as an entry in a group's `members` does.
    pub fn is_unconditional(&self) -> bool {
        let is_timed = self.starts_at.is_some() || self.expires_at.is_some();
        !is_timed && !self.waive_mfa && self.projects.is_empty() && self.conditions == Constraints::default()
    }
}
