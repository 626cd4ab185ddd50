//! Warns when a change of roles frees somebody from a mask, deny, inspection or recording rule on tools that they can call,
//! or gives a tool to callers who are outside the rules of its present callers.

use std::collections::{BTreeMap, BTreeSet};

use only1mcp_domain::ids::{RoleId, TenantId};
use only1mcp_domain::lookup::of_tenant;
use only1mcp_domain::model::{AnyRecord, DenySubject, Glob, Role};
use only1mcp_domain::state::State;

use super::review::Review;
use crate::lint::{KnownTargets, RecordEdit, item_list};
use crate::tenant_records::{holders, names_item, with_inherited};

type Held<'s> = BTreeMap<&'s RoleId, &'s Role>;

struct Rule<'s> {
    kind: &'static str,
    id: &'s str,
    tools: &'s Glob,
    except_tools: &'s [Glob],
    /// Empty for everybody.
    roles: &'s [RoleId],
    except_roles: &'s [RoleId],
}

impl<'s> Rule<'s> {
    fn new(kind: &'static str, id: &'s str, tools: &'s Glob, roles: &'s [RoleId]) -> Self {
        Self { kind, id, tools, roles, except_tools: &[], except_roles: &[] }
    }

    fn covers(&self, item: &str) -> bool {
        self.tools.restricts(item) && !self.except_tools.iter().any(|tools| tools.allows(item))
    }

    fn binds(&self, held: &Held<'_>) -> bool {
        (self.roles.is_empty() || self.roles.iter().any(|id| held.contains_key(id)))
            && !self.except_roles.iter().any(|id| held.contains_key(id))
    }

    /// Describes the change of roles that lifts the rule, if there is one.
    fn lifted_by(&self, old: &Held<'_>, new: &Held<'_>) -> Option<String> {
        if !self.binds(old) || self.binds(new) {
            return None;
        }
        Some(match self.except_roles.iter().find(|id| new.contains_key(*id)) {
            Some(id) => format!("get the exempt role {id}"),
            None => format!("lose the role {}", self.roles.iter().find(|id| old.contains_key(*id))?),
        })
    }
}

fn allows(state: &State, tenant: &TenantId, held: &Held<'_>, item: &str) -> bool {
    held.values().any(|role| names_item(state, tenant, role, item))
}

impl Review {
    pub(super) fn lifted_rules(&self, tenant: &TenantId, edits: &[&RecordEdit]) -> Vec<String> {
        let (before, after) = (&*self.before.state, &*self.after);
        let rules = self.rules_by_role(tenant);
        if rules.is_empty() || !self.may_read(tenant, "grant") {
            return Vec::new();
        }
        let (mut known, mut lifted) = (None, BTreeMap::<_, BTreeSet<String>>::new());
        let memberships = self.memberships(tenant, edits);
        for [old, new] in
            memberships.iter().filter(|[old, _]| !old.is_empty()).take_while(|_| self.has_time())
        {
            let (old, new) = (with_inherited(before, tenant, old), with_inherited(after, tenant, new));
            for rule in rules.iter().take_while(|_| self.has_time()) {
                let Some(cause) = rule.lifted_by(&old, &new) else { continue };
                let known = known.get_or_insert_with(|| KnownTargets::new(&*self.node, after, tenant));
                for item in known.items().filter(|item| rule.covers(item)) {
                    if allows(after, tenant, &new, &item) {
                        lifted.entry((rule.kind, rule.id, cause.clone())).or_default().insert(item);
                    }
                }
            }
        }
        let readable = lifted.into_iter().filter(|((kind, ..), _)| self.may_read(tenant, kind));
        let texts = readable.map(|((kind, id, cause), items)| {
            let items = self.readable_items(tenant, &items);
            format!(
                "{kind} {id}: it no longer applies to those who {cause}, although their roles allow calls to {items}. Change the roles of the rule, or remove that access"
            )
        });
        texts.collect()
    }

