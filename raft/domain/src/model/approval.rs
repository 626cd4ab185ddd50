//! Approval requests: for one call, for temporary access to a role or a tool, or for more of a budget.

use crate::agent::AgentId;
use crate::ids::{ApiKeyId, Digest, GrantId, PrincipalId, RecordId, RoleId, RuleId, TenantId};
use crate::ledger::BudgetIncrease;
use crate::limits;
use crate::lookup::{Lookup, set_member};
use crate::model::{Confidential, ExposingCall, Glob, KindGroup, KindInfo, Permission, ReplayImpact};
use crate::records::{CountBound, Keyed as _, LINE_BYTES, Record, sum, texts};
use crate::time::TimestampMs;

/// Who may decide. If no role or principal is named, anyone with [`ApprovalSubject::deciding_permission`].
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Approvers {
    pub roles: Vec<RoleId>,
    pub principals: Vec<PrincipalId>,
    /// Service accounts that relay a decision made elsewhere, such as in a ticket.
    pub relays: Vec<PrincipalId>,
}

impl Approvers {
    pub fn names_nobody(&self) -> bool {
        self.roles.is_empty() && self.principals.is_empty()
    }

    pub fn size_bytes(&self) -> usize {
        sum([texts(&self.roles), texts(&self.principals), texts(&self.relays)])
    }
}

/// Lets a grant satisfy the approvals that one restriction requires.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct StandingApproval {
    pub rule: RuleId,
    pub tools: Glob,
}

#[derive(Clone, PartialEq, Eq, Debug)]
pub enum ApprovalSubject {
    /// One call, with the SHA3-256 of its arguments as they were sent.
    Call {
        item: String,
        digest: Digest,
    },
    Role(RoleId),
    /// One item by its exposed name.
    Tool(String),
    /// A role that is granted immediately, without approval.
    BreakGlass(RoleId),
    /// Feature level 37.
    Budget(Box<BudgetIncrease>),
}

impl ApprovalSubject {
    pub fn kind(&self) -> &'static str {
        match self {
            Self::Call { .. } => "call",
            Self::Role(_) => "role",
            Self::Tool(_) => "tool",
            Self::BreakGlass(_) => "break_glass",
            Self::Budget(_) => "budget",
        }
    }

    /// The item, the role or the increase.
    pub fn name(&self) -> &str {
        match self {
            Self::Call { item, .. } | Self::Tool(item) => item,
            Self::Role(role) | Self::BreakGlass(role) => role.as_str(),
            Self::Budget(increase) => &increase.name,
        }
    }

    pub fn increase(&self) -> Option<&BudgetIncrease> {
        if let Self::Budget(increase) = self { Some(increase) } else { None }
    }

    /// Returns what an approver needs if no approvers are named.
    pub fn deciding_permission(&self) -> &'static Permission {
        if self.increase().is_some() { &Permission::CostBudgetSet } else { &Permission::RoleAssign }
    }
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum ApprovalStatus {
    Waiting,
    /// The call may be made once.
    Approved,
    Refused,
    /// A grant represents it until it expires. An increase needs none.
    Granted,
}

impl ApprovalStatus {
    pub const ALL: [Self; 4] = [Self::Waiting, Self::Approved, Self::Refused, Self::Granted];

    pub fn name(self) -> &'static str {
        match self {
            Self::Waiting => "waiting",
            Self::Approved => "approved",
            Self::Refused => "refused",
            Self::Granted => "granted",
        }
    }
}

/// An approval request. It is deleted when it is used or expires.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Approval {
    pub tenant: TenantId,
    pub id: RecordId,
    /// The requester.
    pub principal: PrincipalId,
    pub wanted: ApprovalSubject,
    /// The restriction that requires it (for calls), the budget, or the offer under which it was requested.
    pub rule: RuleId,
    pub rule_revision: u64,
    pub status: ApprovalStatus,
    /// The requester's justification; empty for calls.
    pub reason: String,
    /// How long the grant is to last; 0 for calls and increases. Units: milliseconds.
    pub for_ms: u64,
    pub asked_at: TimestampMs,
    pub ends_at: TimestampMs,
    /// `TENANT/PRINCIPAL`; empty while it waits.
    pub decided_by: String,
    /// The approver's reason.
    pub answer: String,
    pub grant: Option<GrantId>,
    /// The call's arguments as sent. They are deleted on denial, with the record, or when the user is erased.
    pub secrets: Confidential,
    /// If its rule tests the exposure: the calls that had exposed the key when this one was parked.
    pub exposed_by: Vec<ExposingCall>,
    /// The agent that made the call. No other can use the approval.
    pub agent: Option<AgentId>,
    /// The item as events and readers get it, if a part of it is erasable text.
    pub encrypted_item: Option<String>,
    /// The [`crate::model::ApiKey::issued_id`] of the key that asked. No other issued key can use the approval. Feature level 37.
    pub issued_key: Option<ApiKeyId>,
}

impl Approval {
    /// The id prefix of the roles and grants that approvals create.
    pub const MADE_ID_PREFIX: &str = "approved:";
    /// Begins the stored arguments of a model call that is too large to store whole.
    pub const EXCERPT_PREFIX: &str = r#"{"only1mcp_excerpt":"#;

