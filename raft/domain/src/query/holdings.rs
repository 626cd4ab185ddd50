//! The permissions that a principal holds by grants that are in force, without regard to context. The evaluator in
//! `decide` checks context too, so it never allows more than this.

use std::collections::BTreeSet;

use crate::ids::{PrincipalId, RoleId, TenantId, UpstreamId};
use crate::limits;
use crate::lookup::{of_tenant, role};
use crate::model::{Glob, Grant, Permission};
use crate::state::State;
use crate::time::TimestampMs;

/// The permissions of one principal, without regard to their conditions.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Holdings(BTreeSet<Permission>);

impl Holdings {
    /// Returns the permissions by the grants that are in force at `now`.
    pub fn of(state: &State, tenant: &TenantId, principal: &PrincipalId, now: TimestampMs) -> Self {
        Self::of_roles(state, tenant, &Self::roles(state, tenant, principal, now))
    }

    /// Returns the roles of the grants that are in force at `now`, and all that they inherit from.
    pub fn roles(
        state: &State,
        tenant: &TenantId,
        principal: &PrincipalId,
        now: TimestampMs,
    ) -> BTreeSet<RoleId> {
        grants(state, tenant, principal, now)
            .flat_map(|grant| reachable_roles(state, tenant, &grant.role))
            .collect()
    }

    pub fn everything() -> Self {
        Self([Permission::GlobalAdmin].into())
    }

    pub fn of_roles<'r>(
        state: &State,
        tenant: &TenantId,
        roles: impl IntoIterator<Item = &'r RoleId>,
    ) -> Self {
        let found = roles.into_iter().filter_map(|id| role(state, tenant, id));
        Self(found.flat_map(|role| role.permissions.iter().cloned()).collect())
    }

    /// Also includes grants that start later, because whoever gets a key of the principal will gain them.
    pub fn in_prospect(state: &State, tenant: &TenantId, principal: &PrincipalId, now: TimestampMs) -> Self {
        let ids = state.lookup.grants_of(tenant, principal);
        let all =
            ids.filter_map(|id| state.grants.get(&(tenant.clone(), id.clone())).map(|record| &record.value));
        let coming = all.filter(|grant| !is_past(grant.expires_at, now));
        let roles: BTreeSet<RoleId> =
            coming.flat_map(|grant| reachable_roles(state, tenant, &grant.role)).collect();
        Self::of_roles(state, tenant, &roles)
    }

    pub fn with(mut self, more: impl IntoIterator<Item = Permission>) -> Self {
        self.0.extend(more);
        self
    }

    pub fn iter(&self) -> impl Iterator<Item = &Permission> {
        self.0.iter()
    }

    /// Whether `permission` is held in the principal's own tenant.
    pub fn has(&self, permission: &Permission) -> bool {
        let any = |list: &[Permission]| list.iter().any(|p| self.0.contains(p));
        if any(&[Permission::GlobalAdmin, permission.clone()]) {
            return true;
        }
        match permission {
            Permission::ServerView | Permission::AuditView | Permission::CostView => {
                any(&[Permission::GlobalRead])
            }
            Permission::CostViewOwn => self.has(&Permission::CostView),
            Permission::ToolExecute(_) | Permission::ToolAll => self.has_every_tool(),
            Permission::ModelUse(_) | Permission::ProviderToolUse(_) => self.has_wider(permission),
            Permission::ToolView(glob) => {
                let execute = Permission::ToolExecute(glob.clone());
                any(&[Permission::GlobalRead, execute])
                    || self.has_every_tool()
                    || for_every_tool(Permission::ToolView).is_some_and(|p| self.0.contains(&p))
            }
            _ => false,
        }
    }

    /// Whether `permission` is for a part of what a held pattern of the form `prefix*` matches.
    pub fn has_wider(&self, permission: &Permission) -> bool {
        use Permission::{ModelUse, ProviderToolUse, ToolExecute, ToolView};
        self.0.iter().any(|held| match (held, permission) {
            (ToolExecute(wide), ToolExecute(part) | ToolView(part))
            | (ToolView(wide), ToolView(part))
            | (ModelUse(wide), ModelUse(part))
            | (ProviderToolUse(wide), ProviderToolUse(part)) => {
                let prefix = wide.as_str().strip_suffix('*').filter(|prefix| !prefix.contains('*'));
                prefix.is_some_and(|prefix| part.as_str().starts_with(prefix))
            }
            _ => false,
        })
    }

    pub fn count(&self) -> usize {
        self.0.len()
    }

    /// Whether the principal may see some item of `upstream`. `elsewhere`: an operator acts in another tenant, where only
    /// `GlobalAdmin` and `GlobalRead` count.
    pub fn sees_some_item_of(&self, upstream: &UpstreamId, elsewhere: bool) -> bool {
        let names_one = |glob: &Glob| glob.can_match_items_of(upstream);
        self.0.iter().any(|permission| match permission {
            Permission::GlobalAdmin | Permission::GlobalRead => true,
            Permission::ToolAll => !elsewhere,
            Permission::ToolExecute(glob) | Permission::ToolView(glob) => !elsewhere && names_one(glob),
            _ => false,
        })
    }

    fn has_every_tool(&self) -> bool {
        self.0.contains(&Permission::ToolAll)
            || for_every_tool(Permission::ToolExecute).is_some_and(|permission| self.0.contains(&permission))
    }

    /// Returns the first permission of `other` that is not held, as the feature level compares them.
    pub fn lacks<'o>(&self, other: &'o Self, level: u32) -> Option<&'o Permission> {
        let is_part = |permission| level >= limits::release_35::DELEGATION && self.has_wider(permission);
        other.0.iter().find(|permission| !self.has(permission) && !is_part(*permission))
    }
}

