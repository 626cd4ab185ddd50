//! Warns when a role that is granted, mapped or inherited brings a deny rule for tools that its new members could call.

use std::collections::{BTreeMap, BTreeSet};

use only1mcp_domain::ids::{PrincipalId, RoleId, TenantId};
use only1mcp_domain::lookup::of_tenant;
use only1mcp_domain::model::{AnyRecord, DenyRule, DenySubject};
use only1mcp_domain::state::State;

use super::review::Review;
use crate::lint::{KnownTargets, RecordEdit, item_list};
use crate::tenant_records::{holders, names_item, with_inherited};

/// The roles of a principal, a group or a role's members, before and after a change.
type Membership = [BTreeSet<RoleId>; 2];

impl Review {
    pub(super) fn gained_denies(&self, tenant: &TenantId, edits: &[&RecordEdit]) -> Vec<String> {
        let (before, after, now) = (&*self.before.state, &*self.after, self.before.now);
        let is_live = |rule: &&DenyRule| !rule.observe && rule.expires_at.is_none_or(|end| end > now);
        let rules: Vec<(&RoleId, &DenyRule)> = of_tenant(&after.denies, tenant)
            .filter(is_live)
            .filter_map(|rule| match &rule.subject {
                DenySubject::Role(role) => Some((role, rule)),
                DenySubject::Everyone | DenySubject::Principal(_) => None,
            })
            .collect();
        if rules.is_empty() || !["deny", "grant"].iter().all(|kind| self.may_read(tenant, kind)) {
            return Vec::new();
        }
        let memberships = self.memberships(tenant, edits);
        if memberships.is_empty() {
            return Vec::new();
        }
        let known = KnownTargets::new(&*self.node, &self.after, tenant);
        let mut stopped = BTreeMap::<_, BTreeSet<String>>::new();
        for [old, new] in memberships.iter().take_while(|_| self.has_time()) {
            let (old, new) = (with_inherited(before, tenant, old), with_inherited(after, tenant, new));
            let applied = |rule: &&DenyRule| match &rule.subject {
                DenySubject::Everyone => true,
                DenySubject::Role(role) => old.contains_key(role),
                DenySubject::Principal(_) => false,
            };
            let was_callable = |item: &String| {
                old.values().any(|role| names_item(before, tenant, role, item))
                    && !of_tenant(&before.denies, tenant)
                        .filter(is_live)
                        .filter(applied)
                        .any(|rule| rule.when.is_none() && rule.tools.restricts(item))
            };
            let gained = rules.iter().filter(|(role, _)| new.contains_key(*role) && !old.contains_key(*role));
            for &(role, rule) in gained.take_while(|_| self.has_time()) {
                for item in known.items().filter(|item| rule.tools.restricts(item) && was_callable(item)) {
                    stopped.entry((&rule.id, role, rule.when.is_some())).or_default().insert(item);
                }
            }
        }
        let texts = stopped.into_iter().map(|((rule, role, is_conditional), items)| {
            let items = match self.may_name_items(tenant) {
                true => item_list(after, tenant, &items),
                false => "some tools or models".to_owned(),
            };
            let some = if is_conditional { "some of " } else { "" };
            format!(
                "deny {rule}: it also applies to those who now get the role {role}, so {some}their calls to {items} will be refused with explicit_deny. Give another role, or narrow the rule"
            )
        });
        texts.collect()
    }

    /// Returns the distinct memberships that the edits may change.
    pub(super) fn memberships(&self, tenant: &TenantId, edits: &[&RecordEdit]) -> BTreeSet<Membership> {
        let (before, after) = (&*self.before.state, &*self.after);
        let (mut roles, mut grantees, mut is_remapped) = (Vec::new(), Vec::new(), false);
        for edit in edits {
            for version in edit.versions() {
                if let AnyRecord::Grant(grant) = version {
                    grantees.push(&grant.principal);
                }
            }
            match (&edit.old, &edit.new) {
                (Some(AnyRecord::Role(old)), Some(AnyRecord::Role(new)))
                    if old.inherits_from != new.inherits_from =>
                {
                    roles.push(new.id.clone())
                }
                (_, Some(AnyRecord::Provider(_))) => is_remapped = true,
                _ => {}
            }
        }
        let mut found = BTreeSet::new();
        for id in &roles {
            found.insert([BTreeSet::from([id.clone()]), BTreeSet::from([id.clone()])]);
        }
        for id in grantees.into_iter().chain(holders(after, tenant, &roles)).take_while(|_| self.has_time()) {
            found.insert([before, after].map(|state| self.granted_roles(state, tenant, id)));
        }
        for new in after.login_providers(tenant).filter(|_| is_remapped || !roles.is_empty()) {
            let Some(old) = before.plain.providers.get(&(tenant.clone(), new.id.clone())) else { continue };
            let mappings = after.role_mappings(new).chain(before.role_mappings(&old.value));
            for group in mappings.map(|(name, _)| std::slice::from_ref(name)).take_while(|_| self.has_time())
            {
                found.insert([old.value.roles_of(before, group), new.roles_of(after, group)]);
            }
        }
        found
    }

    pub(super) fn granted_roles(
        &self,
        state: &State,
        tenant: &TenantId,
        principal: &PrincipalId,
    ) -> BTreeSet<RoleId> {
        let ids = state.lookup.grants_of(tenant, principal);
        ids.filter_map(|id| Some(&state.grants.get(&(tenant.clone(), id.clone()))?.value))
            .filter(|grant| grant.expires_at.is_none_or(|end| end > self.before.now))
            .map(|grant| grant.role.clone())
            .collect()
    }
}
