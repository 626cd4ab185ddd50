//! Warns when a change of roles frees somebody from a mask, deny, inspection or recording rule on tools that they can call.

use std::collections::{BTreeMap, BTreeSet};

use only1mcp_domain::ids::{RoleId, TenantId};
use only1mcp_domain::model::{DenySubject, Glob, Role};

use super::review::Review;
use crate::policy::lint::{KnownTargets, RecordEdit, item_list};
use crate::policy::tenant_records::{names_item, of_tenant, with_inherited};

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
                let known = known.get_or_insert_with(|| KnownTargets::new(&self.core, after, tenant));
                for item in known.items().filter(|item| rule.covers(item)) {
                    if new.values().any(|role| names_item(after, tenant, role, &item)) {
                        lifted.entry((rule.kind, rule.id, cause.clone())).or_default().insert(item);
                    }
                }
            }
        }
        let readable = lifted.into_iter().filter(|((kind, ..), _)| self.may_read(tenant, kind));
        let texts = readable.map(|((kind, id, cause), items)| {
            let items = match self.may_name_items(tenant) {
                true => item_list(after, tenant, &items),
                false => "some tools or models".to_owned(),
            };
            format!(
                "{kind} {id}: it no longer applies to those who {cause}, although their roles allow calls to {items}. Change the roles of the rule, or remove that access"
            )
        });
        texts.collect()
    }

    /// Returns the rules that depend on the caller's roles.
    fn rules_by_role(&self, tenant: &TenantId) -> Vec<Rule<'_>> {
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