/// Returns the permission of this kind for every tool.
fn for_every_tool(kind: impl Fn(Glob) -> Permission) -> Option<Permission> {
    Glob::new("*").ok().map(kind)
}

/// The grants of a principal that are in force.
pub fn grants<'s>(
    state: &'s State,
    tenant: &'s TenantId,
    principal: &'s PrincipalId,
    now: TimestampMs,
) -> impl Iterator<Item = &'s Grant> {
    let ids = state.lookup.grants_of(tenant, principal);
    let found =
        ids.filter_map(|id| state.grants.get(&(tenant.clone(), id.clone())).map(|record| &record.value));
    found.filter(move |grant| grant.is_in_force(now))
}

/// Returns every role reachable from `start`, which is included. It stops growing past its bound, which no stored role
/// exceeds.
pub fn reachable_roles(state: &State, tenant: &TenantId, start: &RoleId) -> BTreeSet<RoleId> {
    let mut reached = BTreeSet::from([start.clone()]);
    let mut open = vec![start.clone()];
    while let Some(id) = open.pop() {
        let Some(role) = role(state, tenant, &id) else { continue };
        for parent in &role.inherits_from {
            if reached.len() <= limits::ROLE_CLOSURE_MAX && reached.insert(parent.clone()) {
                open.push(parent.clone());
            }
        }
    }
    reached
}

/// Whether the expiry time `end`, if any, has been reached.
pub fn is_past(end: Option<TimestampMs>, now: TimestampMs) -> bool {
    end.is_some_and(|at| now >= at)
}

/// Whether `system` has an enabled principal with `GlobalAdmin`.
pub fn has_administrator(state: &State) -> bool {
    let system = TenantId::system();
    of_tenant(&state.principals, &system).filter(|principal| principal.enabled).any(|principal| {
        Holdings::of(state, &system, &principal.id, state.log_time).has(&Permission::GlobalAdmin)
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn holding(permissions: &[&str]) -> Holdings {
        Holdings(permissions.iter().map(|text| Permission::parse(text).unwrap()).collect())
    }

    #[test]
    fn permission_covers_what_it_includes() {
        for (held, wanted, expected) in [
            ("GlobalAdmin", "GlobalAdmin", true),
            ("GlobalAdmin", "ToolExecute(x)", true),
            ("GlobalRead", "AuditView", true),
            ("GlobalRead", "AuditExport", false),
            ("GlobalRead", "RecordingView", false),
            ("GlobalRead", "GlobalAdmin", false),
            ("GlobalRead", "ToolView(a)", true),
            ("GlobalRead", "ToolExecute(a)", false),
            ("ToolAll", "ToolExecute(a__*)", true),
            ("ToolAll", "ToolView(a__*)", true),
            ("ToolExecute(*)", "ToolAll", true),
            ("ToolExecute(*)", "ToolExecute(a)", true),
            ("ToolExecute(a__*)", "ToolExecute(a__*)", true),
            // Patterns are compared as text; `has_wider` finds narrower ones.
            ("ToolExecute(a__*)", "ToolExecute(a__b)", false),
            ("ToolExecute(a__b)", "ToolExecute(a__*)", false),
            ("ToolExecute(a__b)", "ToolView(a__b)", true),
            ("ToolView(*)", "ToolView(a__b)", true),
            ("ToolView(*)", "ToolExecute(a__b)", false),
            ("UserModify", "UserCreate", false),
            ("RoleAssign", "RoleAssign", true),
        ] {
            let wanted_one = Permission::parse(wanted).unwrap();
            assert_eq!(holding(&[held]).has(&wanted_one), expected, "{held} -> {wanted}");
        }
    }

    #[test]
    fn upstream_is_seen_by_permission_for_one_of_its_items() {
        let github = UpstreamId::new("github").unwrap();
        for (held, expected) in [
            ("GlobalAdmin", (true, true)),
            ("GlobalRead", (true, true)),
            ("ToolAll", (true, false)),
            ("ToolView(github__search)", (true, false)),
            ("ToolExecute(github__*)", (true, false)),
            ("ToolExecute(git*)", (true, false)),
            ("ToolExecute(*__search)", (true, false)),
            ("ToolExecute(git)", (false, false)),
            ("ToolExecute(gitlab__*)", (false, false)),
            ("ToolExecute(github_*_x)", (true, false)),
            ("ServerView", (false, false)),
        ] {
            let held_one = holding(&[held]);
            let seen =
                (held_one.sees_some_item_of(&github, false), held_one.sees_some_item_of(&github, true));
            assert_eq!(seen, expected, "{held}");
        }
        assert!(!holding(&[]).sees_some_item_of(&github, false));
    }

    #[test]
    fn first_missing_permission_is_named() {
        let lacks =
            |held: &[&str], other: &[&str]| holding(held).lacks(&holding(other), 0).map(Permission::text);
        assert_eq!(lacks(&["UserModify"], &["UserModify"]), None);
        assert_eq!(lacks(&["UserModify"], &["UserModify", "RoleAssign"]).as_deref(), Some("RoleAssign"));
        assert_eq!(lacks(&[], &[]), None);
    }
}
