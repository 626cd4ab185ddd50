//! Says since when a grant is known to be unused. Reviewers revoke in bulk by this, so doubt counts as use.

use std::collections::BTreeSet;

use crate::apply::holdings::{grants, reachable_roles};
use crate::ids::{RoleId, TenantId};
use crate::lookup::of_tenant;
use crate::model::{DenySubject, Grant};
use crate::state::State;
use crate::time::TimestampMs;

impl State {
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
