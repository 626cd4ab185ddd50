//! The decision on a call, reconstructed from its audit event.

use std::net::IpAddr;

use only1mcp_cluster::{Opened, PersonalPort};
use only1mcp_domain::activity::PROVIDER_TOOLS_DETAIL;
use only1mcp_domain::agent::{AGENT_DETAIL, AgentId};
use only1mcp_domain::audit::{AuditEvent, EventKind};
use only1mcp_domain::decide::Reason;
use only1mcp_domain::ids::{ApiKeyId, PrincipalId, ProjectId, TenantId};
use only1mcp_domain::model::SlotPart;
use only1mcp_domain::state::State;

use crate::decided::Outcome;

/// The refusals that a change of the policy can turn around. The others are of keys, limits and nodes.
const OF_POLICY: [Reason; 25] = [
    Reason::PrincipalUnknown,
    Reason::PrincipalDisabled,
    Reason::NoPermission,
    Reason::ExplicitDeny,
    Reason::ToolRestricted,
    Reason::OutsideTimeWindow,
    Reason::IpNotAllowed,
    Reason::MfaRequired,
    Reason::ProjectNotAllowed,
    Reason::GrantExpired,
    Reason::GrantNotStarted,
    Reason::UpstreamUnknown,
    Reason::UpstreamDisabled,
    Reason::ToolDisabled,
    Reason::BrokenRule,
    Reason::ApprovalRequired,
    Reason::ApprovalRefused,
    Reason::ServerNotAllowed,
    Reason::ArgumentNotAllowed,
    Reason::ArgumentMissing,
    Reason::AnnotationNotAllowed,
    Reason::UpstreamNotAllowed,
    Reason::AgentNotAllowed,
    Reason::EnvironmentNotAllowed,
    Reason::CrossTenant,
];

pub(super) struct RecordedCall<'e> {
    pub(super) caller_tenant: TenantId,
    pub(super) principal: PrincipalId,
    /// `None` also if the key is no longer on record.
    pub(super) key: Option<ApiKeyId>,
    pub(super) item: &'e str,
    /// False for a prompt, a resource or a model.
    pub(super) is_tool: bool,
    /// Their types. Only admissions record them.
    pub(super) provider_tools: Vec<String>,
    pub(super) project: Option<ProjectId>,
    /// `None` if it cannot be opened.
    pub(super) ip: Option<IpAddr>,
    pub(super) agent: Option<AgentId>,
    /// Events of old releases name no agent, and only a key with a secret certainly had none.
    pub(super) is_agent_known: bool,
    pub(super) outcome: Outcome,
    /// Further refusals of the same caller and reason. The event does not say of which items.
    pub(super) folded: u64,
}

impl<'e> RecordedCall<'e> {
    /// Returns `None` unless the event is the admission of a call, or its refusal by the policy.
    pub(super) fn of(event: &'e AuditEvent, state: &State, personal: &dyn PersonalPort) -> Option<Self> {
        let outcome = outcome(event)?;
        let key = event.actor.via.strip_prefix("key:").and_then(|id| ApiKeyId::new(id).ok());
        let count = details(event, "count").find_map(|count| count.parse::<u64>().ok());
        let agent = event.detail(AGENT_DETAIL).map(AgentId::named);
        let has_secret =
            key.as_ref().and_then(|id| state.api_keys.get(id)).is_some_and(|key| key.value.has_secret());
        Some(Self {
            is_agent_known: agent.is_some() || has_secret,
            agent,
            caller_tenant: TenantId::new(&event.actor.tenant).ok()?,
            principal: PrincipalId::new(&event.actor.id).ok()?,
            key: key.filter(|id| state.api_keys.contains_key(id)),
            item: &event.resource.id,
            is_tool: event.resource.kind == "tool",
            provider_tools: details(event, PROVIDER_TOOLS_DETAIL)
                .flat_map(|types| types.split(' '))
                .map(str::to_owned)
                .collect(),
            project: details(event, "project").find_map(|project| ProjectId::new(project).ok()),
            ip: event.ip_address.or_else(|| sealed_address(event, state, personal)),
            outcome,
            folded: count.unwrap_or(1).saturating_sub(1),
        })
    }
}

fn outcome(event: &AuditEvent) -> Option<Outcome> {
    if is_admission(event) {
        let was_approved = details(event, "approval").next().is_some();
        return Some(if was_approved { Outcome::Approval } else { Outcome::Allow });
    }
    // The detail `tenant` marks an attempt in another tenant, which no policy allows.
    if event.kind != EventKind::AccessDenied
        || !is_of_item(event)
        || details(event, "tenant").next().is_some()
    {
        return None;
    }
    let reason = OF_POLICY.into_iter().find(|reason| reason.code() == event.reason)?;
    Some(Outcome::of_refusal(reason))
}

pub fn is_admission(event: &AuditEvent) -> bool {
    event.kind == EventKind::AccessGranted && is_of_item(event)
}

fn is_of_item(event: &AuditEvent) -> bool {
    ["tool", "prompt", "resource", "model"].contains(&event.resource.kind.as_str())
}

pub fn details<'e>(event: &'e AuditEvent, name: &'e str) -> impl Iterator<Item = &'e str> {
    event.details.iter().filter(move |(known, _)| known == name).map(|(_, value)| value.as_str())
}

fn sealed_address(event: &AuditEvent, state: &State, personal: &dyn PersonalPort) -> Option<IpAddr> {
    let (part, slot) = event.personal.iter().find(|(part, _)| *part == SlotPart::Context)?;
    let Opened::Open { fields, .. } = personal.open(state, *part, slot) else { return None };
    fields.into_iter().find(|(name, _)| name == "ip_address")?.1.parse().ok()
}
