//! One assignment of a role to a principal, with its own conditions.

use crate::ids::{GrantId, PrincipalId, ProjectId, RoleId, TenantId};
use crate::lookup::{Lifetime, Lookup, count};
use crate::model::{CallConditions, Constraints, KindGroup, KindInfo, ReplayImpact, StandingApproval};
use crate::records::{CountBound, Record, constraints_bytes, sum, texts};
use crate::time::TimestampMs;

#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Grant {
    pub tenant: TenantId,
    pub id: GrantId,
    pub principal: PrincipalId,
    pub role: RoleId,
    /// Empty: every project. Otherwise the request must name one of these.
    pub projects: Vec<ProjectId>,
    /// Joined with those of the roles along the path.
    pub conditions: Constraints,
    /// Waives `mfa_required` along this grant's paths; only for service accounts, named in the audit.
    pub waive_mfa: bool,
    pub starts_at: Option<TimestampMs>,
    pub expires_at: Option<TimestampMs>,
    /// Such a grant must have an expiry.
    pub approves: Option<StandingApproval>,
    pub created_at: TimestampMs,
    pub created_by: String,
}

impl Grant {
    /// Whether the id is one that a group mapping generates.
    pub fn is_group_id(id: &str) -> bool {
        let digest = id.strip_prefix("login-").or_else(|| id.strip_prefix("scim-"));
        digest.is_some_and(|digest| digest.len() == 32 && digest.bytes().all(|byte| byte.is_ascii_hexdigit()))
    }

    pub fn is_from_group(&self) -> bool {
        Self::is_group_id(self.id.as_str())
    }

    pub fn is_in_force(&self, now: TimestampMs) -> bool {
        now.is_between(self.starts_at, self.expires_at)
    }
}

impl Record for Grant {
    const INFO: KindInfo = KindInfo::new("grant", "grant")
        .summary("Gives a role to a person or service account, permanently or for a time.")
        .listed(KindGroup::Access, 20)
        .columns("projects starts_at expires_at created_at created_by")
        .main("principal role starts_at expires_at projects")
        .impact(ReplayImpact::Scoped);
    /// The limit is per principal; `apply` checks it.
    const BOUND: CountBound = (|_| usize::MAX, "grants in one tenant");

    fn size_bytes(&self) -> usize {
        sum([
            texts([self.tenant.as_str(), self.id.as_str(), self.principal.as_str(), self.role.as_str()]),
            texts([&self.created_by]),
            texts(&self.projects),
            constraints_bytes(&self.conditions),
            self.approves.as_ref().map_or(0, |of| texts([of.rule.as_str(), of.tools.as_str()])),
        ])
    }

    fn call_conditions(&self) -> Option<&CallConditions> {
        self.conditions.calls.as_deref()
    }

    fn lifetime(&self) -> Option<Lifetime> {
        self.expires_at.map(Lifetime::Until)
    }

    fn index(lookup: &mut Lookup, old: Option<&Self>, new: Option<&Self>) {
        let by_holder = |grant: &Self| (grant.tenant.clone(), grant.principal.clone(), grant.id.clone());
        let by_role = |grant: &Self| (grant.tenant.clone(), grant.role.clone(), grant.id.clone());
        if let Some(old) = old {
            lookup.grants_of.remove(&by_holder(old));
            lookup.grants_to.remove(&by_role(old));
            count(&mut lookup.grants_per_role, &(old.tenant.clone(), old.role.clone()), false);
        }
        if let Some(new) = new {
            lookup.grants_of.insert(by_holder(new));
            lookup.grants_to.insert(by_role(new));
            count(&mut lookup.grants_per_role, &(new.tenant.clone(), new.role.clone()), true);
        }
    }
}