    /// Returns the warning that must accompany stored arguments, if they are an excerpt.
    pub fn excerpt_warning(arguments: &str) -> Option<&'static str> {
        arguments.starts_with(Self::EXCERPT_PREFIX).then_some(
            "This request is too large to show in full. Approving it also approves the parts that you cannot see.",
        )
    }

    /// Returns the item or the role as events and notifications store it.
    pub fn recorded_name(&self) -> &str {
        self.encrypted_item.as_deref().unwrap_or(self.wanted.name())
    }

    /// Returns a copy for display, whose item is what `reveal` makes of the encrypted one.
    pub fn with_revealed_item(&self, reveal: impl FnOnce(&str) -> String) -> Self {
        let mut shown = self.clone();
        if let Some(encrypted) = shown.encrypted_item.take()
            && let ApprovalSubject::Call { item, .. } | ApprovalSubject::Tool(item) = &mut shown.wanted
        {
            *item = reveal(&encrypted);
        }
        shown
    }

    pub fn is_of_call(&self, called: &str, of_arguments: Digest) -> bool {
        matches!(&self.wanted, ApprovalSubject::Call { item, digest } if item == called && *digest == of_arguments)
    }
}

/// One step of an approval. The actor of the entry takes it.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct ApprovalChange {
    pub tenant: TenantId,
    /// Chosen at random by whoever proposes the first step.
    pub id: RecordId,
    /// The [`Approval::encrypted_item`] of a first step. Set when the entry is encrypted.
    pub encrypted_item: Option<String>,
    pub step: ApprovalStep,
}

#[derive(Clone, PartialEq, Eq, Debug)]
pub enum ApprovalStep {
    /// A node found that only the approval required by `rule` blocks this call. An identical call that already has an
    /// approval gives `AlreadyExists`, with that approval's id.
    Park { item: String, digest: Digest, rule: RuleId, secrets: Confidential, agent: Option<AgentId> },
    /// `wanted` is not a call. The matching offer with the lowest id applies.
    Ask { wanted: ApprovalSubject, for_ms: u64, reason: String },
    Decide {
        approves: bool,
        reason: String,
        /// For a call: approves all the user's calls of the tool for this long. Otherwise: the duration of the grant,
        /// at most as requested. 0: once, or as requested. Units: milliseconds.
        standing_ms: u64,
        /// The approver whose decision the actor, a relay, passes on.
        on_behalf_of: Option<PrincipalId>,
    },
    /// The requester or an approver withdraws it early, with its grant. Only an approver can withdraw a denial.
    End,
}

impl ApprovalStep {
    /// The suffix of its event's action.
    pub fn name(&self) -> &'static str {
        match self {
            Self::Ask { wanted: ApprovalSubject::BreakGlass(_), .. } => "break_glass",
            Self::Park { .. } | Self::Ask { .. } => "ask",
            Self::Decide { approves: true, .. } => "approve",
            Self::Decide { approves: false, .. } => "refuse",
            Self::End => "end",
        }
    }
}

impl Record for Approval {
    const INFO: KindInfo = KindInfo::new("approval", "approval")
        .summary("Requests for a call or for access, pending or decided.")
        .listed(KindGroup::Access, 170)
        .columns("principal wanted status asked_at")
        .read_only("People request approvals and approvers decide them. They expire by themselves.")
        .page("approvals")
        .impact(ReplayImpact::None);
    const BOUND: CountBound = (limits::approvals_per_tenant_max, "approvals in one tenant");

    fn size_bytes(&self) -> usize {
        sum([
            texts([self.tenant.as_str(), self.id.as_str(), self.principal.as_str(), self.rule.as_str()]),
            texts([self.wanted.name(), &self.reason, &self.decided_by, &self.answer]),
            self.wanted.increase().map_or(0, |one| texts([one.budget.as_str(), &one.subject])),
            texts(&self.grant),
            texts(&self.agent),
            texts(&self.issued_key),
            self.encrypted_item.as_ref().map_or(0, |item| texts([item.as_str()])),
            self.secrets.size_bytes(),
            calls_bytes(&self.exposed_by),
        ])
    }

    fn index(lookup: &mut Lookup, old: Option<&Self>, new: Option<&Self>) {
        let by_asker = |one: &Self| (one.tenant.clone(), one.principal.clone(), one.id.clone());
        let by_end = |one: &Self| (one.ends_at, one.key());
        if let Some(old) = old {
            lookup.approvals_of.remove(&by_asker(old));
            lookup.approvals_by_end.remove(&by_end(old));
        }
        if let Some(new) = new {
            lookup.approvals_of.insert(by_asker(new));
            lookup.approvals_by_end.insert(by_end(new));
        }
        for (one, is_stored) in [(old, false), (new, true)] {
            let Some((one, increase)) = one.and_then(|one| Some((one, one.wanted.increase()?))) else {
                continue;
            };
            let member = (one.tenant.clone(), increase.subject.clone(), one.id.clone());
            set_member(
                &mut lookup.increases_by_subject,
                member,
                is_stored && one.status == ApprovalStatus::Granted,
            );
        }
    }
}

/// The bytes of the calls, with what the encoding adds.
pub fn calls_bytes(calls: &[ExposingCall]) -> usize {
    sum(calls.iter().map(|call| sum([texts([call.label.name(), &call.item]), 2 * LINE_BYTES])))
}
