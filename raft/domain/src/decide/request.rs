//! The request that the evaluator gets, and the decision that it returns.

use std::net::IpAddr;
use std::sync::Arc;

use crate::activity::ProviderToolAccess;
use crate::agent::AgentId;
use crate::decide::{ActiveRule, Arguments, Hints, Reason};
use crate::ids::{ApiKeyId, GrantId, PrincipalId, ProjectId, RecordId, Revision, RoleId, RuleId, TenantId};
use crate::model::{CallFlow, FlowLabels, Mask, Permission, SealMode};
use crate::time::{TimestampMs, Zones};

/// What the caller wants to do in `Request::tenant`.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Action<'a> {
    /// Call a tool or a model, get a prompt, read a resource: by exposed name (`upstream__name`).
    Execute(&'a str),
    /// See it in a list.
    View(&'a str),
    /// An administrative action, named by the permission it needs (none that carries a pattern).
    Administer(&'a Permission),
}

impl<'a> Action<'a> {
    /// The exposed name, where the action concerns an item.
    pub fn item(self) -> Option<&'a str> {
        match self {
            Self::Execute(item) | Self::View(item) => Some(item),
            Self::Administer(_) => None,
        }
    }
}

/// Facts about the request that no state holds. Judged once, by the admitting node.
#[derive(Clone, Copy)]
pub struct Context<'a> {
    /// Log time as this node estimates it.
    pub now: TimestampMs,
    pub ip: Option<IpAddr>,
    pub mfa: bool,
    pub project: Option<&'a ProjectId>,
    /// The virtual server that the request came through.
    pub server: Option<&'a RecordId>,
    pub zones: &'a dyn Zones,
    pub call: CallContext<'a>,
}

/// What is known about a call. By default nothing is known, and unknown facts count against the caller.
#[derive(Clone, Copy, Default)]
pub struct CallContext<'a> {
    /// `None` if they are not known. In lists that never counts against the caller.
    pub arguments: Option<&'a Arguments<'a>>,
    pub hints: Option<Hints>,
    /// The labels to which the caller's key is exposed; `None` if that is not known.
    pub exposure: Option<FlowLabels>,
    /// The agent that the caller's token names. That of a login takes precedence.
    pub agent: Option<&'a AgentId>,
    /// The restrictions under which this very call is approved.
    pub approved: &'a [RuleId],
    /// The types of the tools that the provider would run for a model call.
    pub provider_tools: &'a [String],
    pub unknown: UnspecifiedContext,
    /// Unknown facts are assumed to pass. Used only to query what could be allowed, never to admit a call.
    pub lenient: bool,
}

/// The parts of the context that a query leaves unspecified. Conditions ignore their values in [`Context`].
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct UnspecifiedContext {
    pub ip: bool,
    pub mfa: bool,
    pub project: bool,
    pub server: bool,
    /// The time of day and the weekday. Start and expiry times still use `now`.
    pub hour: bool,
    pub agent: bool,
}

impl UnspecifiedContext {
    pub const ALL: Self = Self { ip: true, mfa: true, project: true, server: true, hour: true, agent: true };
}

#[derive(Clone, Copy)]
pub struct Request<'a> {
    /// The resource's tenant. It differs from the caller's tenant only for operators.
    pub tenant: &'a TenantId,
    pub caller_tenant: &'a TenantId,
    pub principal: &'a PrincipalId,
    /// `None` when the caller came by client certificate or the local socket.
    pub key: Option<&'a ApiKeyId>,
    pub action: Action<'a>,
    pub context: Context<'a>,
}

/// The path that decided: from the grant along inheritance to the role that carries the permission.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct RolePath {
    pub grant: GrantId,
    /// Granted role first.
    pub roles: Vec<RoleId>,
}

/// Proof of an allow: what decided it, and what must be done with it.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Evidence {
    pub path: Arc<RolePath>,
    pub permission: Permission,
    pub revision: Revision,
    /// Obligation: when the response may leave the node.
    pub seal_mode: SealMode,
    /// The path's `mfa_required` was waived by its grant; named in the audit.
    pub mfa_waived: bool,
    /// Obligation: what is taken out of the response. By id.
    pub masks: Vec<Arc<Mask>>,
    /// Obligation: the inspection rules that the call must pass. Those that only observe are not listed.
    pub inspection_rules: Vec<Arc<ActiveRule>>,
    /// The restrictions with a `when` that apply, ascending.
    pub conditional: Vec<RuleId>,
    /// Obligation: what the admission records and checks for flow rules.
    pub flow: CallFlow,
    /// The rules that only observe and would have refused the call, ascending.
    pub observed: Vec<RuleId>,
    /// The provider tools of a model call, by type.
    pub provider_tools: Vec<ProviderToolAccess>,
}

#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Denial {
    pub reason: Reason,
    pub revision: Revision,
    /// The rule that decided, where it was one.
    pub rule: Option<RuleId>,
    /// The nearest path, where one covers the permission but a constraint failed.
    pub path: Option<Arc<RolePath>>,
    /// The condition on calls that failed, in words for the caller.
    pub clause: Option<String>,
}

impl Denial {
    /// What the caller can do about it. A key without a scope is refused for another cause, which the clause names.
    pub fn ask(&self) -> &str {
        self.clause.as_deref().filter(|_| self.reason == Reason::KeyScope).unwrap_or(self.reason.ask())
    }
}

#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Decision {
    Allow(Evidence),
    Deny(Denial),
}

impl Decision {
    pub fn is_allow(&self) -> bool {
        matches!(self, Self::Allow(_))
    }
}
