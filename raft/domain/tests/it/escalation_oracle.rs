//! A naive account of effective rights: which of a few permissions somebody can use in each of a few situations.

use std::collections::BTreeSet;

use only1mcp_domain::State;
use only1mcp_domain::ids::{GrantId, RoleId};
use only1mcp_domain::lookup;
use only1mcp_domain::model::*;
use only1mcp_domain::time::TimestampMs;

use crate::apply_world::{role_id, tenant_id};

pub const PERMISSIONS: [&str; 7] = [
    "GlobalAdmin",
    "RoleAssign",
    "UserModify",
    "AuditExport",
    "ToolExecute(files__read)",
    "ServerCreate",
    "ServerModify",
];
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

fn included_in<'p>(permissions: impl Iterator<Item = &'p Permission>) -> Rights {
    let texts: Vec<String> = permissions.map(Permission::text).collect();
    PERMISSIONS
        .into_iter()
        .filter(|one| texts.iter().any(|text| text == one || text == "GlobalAdmin"))
        .collect()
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

    fn grants<'s>(&'s self, person: &'s str) -> impl Iterator<Item = &'s Grant> {
        let record =
            self.0.principals.values().map(|one| &one.value).find(|one| one.id.as_str() == person).unwrap();
        self.0.grants.values().map(|one| &one.value).filter(|grant| {
            grant.principal == record.id
                && record.enabled
                && grant.expires_at.is_none_or(|end| self.1.at < end)
                && self.holds(&grant.conditions)
                && (grant.projects.is_empty() || (self.1.project && !record.projects.is_empty()))
        })
    }

    /// The roles that count in full for a person, with or without a key.
    pub fn roles(&self, person: &str, key: Option<&ApiKey>) -> Vec<RoleId> {
        let mut roles = Vec::new();
        let counts = |grant: &&Grant| key.is_none_or(|key| !key.withheld_grants().contains(&grant.id));
        self.grants(person).filter(counts).for_each(|grant| self.add_role(&grant.role, &mut roles));
        roles
    }

    pub fn held_by_grant(&self, person: &str) -> BTreeSet<(GrantId, &'static str)> {
        let mut found = BTreeSet::new();
        for grant in self.grants(person) {
            let mut roles = Vec::new();
            self.add_role(&grant.role, &mut roles);
            found.extend(self.held(&roles).into_iter().map(|right| (grant.id.clone(), right)));
        }
        found
    }

    /// The parts of withheld grants that count for a key, with the permissions that their roles still have.
    fn kept<'k>(&self, key: &'k ApiKey) -> Vec<(&'k KeptRights, Rights)> {
        let mut found = Vec::new();
        for grant in self.grants(key.principal.as_str()) {
            let mut roles = Vec::new();
            self.add_role(&grant.role, &mut roles);
            for kept in key.kept().iter().filter(|kept| kept.grant == grant.id && roles.contains(&kept.role))
            {
                let of_role = self.held(std::slice::from_ref(&kept.role));
                found.push((kept, &of_role & &included_in(kept.permissions.iter())));
            }
        }
        found
    }

    pub fn held_by(&self, key: &ApiKey) -> Rights {
        let mut rights = self.held(&self.roles(key.principal.as_str(), Some(key)));
        rights.extend(self.kept(key).into_iter().flat_map(|(_, rights)| rights));
        rights
    }

    /// With all that the key can take under the conditions of `offered`.
    pub fn reachable_by(&self, key: &ApiKey, offered: &Self) -> Rights {
        let members = self.kept(key).into_iter().filter(|(kept, _)| kept.is_member);
        let members: Vec<RoleId> = members.map(|(kept, _)| kept.role.clone()).collect();
        &self.held_by(key) | &offered.reachable_as(&members, self.roles(key.principal.as_str(), Some(key)))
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
        included_in(found.flat_map(|role| &role.permissions))
    }

    /// With all that the roles can take, or approve for an accomplice. Such a request names no project.
    pub fn reachable(&self, roles: Vec<RoleId>) -> Rights {
        self.reachable_as(&[], roles)
    }

    fn reachable_as(&self, member_of: &[RoleId], mut roles: Vec<RoleId>) -> Rights {
        let offers = || self.0.plain.access_offers.values().map(|offer| &offer.value);
        for offer in offers().flat_map(|_| offers()) {
            let users = if offer.break_glass { &offer.askers } else { &offer.approvers.roles };
            if !self.1.project && users.iter().any(|id| roles.contains(id) || member_of.contains(id)) {
                offer.roles.iter().for_each(|id| self.add_role(id, &mut roles));
            }
        }
        self.held(&roles)
    }
}
