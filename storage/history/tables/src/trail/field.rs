//! The stored columns, and their values for an event. Wide and random fields stay in the events.

use only1mcp_domain::agent::AGENT_DETAIL;
use only1mcp_domain::agent_session::AGENT_SESSION_DETAIL;
use only1mcp_domain::audit::AuditEvent;
use only1mcp_domain::inspection::Finding;
use only1mcp_domain::model::RUN_CHAIN_DETAIL;

use crate::value::Value;

macro_rules! fields {
    ($($(#[$doc:meta])* $name:ident,)*) => {
        /// A stored column. Any change needs a new [`REVISION`](super::REVISION).
        #[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
        pub enum Field {
            $($(#[$doc])* $name,)*
        }

        impl Field {
            pub(super) const ALL: &[Self] = &[$(Self::$name,)*];
        }
    };
}

fields! {
    Index,
    /// As recorded, without the corrections of rewinds.
    Time,
    Kind,
    Operation,
    Severity,
    Actor,
    ActorTenant,
    Impersonator,
    Via,
    /// The kind of the resource.
    RequestType,
    /// The first class of declared data.
    DataClass,
    Item,
    Outcome,
    Reason,
    Call,
    Session,
    Agent,
    AgentSession,
    Run,
    RunChain,
    Role,
    Project,
    Upstream,
    DurationMs,
    ResultBytes,
    ArgumentTokens,
    ResultTokens,
    /// The row of a finding's event. This field and the following ones have one row per finding.
    FindingEvent,
    Rule,
    RuleAction,
    Place,
    FindingKind,
    Pointer,
    Matches,
    Cause,
}

impl Field {
    /// Whether a completion has the value of its admission.
    pub(super) fn is_inherited(self) -> bool {
        matches!(self, Self::Actor | Self::ActorTenant | Self::RequestType | Self::Item | Self::Agent)
    }

    pub(super) fn is_of_findings(self) -> bool {
        self >= Self::FindingEvent
    }

    /// Whether a caller or an upstream may have chosen the text, so that it can contain ciphertext.
    pub(super) fn is_erasable(self) -> bool {
        matches!(self, Self::Item | Self::AgentSession | Self::Pointer | Self::Cause)
    }

    /// `call` is the position of the event's call among the stored ids.
    pub(super) fn of_event<'e>(
        self,
        index: u64,
        call: Option<u64>,
        event: &'e AuditEvent<&str>,
    ) -> Value<'e> {
        let number = |name| event.detail(name).and_then(|text| text.parse::<u64>().ok()).into();
        match self {
            Self::Index => index.into(),
            Self::Time => event.log_time.into(),
            Self::Kind => event.kind.name().into(),
            Self::Operation => event.action.into(),
            Self::Severity => event.severity.name().into(),
            Self::Actor => event.actor.id.into(),
            Self::ActorTenant => event.actor.tenant.into(),
            Self::Impersonator => event.impersonator.as_ref().map(|by| by.id).into(),
            Self::Via => event.actor.via.into(),
            Self::RequestType => event.resource.kind.into(),
            Self::DataClass => {
                event.detail("data_class").and_then(|classes| classes.split(' ').next()).into()
            }
            Self::Item => event.resource.id.into(),
            Self::Outcome => event.outcome.name().into(),
            Self::Reason => event.reason.into(),
            Self::Call => call.into(),
            Self::Session => event.session_id.into(),
            Self::Agent => event.detail(AGENT_DETAIL).into(),
            Self::AgentSession => event.detail(AGENT_SESSION_DETAIL).into(),
            Self::Run => event.detail(RUN_CHAIN_DETAIL).and_then(|chain| chain.split('/').next()).into(),
            Self::RunChain => event.detail(RUN_CHAIN_DETAIL).into(),
            Self::Role => event.detail("role_path").and_then(|path| path.split(" > ").next()).into(),
            Self::Project => event.detail("project").into(),
            Self::Upstream => event.detail("upstream").into(),
            Self::DurationMs => number("duration_ms"),
            Self::ResultBytes => number("result_bytes"),
            Self::ArgumentTokens => number("argument_tokens"),
            Self::ResultTokens => number("result_tokens"),
            _ => Value::Null,
        }
    }

    pub(super) fn of_finding(self, event: usize, finding: &Finding) -> Value<'_> {
        match self {
            Self::FindingEvent => (event as u64).into(),
            Self::Rule => finding.rule.as_str().into(),
            Self::RuleAction => finding.action.name().into(),
            Self::Place => finding.place.name().into(),
            Self::FindingKind => finding.kind.as_str().into(),
            Self::Pointer => finding.json_pointer().into(),
            Self::Matches => finding.count.into(),
            Self::Cause => finding.cause().into(),
            _ => Value::Null,
        }
    }
}
