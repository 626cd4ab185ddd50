//! A naive account of effective rights: which of a few permissions somebody can use in each of a few situations.

use std::collections::BTreeSet;

use only1mcp_domain::State;
use only1mcp_domain::ids::RoleId;
use only1mcp_domain::lookup;
use only1mcp_domain::model::*;
use only1mcp_domain::time::TimestampMs;

use crate::apply_world::{role_id, tenant_id};

pub const PERMISSIONS: [&str; 5] =
    ["GlobalAdmin", "RoleAssign", "UserModify", "AuditExport", "ToolExecute(files__read)"];
pub const DAY_MS: u64 = 86_400_000;

pub type Rights = BTreeSet<&'static str>;

#[derive(Clone, Copy, Debug)]
pub struct Situation {
    pub at: TimestampMs,
    pub mfa: bool,
    pub office: bool,
    /// The request names the only project.
    pub project: bool,
}

/// Now, and after each expiry that the generator uses.
pub fn situations(now: TimestampMs) -> impl Iterator<Item = Situation> {
    [0, 5, 500].into_iter().flat_map(move |days| {
        let at = now.plus_ms(days * DAY_MS);
        (0..8).map(move |bits| Situation {
            at,
            mfa: bits & 1 != 0,
            office: bits & 2 != 0,
            project: bits & 4 != 0,
        })
    })
}

pub struct Oracle<'s>(pub &'s State, pub Situation);

impl Oracle<'_> {
    fn holds(&self, conditions: &Constraints) -> bool {
        (self.1.mfa || !conditions.mfa_required) && (self.1.office || conditions.ip_allowlist.is_none())
    }

    fn add_role(&self, id: &RoleId, roles: &mut Vec<RoleId>) {
        let role = lookup::role(self.0, &tenant_id("acme"), id).unwrap();
        if self.holds(&role.constraints) && !roles.contains(id) {
            roles.push(id.clone());
            role.inherits_from.iter().for_each(|parent| self.add_role(parent, roles));
        }
    }

    /// The roles that count for a person, with or without a key.
    pub fn roles(&self, person: &str, key: Option<&ApiKey>) -> Vec<RoleId> {
        let mut roles = Vec::new();
        let record =
            self.0.principals.values().map(|one| &one.value).find(|one| one.id.as_str() == person).unwrap();
        for grant in self.0.grants.values().map(|one| &one.value).filter(|one| one.principal == record.id) {
            if record.enabled
                && grant.expires_at.is_none_or(|end| self.1.at < end)
                && self.holds(&grant.conditions)
                && (grant.projects.is_empty() || (self.1.project && !record.projects.is_empty()))
                && key.is_none_or(|key| !key.withheld_grants().contains(&grant.id))
            {
                self.add_role(&grant.role, &mut roles);
            }
        }
        roles
    }

    /// The roles of somebody who logs in with every group.
    pub fn mapped_roles(&self) -> Vec<RoleId> {
        let mut roles = Vec::new();
        let mapped = self.0.plain.providers.values().flat_map(|provider| provider.value.roles.values());
        mapped.for_each(|id| self.add_role(&role_id(id), &mut roles));
        roles
    }

    pub fn held(&self, roles: &[RoleId]) -> Rights {
        let found = roles.iter().map(|id| lookup::role(self.0, &tenant_id("acme"), id).unwrap());
        let texts: Vec<String> = found.flat_map(|role| &role.permissions).map(Permission::text).collect();
        PERMISSIONS
            .into_iter()
            .filter(|one| texts.iter().any(|text| text == one || text == "GlobalAdmin"))
            .collect()
    }

    /// With all that the roles can take, or approve for an accomplice. Such a request names no project.
    pub fn reachable(&self, mut roles: Vec<RoleId>) -> Rights {
        let offers = || self.0.plain.access_offers.values().map(|offer| &offer.value);
        for offer in offers().flat_map(|_| offers()) {
            let users = if offer.break_glass { &offer.askers } else { &offer.approvers.roles };
            if !self.1.project && users.iter().any(|id| roles.contains(id)) {
                offer.roles.iter().for_each(|id| self.add_role(id, &mut roles));
            }
        }
        self.held(&roles)
    }
}
