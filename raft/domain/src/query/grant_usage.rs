//! When grants were last used, and which of their permissions never were.

use std::collections::BTreeSet;

use crate::ids::{RoleId, TenantId};
use crate::limits;
use crate::lookup::{of_tenant, role};
use crate::model::{DenySubject, Grant, GrantUsage, Permission};
use crate::query::holdings::{grants, reachable_roles};
use crate::state::State;
use crate::time::TimestampMs;

impl State {
    pub fn grant_last_used(&self, grant: &Grant) -> Option<TimestampMs> {
        self.grant_activity.of(grant)?.last_used_at
    }

    pub fn grant_usage(&self, grant: &Grant) -> GrantUsage {
        let Some(since) = self.grant_activity.since else { return GrantUsage::default() };
        let mut recorded = permissions_of(self, grant);
        recorded.retain(|permission| is_recorded(permission));
        let used =
            self.grant_activity.of(grant).map_or(&[][..], |activity| activity.used_permissions.as_slice());
        let is_unused = |permission: &&Permission| {
            used.len() < limits::USED_PERMISSIONS_MAX && used.binary_search(&fingerprint(permission)).is_err()
        };
        GrantUsage {
            is_recorded: !recorded.is_empty(),
            recorded_since: Some(since).filter(|since| *since > grant.created_at),
            last_used_at: self.grant_last_used(grant),
            unused_permissions: recorded.into_iter().filter(is_unused).cloned().collect(),
        }
    }

    /// Returns the roles that the tenant's rules name. Their members are treated differently, although no call names
    /// that grant.
    pub fn roles_in_rules(&self, tenant: &TenantId) -> BTreeSet<RoleId> {
        let mut roles = BTreeSet::new();
        for rule in of_tenant(&self.denies, tenant) {
            if let DenySubject::Role(role) = &rule.subject {
                roles.insert(role.clone());
            }
        }
        for rule in of_tenant(&self.restrictions, tenant) {
            roles.extend(rule.allowed_roles.iter().chain(&rule.approvers.roles).cloned());
        }
        for rule in of_tenant(&self.plain.inspection_rules, tenant) {
            roles.extend(rule.roles.iter().chain(&rule.except_roles).chain(&rule.approvers.roles).cloned());
        }
        for mask in of_tenant(&self.plain.masks, tenant) {
            roles.extend(mask.roles.iter().chain(&mask.except_roles).cloned());
        }
        for rule in of_tenant(&self.plain.recording_rules, tenant) {
            roles.extend(rule.roles.iter().cloned());
        }
        for offer in of_tenant(&self.plain.access_offers, tenant) {
            roles.extend(offer.approvers.roles.iter().cloned());
        }
        roles
    }

    /// Whether the grant's role is one of `roles`, or inherits from one.
    pub fn grant_gives_any(&self, grant: &Grant, roles: &BTreeSet<RoleId>) -> bool {
        reachable_roles(self, &grant.tenant, &grant.role).iter().any(|role| roles.contains(role))
    }

    /// Returns the latest of the grant's last use, its start, and the start of recording; `None` if its use is not
    /// recorded. A grant of one of `roles_in_rules` counts as used whenever its holder uses any grant.
    pub fn grant_idle_since(&self, grant: &Grant, roles_in_rules: &BTreeSet<RoleId>) -> Option<TimestampMs> {
        let usage = self.grant_usage(grant);
        if !usage.is_recorded {
            return None;
        }
        let mut times =
            vec![Some(grant.created_at), grant.starts_at, usage.recorded_since, usage.last_used_at];
        if self.grant_gives_any(grant, roles_in_rules) {
            let held = grants(self, &grant.tenant, &grant.principal, self.log_time);
            times.extend(held.map(|other| self.grant_last_used(other)));
        }
        times.into_iter().flatten().max()
    }
}

/// Lists and most administrative reads never reach the log, so it is unknown whether these permissions are used.
fn is_recorded(permission: &Permission) -> bool {
    use Permission::{CostView, CostViewOwn, GlobalRead, ServerView, ToolView};
    !matches!(permission, GlobalRead | ServerView | ToolView(_) | CostView | CostViewOwn)
}

pub fn permissions_of<'s>(state: &'s State, grant: &Grant) -> BTreeSet<&'s Permission> {
    let roles = reachable_roles(state, &grant.tenant, &grant.role);
    roles.iter().filter_map(|id| role(state, &grant.tenant, id)).flat_map(|role| &role.permissions).collect()
}

/// FNV-1a of the permission's name and pattern. Persisted.
pub fn fingerprint(permission: &Permission) -> u64 {
    let pattern = match permission {
        Permission::ToolExecute(glob) | Permission::ModelUse(glob) | Permission::ProviderToolUse(glob) => {
            glob.as_str()
        }
        _ => "",
    };
    let bytes = permission.name().bytes().chain(pattern.bytes());
    bytes.fold(0xcbf2_9ce4_8422_2325, |hash, byte| (hash ^ u64::from(byte)).wrapping_mul(0x0100_0000_01b3))
}