    /// Reports the rules that cover an item for present callers, but not for those whom a changed role adds.
    pub(super) fn escaped_rules(&self, tenant: &TenantId, edits: &[&RecordEdit]) -> Vec<String> {
        let (before, after) = (&*self.before.state, &*self.after);
        let changed: Vec<RoleId> = edits
            .iter()
            .filter_map(|edit| match &edit.new {
                Some(AnyRecord::Role(role)) => Some(role.id.clone()),
                _ => None,
            })
            .collect();
        if changed.is_empty() || !["grant", "role"].iter().all(|kind| self.may_read(tenant, kind)) {
            return Vec::new();
        }
        let mut rules = self.rules_by_role(tenant);
        // A deny rule for a role is meant to set that role apart.
        rules
            .retain(|rule| rule.kind != "deny" && !rule.roles.is_empty() && self.may_read(tenant, rule.kind));
        if rules.is_empty() {
            return Vec::new();
        }
        let (known, members) =
            (KnownTargets::new(&*self.node, after, tenant), self.members(tenant, &changed));
        let mut texts = Vec::new();
        for rule in rules.iter().take_while(|_| self.has_time()) {
            let mut items = BTreeSet::<String>::new();
            for [old, new] in members.iter().take_while(|_| self.has_time()) {
                let (old, new) = (with_inherited(before, tenant, old), with_inherited(after, tenant, new));
                // `lifted_rules` reports those whom it bound, and an exemption is deliberate.
                if rule.binds(&old)
                    || rule.roles.iter().chain(rule.except_roles).any(|id| new.contains_key(id))
                {
                    continue;
                }
                items.extend(known.items().filter(|item| {
                    rule.covers(item)
                        && allows(after, tenant, &new, item)
                        && !allows(before, tenant, &old, item)
                }));
            }
            if items.is_empty() {
                continue;
            }
            let present = self.members(tenant, rule.roles);
            let bound: Held<'_> = present
                .iter()
                .map(|[old, _]| with_inherited(before, tenant, old))
                .filter(|held| rule.binds(held))
                .flatten()
                .collect();
            items.retain(|item| allows(before, tenant, &bound, item));
            if !items.is_empty() {
                let (kind, id, items) = (rule.kind, rule.id, self.readable_items(tenant, &items));
                texts.push(format!(
                    "{kind} {id}: it covers present callers of {items}, but not those who now get access. Add their role to the rule, or give them one of its roles"
                ));
            }
        }
        texts
    }

    /// Returns all roles, before and after the change, of each account and group that has one of `roles` afterwards.
    /// A role without members counts by itself.
    fn members(&self, tenant: &TenantId, roles: &[RoleId]) -> BTreeSet<[BTreeSet<RoleId>; 2]> {
        let (before, after) = (&*self.before.state, &*self.after);
        let mut found = BTreeSet::<[BTreeSet<RoleId>; 2]>::new();
        for id in holders(after, tenant, roles).take_while(|_| self.has_time()) {
            found.insert([before, after].map(|state| self.granted_roles(state, tenant, id)));
        }
        for provider in after.login_providers(tenant) {
            let old = before.plain.providers.get(&(tenant.clone(), provider.id.clone()));
            let groups = after.role_mappings(provider).map(|(name, _)| std::slice::from_ref(name));
            for group in groups.take_while(|_| self.has_time()) {
                let new = provider.roles_of(after, group);
                let is_member = with_inherited(after, tenant, &new).into_keys().any(|id| roles.contains(id));
                if is_member {
                    found.insert([old.map(|old| old.value.roles_of(before, group)).unwrap_or_default(), new]);
                }
            }
        }
        let held: BTreeSet<RoleId> = with_inherited(after, tenant, found.iter().flat_map(|[_, new]| new))
            .into_keys()
            .cloned()
            .collect();
        for id in roles.iter().filter(|id| !held.contains(*id)) {
            found.insert([BTreeSet::from([id.clone()]), BTreeSet::from([id.clone()])]);
        }
        found
    }

    fn readable_items(&self, tenant: &TenantId, items: &BTreeSet<String>) -> String {
        match self.may_name_items(tenant) {
            true => item_list(&self.after, tenant, items),
            false => "some tools or models".to_owned(),
        }
    }

    /// Returns the rules that depend on the caller's roles.
    fn rules_by_role<'s>(&'s self, tenant: &'s TenantId) -> Vec<Rule<'s>> {
        let (plain, mut rules) = (&self.after.plain, Vec::new());
        for one in of_tenant(&plain.masks, tenant) {
            let rule = Rule::new("mask", one.id.as_str(), &one.tools, &one.roles);
            rules.push(Rule { except_roles: &one.except_roles, ..rule });
        }
        for one in of_tenant(&plain.inspection_rules, tenant) {
            let rule = Rule::new("inspection_rule", one.id.as_str(), &one.tools, &one.roles);
            rules.push(Rule { except_roles: &one.except_roles, ..rule });
        }
        for one in of_tenant(&plain.recording_rules, tenant) {
            let rule = Rule::new("recording_rule", one.id.as_str(), &one.tools, &one.roles);
            rules.push(Rule { except_tools: &one.except_tools, ..rule });
        }
        for one in of_tenant(&self.after.denies, tenant) {
            if let DenySubject::Role(role) = &one.subject
                && !one.observe
                && one.expires_at.is_none_or(|end| end > self.before.now)
            {
                rules.push(Rule::new("deny", one.id.as_str(), &one.tools, std::slice::from_ref(role)));
            }
        }
        rules.retain(|rule| !rule.roles.is_empty() || !rule.except_roles.is_empty());
        rules
    }
}
