//! Rules for tools in addition to roles: restrictions narrow access, denies forbid it.

use std::sync::Arc;

use crate::ids::{PrincipalId, RoleId, RuleId, TenantId};
use crate::limits;
use crate::lookup::{Lifetime, Lookup};
use crate::model::{Approvers, CallConditions, Glob, KindGroup, KindInfo, ReplayImpact};
use crate::records::references::{Reference, to_approvers, to_principals, to_roles};
use crate::records::{CountBound, Keyed as _, Record, conditions_bytes, sum, texts};
use crate::time::TimestampMs;

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum RatePeriod {
    Minute,
    Hour,
    Day,
}

/// The rate of calls of all callers together. It is a limit of the ledger (`ledger/limit.rs`).
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct RateLimit {
    pub count: u32,
    pub per: RatePeriod,
}

/// Opens the matching tools to members of certain roles only. The caller needs one of these roles, with its conditions
/// holding, in addition to a permission.
/// Source: specification, `tool_permissions`.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct ToolRestriction {
    pub tenant: TenantId,
    pub id: RuleId,
    pub tools: Glob,
    /// The calls that it concerns; `None`: all.
    pub when: Option<Arc<CallConditions>>,
    /// If it is empty, nobody may call the tools, unless `everyone` is set.
    pub allowed_roles: Vec<RoleId>,
    /// It requires no role, only an approval or a rate limit.
    pub everyone: bool,
    pub rate_limit: Option<RateLimit>,
    /// Each call needs an approval.
    pub require_approval: bool,
    pub approvers: Approvers,
    /// How long an approval lasts from the first call; 0: `limits::APPROVAL_MS`. Units: milliseconds.
    pub approval_ms: u64,
    /// Dry run: it refuses nothing, and records what it would refuse.
    pub observe: bool,
    pub description: String,
}

/// The callers that a deny rule applies to.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum DenySubject {
    Everyone,
    Principal(PrincipalId),
    /// Members of the role by any grant that is in force. Its conditions are ignored, so that nobody can avoid a
    /// deny by context.
    Role(RoleId),
}

/// Forbids the matching tools. It wins over every allow.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct DenyRule {
    pub tenant: TenantId,
    pub id: RuleId,
    pub tools: Glob,
    pub subject: DenySubject,
    /// The calls that it concerns; `None`: all.
    pub when: Option<Arc<CallConditions>>,
    pub starts_at: Option<TimestampMs>,
    pub expires_at: Option<TimestampMs>,
    /// Dry run: it refuses nothing, and records what it would refuse.
    pub observe: bool,
    pub description: String,
}

impl DenyRule {
    pub fn is_in_force(&self, now: TimestampMs) -> bool {
        now.is_between(self.starts_at, self.expires_at)
    }
}

impl Record for DenyRule {
    const INFO: KindInfo = KindInfo::new("deny", "deny rule")
        .summary("Forbids tools, whatever the caller's roles allow.")
        .listed(KindGroup::Access, 30)
        .columns("tools subject observe expires_at")
        .main("id tools description subject observe")
        .presets("subject=everyone")
        .impact(ReplayImpact::Scoped);
    const BOUND: CountBound = (limits::rules_per_tenant_max, "explicit denies in one tenant");

    fn size_bytes(&self) -> usize {
        let subject = match &self.subject {
            DenySubject::Everyone => 0,
            DenySubject::Principal(id) => texts([id]),
            DenySubject::Role(id) => texts([id]),
        };
        let own = [self.tenant.as_str(), self.id.as_str(), self.tools.as_str(), &self.description];
        sum([texts(own), subject, conditions_bytes(self.when.as_deref())])
    }

    fn call_conditions(&self) -> Option<&CallConditions> {
        self.when.as_deref()
    }

    fn lifetime(&self) -> Option<Lifetime> {
        self.expires_at.map(Lifetime::Until)
    }

    fn references(&self) -> Vec<Reference> {
        match &self.subject {
            DenySubject::Principal(id) => to_principals(&self.tenant, [id]),
            DenySubject::Role(_) | DenySubject::Everyone => Vec::new(),
        }
    }
}

impl Record for ToolRestriction {
    const INFO: KindInfo = KindInfo::new("restriction", "restriction")
        .summary("Reserves tools for certain roles, limits their rate, or requires approval.")
        .listed(KindGroup::Access, 40)
        .columns("tools allowed_roles require_approval rate_limit")
        .main("id tools description allowed_roles everyone require_approval rate_limit observe")
        .impact(ReplayImpact::Scoped);
    const BOUND: CountBound = (limits::rules_per_tenant_max, "tool restrictions in one tenant");

    fn size_bytes(&self) -> usize {
        let own = [self.tenant.as_str(), self.id.as_str(), self.tools.as_str(), &self.description];
        let when = conditions_bytes(self.when.as_deref());
        sum([texts(own), texts(&self.allowed_roles), when, self.approvers.size_bytes()])
    }

    fn call_conditions(&self) -> Option<&CallConditions> {
        self.when.as_deref()
    }

    fn index(lookup: &mut Lookup, old: Option<&Self>, new: Option<&Self>) {
        if let Some(old) = old {
            lookup.rated.remove(&old.key());
        }
        if let Some(new) = new.filter(|new| new.rate_limit.is_some()) {
            lookup.rated.insert(new.key());
        }
    }

    fn references(&self) -> Vec<Reference> {
        [to_roles(&self.tenant, &self.allowed_roles), to_approvers(&self.tenant, &self.approvers)].concat()
    }
}
