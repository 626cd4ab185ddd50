//! One assignment of a role to a principal, with its own conditions.

use crate::ids::{GrantId, PrincipalId, ProjectId, RoleId, TenantId};
use crate::model::{Constraints, StandingApproval};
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
