//! The activity of a node: records that it sends in batches, one Raft proposal for many calls.

use std::net::IpAddr;
use std::sync::Arc;

use crate::agent::AgentId;
use crate::cost::{Cost, CostOwner};
use crate::data_access::DataAccess;
use crate::decide::Reason;
use crate::ids::{
    ApiKeyId, AuditIndex, CallId, DecisionId, Digest, GrantId, Incarnation, McpSessionId, NodeId,
    PrincipalId, ProjectId, PromptId, RecordId, Revision, RoleId, RuleId, TenantId, UpstreamId,
};
use crate::inspection::Finding;
use crate::ledger::{AccountKey, Ask, Charge};
use crate::model::{CallFlow, EncryptedSlot, RecordingPlan, SealMode, Tags};
use crate::price::Quote;
use crate::state::State;
use crate::time::TimestampMs;
use crate::tokens::{DeliveredTokens, TokenEstimate};

/// The action of the event that signs an evidence pack, and the kind of its resource. The resource's id is the SHA-256 of
/// the pack's manifest.
pub const PACK_ACTION: &str = "admin.pack.export";
pub const PACK_RESOURCE: &str = "evidence_pack";
/// The action of the event for a revoked or decoy key that was presented. Released verifiers demand a proposer's
/// signature unless an action begins as they know it, so this one and the next begin with `admin.`.
pub const KEY_REFUSED_ACTION: &str = "admin.api_key.use";
/// The action of the event for a key's first use after [`crate::limits::KEY_IDLE_DAYS_MIN`] or more idle days.
pub const KEY_RESUMED_ACTION: &str = "admin.api_key.resume";
/// The action of the event for a key that is exposed by content of an earlier call.
pub const KEY_EXPOSED_ACTION: &str = "admin.api_key.expose";
/// The action of the event that admits or refuses a request to a model API.
pub const MODEL_CALL_ACTION: &str = "models/call";
/// The actions of the events that admit or refuse a call, as a pattern for audit filters.
pub const CALL_ACTIONS: &str = "tools/call|prompts/get|resources/read|models/call";
/// The detail of a model call's event that lists the types of its provider tools, separated by spaces.
pub const PROVIDER_TOOLS_DETAIL: &str = "provider_tools";

/// Whether `action` is one of [`CALL_ACTIONS`].
pub fn is_call_action(action: &str) -> bool {
    matches!(action, "tools/call" | "prompts/get" | "resources/read" | MODEL_CALL_ACTION)
}

/// A batch of activity records, identified by `(node, incarnation, sequence)`. `apply` accepts only the next sequence.
#[derive(Clone, PartialEq, Debug)]
pub struct Batch {
    pub node: NodeId,
    pub incarnation: Incarnation,
    /// From 1 within an incarnation.
    pub sequence: u64,
    /// SHA3-256 of the records as first encoded. A duplicate with another digest stops the node.
    pub digest: Digest,
    pub records: Vec<Record>,
}

#[derive(Clone, PartialEq, Debug)]
pub enum Record {
    Admission(Box<Admission>),
    Completion(Completion),
    Refusal(Box<Refusal>),
    /// An MCP session was opened: the record of a login by key.
    SessionOpened(Box<SessionEvent>),
    SessionClosed(Box<SessionEvent>),
    /// Failed authentications of one second, summed up.
    Unauthenticated(Unauthenticated),
    /// A use of the key, at most once a minute and key.
    KeyUsed {
        key: ApiKeyId,
        at: TimestampMs,
    },
    /// A request for allowances that calls need.
    Ask(Box<Ask>),
    /// Allowances that the node returns because it does not need them.
    Return(Vec<Return>),
    /// The node has restarted and reported everything its journal holds. What it was lent and has not spent is returned
    /// or, if the journal is not `complete`, posted in full.
    Restarted {
        complete: bool,
    },
    /// The node has no open call admitted before this, and admits none.
    SettledThrough(TimestampMs),
    /// The node started or shut down, or reports something about itself, such as what it cut from a damaged file.
    NodeNotice {
        kind: NoticeKind,
        detail: String,
    },
    /// A read of the audit trail or of costs.
    AuditRead(Box<AuditRead>),
    Delivered(Box<DeliveredTokens>),
    /// Starts a batch of a single-node cluster, whose log replaces its journal: the state tracks the calls that the
    /// batch admits until they complete.
    Alone {
        /// Whether the journal holds this batch anyway.
        journaled: bool,
    },
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum NoticeKind {
    Startup,
    Shutdown,
    /// Something the operator must look at.
    Alarm,
    /// The node's data key changed, the key that wraps its keys, or a referenced secret.
    Keys,
}

/// The kind of item that a request concerns.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum ItemKind {
    Tool,
    Prompt,
    Resource,
    /// An administrative RPC of the cluster. Nodes report only refusals of these.
    Administration,
    /// A revoked or decoy key that was presented. Nodes report only refusals of these.
    ApiKey,
    /// A model of a model provider.
    Model,
}

/// The authenticated caller and where the request came from.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Caller {
    pub tenant: TenantId,
    pub principal: PrincipalId,
    pub key: Option<ApiKeyId>,
    pub session: Option<McpSessionId>,
    pub project: Option<ProjectId>,
    /// `None` if it is encrypted. The user agent is empty then.
    pub ip: Option<IpAddr>,
    pub user_agent: String,
    /// Address and user agent, encrypted before the record was journaled.
    pub personal: Option<EncryptedSlot>,
    pub request_id: String,
    pub agent: Option<AgentId>,
    /// In its [stored form](crate::agent_session); empty if there is none.
    pub agent_session: String,
}

impl Caller {
    /// A principal of which nothing else is known.
    pub fn new(tenant: TenantId, principal: PrincipalId) -> Self {
        Self {
            tenant,
            principal,
            key: None,
            session: None,
            project: None,
            ip: None,
            user_agent: String::new(),
            personal: None,
            request_id: String::new(),
            agent: None,
            agent_session: String::new(),
        }
    }
}

/// The admission of one call (P2): who, what, argument digest, decision, policy revision.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Admission {
    pub call: CallId,
    pub caller: Caller,
    /// The tenant whose item is called. It differs from `caller.tenant` only for operators.
    pub tenant: TenantId,
    pub kind: ItemKind,
    /// Exposed name, `upstream__tool`.
    pub item: String,
    pub upstream: UpstreamId,
    /// SHA3-256 of the arguments as the caller sent them. Since release 24 it is keyed, see [`crate::audit::DigestKey`].
    pub argument_digest: Digest,
    pub decision: DecisionId,
    pub grant: GrantId,
    /// From the granted role to the one that carries the permission.
    pub role_path: Vec<RoleId>,
    pub revision: Revision,
    pub mode: SealMode,
    pub observed_at: TimestampMs,
    /// The amounts held for the call, on every account it touches that has a hard limit.
    pub holds: Vec<Hold>,
    /// The call's price, fixed before it is sent. `None` if it has no price.
    pub quote: Option<Box<Quote>>,
    /// The accounts with a soft limit that the call touches, and the most it may count there. Nothing is held on them.
    pub counts: Vec<Hold>,
    /// The tags of the call's cost record. Empty if it has no price.
    pub tags: Tags,
    /// Who pays for the call, fixed before it is sent. `None` if it has no price, and before release 24.
    pub owner: Option<Arc<CostOwner>>,
    pub rules: RulesMet,
}

/// The admitting node's results for rules that `apply` cannot evaluate.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct RulesMet {
    /// The approvals that the call uses up. It is sent only when its admission is applied.
    pub approvals: Vec<RecordId>,
    /// The restrictions with a `when` that apply to it.
    pub conditional: Vec<RuleId>,
    /// The rules that only observe, and would have refused it.
    pub observed: Vec<RuleId>,
    pub flow: CallFlow,
    /// What inspection rules found in its arguments.
    pub findings: Vec<Finding>,
    /// What recording rules ask the node to record of it.
    pub recording: Option<Box<RecordingPlan>>,
    /// `None` unless a data declaration covers its item. It has the subjects in the arguments.
    pub data: Option<Box<DataAccess>>,
    /// The item as its event shows it, if a part of it is erasable text.
    pub encrypted_item: Option<String>,
    /// The tools that the provider may run for a model call.
    pub provider_tools: Vec<ProviderToolAccess>,
}

/// A provider tool of a model call, and the role path that allows it.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct ProviderToolAccess {
    /// Its type, such as `web_search`.
    pub tool: String,
    pub grant: GrantId,
    pub role_path: Vec<RoleId>,
}

impl Admission {
    /// The `argument_digest` of a delivery. Persisted; proposed since release 35.
    pub const DELIVERY: Digest = Digest(*b"delivery of an earlier response.");

    /// Whether it only exposes its key to content of an earlier call. Nothing is sent, and no completion follows.
    pub fn is_delivery(&self) -> bool {
        self.argument_digest == Self::DELIVERY
    }

    /// Returns what is needed to end the call. It holds no personal data in plaintext.
    pub fn for_ending(&self) -> Self {
        let Caller { tenant, principal, project, .. } = &self.caller;
        let caller = Caller {
            project: project.clone(),
            agent: self.caller.agent.clone(),
            agent_session: self.caller.agent_session.clone(),
            ..Caller::new(tenant.clone(), principal.clone())
        };
        Self {
            caller,
            tenant: self.tenant.clone(),
            item: self.item.clone(),
            upstream: self.upstream.clone(),
            grant: self.grant.clone(),
            role_path: Vec::new(),
            holds: self.holds.clone(),
            quote: self.quote.clone(),
            counts: self.counts.clone(),
            tags: self.tags.clone(),
            owner: self.owner.clone(),
            rules: self.rules.clone(),
            ..*self
        }
    }
}

/// Whether the state keeps the calls that these records of one batch admit.
pub fn keeps_open_calls(records: &[Record]) -> bool {
    matches!(records.first(), Some(Record::Alone { .. }))
}

/// The most that a call may cost one of its accounts. INVARIANT: P1
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Hold {
    pub account: AccountKey,
    /// End of the account's period.
    pub end: TimestampMs,
    /// Units: those of the limit's measure.
    pub amount: i128,
}

/// An amount that a node returns to an account.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Return {
    pub account: AccountKey,
    pub amount: i128,
}

/// How a call ended.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum CallOutcome {
    Success,
    /// The tool answered with `isError`.
    ToolError,
    /// The upstream answered with a JSON-RPC error.
    UpstreamError,
    /// The upstream could not be reached, died or broke the protocol.
    UpstreamFailed,
    TimedOut,
    Cancelled,
    /// Authority was reduced while the call ran, or a mask keeps the response back; the result was withheld.
    Withheld,
    /// The node stopped between admission and completion, as was found at its restart.
    Unknown,
}

#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Completion {
    pub call: CallId,
    /// The tenant whose item was called, as in the admission.
    pub tenant: TenantId,
    pub outcome: CallOutcome,
    /// The digest of the result as the upstream sent it, keyed like that of the arguments; zero if there was none.
    pub result_digest: Digest,
    pub result_bytes: u64,
    pub duration_ms: u64,
    pub observed_at: TimestampMs,
    /// The charges to the accounts that the call touched.
    pub charges: Vec<Charge>,
    /// The cost with its lines. `None` if the call had no price.
    pub cost: Option<Box<Cost>>,
    /// What masks removed from the response, as their rules name it, with counts.
    pub taken_out: Vec<(String, u64)>,
    /// `None` if its tenant counts none, or its node stopped during the call.
    pub tokens: Option<TokenEstimate>,
    /// What inspection rules found in everything that the upstream sent.
    pub findings: Vec<Finding>,
    /// As in the admission, with the subjects in the result.
    pub data: Option<Box<DataAccess>>,
    pub model: Option<Box<ModelReport>>,
}

/// What the end of a model call reports besides its cost.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct ModelReport {
    /// No state or event has it. Each node remembers it for a while, to bound the next request of the conversation.
    pub prompt: Option<PromptSize>,
    /// After an overrun: the fields of the request that the gateway does not know.
    pub unknown_fields: Vec<String>,
}

/// The input that a provider has counted for a prompt.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct PromptSize {
    pub id: PromptId,
    pub tokens: u64,
    /// Until when the provider is expected to have it in its cache.
    pub cached_until: TimestampMs,
}

/// One or several refusals of the same tenant, principal and reason. Several of one second may be combined.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Refusal {
    pub decision: DecisionId,
    pub caller: Caller,
    /// The requested tenant, which need not exist. See [`trail`] for the audit trail that the refusal belongs to.
    pub tenant: TenantId,
    pub kind: ItemKind,
    /// The exposed name. For administration the RPC, such as `Tenants/CreateTenant`, a space, and the permission it
    /// needs.
    pub item: String,
    pub reason: Reason,
    /// The limit that was used up, and when its next period begins.
    pub limit: Option<(AccountKey, TimestampMs)>,
    /// What inspection rules found in the arguments of the first refused call.
    pub findings: Vec<Finding>,
    pub revision: Revision,
    /// How many this record combines.
    pub count: u32,
    pub first_at: TimestampMs,
    pub last_at: TimestampMs,
}

#[derive(Clone, PartialEq, Eq, Debug)]
pub struct SessionEvent {
    pub caller: Caller,
    /// The tenant whose items the session is for. It differs from `caller.tenant` only for operators.
    pub tenant: TenantId,
    pub client_name: String,
    pub client_version: String,
    pub protocol_version: String,
    pub observed_at: TimestampMs,
}

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum AuditReadKind {
    Query,
    Verify,
    Export,
    Watch,
    /// A report of costs, not of the trail.
    CostReport,
    CostExport,
    /// A completed evidence pack. The request is the hash of its manifest.
    EvidencePack,
    /// A read of one call's recorded content.
    Recording,
}

/// One or several reads of an audit trail or of costs. Queries, verifications and reports of one principal within a
/// minute may be combined.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct AuditRead {
    pub kind: AuditReadKind,
    pub caller: Caller,
    /// The tenant whose trail or costs were read; `system` if it was those of all tenants.
    pub tenant: TenantId,
    pub everyone: bool,
    /// The filter and range of the request, for users to read.
    pub asked: String,
    /// The number of events that were returned, as far as it was known when the read began; 0 for a watch.
    pub events: u64,
    /// How many this record combines.
    pub count: u32,
    pub first_at: TimestampMs,
    pub last_at: TimestampMs,
}

impl AuditRead {
    /// Begins `asked` of a query that records the test of an unsaved upstream or sink. Those are never combined.
    pub const UNSAVED_TEST: &'static str = "test of unsaved ";
}

#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Unauthenticated {
    /// The provider of the attempted login, if any.
    pub provider: Option<(TenantId, RecordId)>,
    pub count: u64,
    /// At most [`Unauthenticated::SOURCES_MAX`] sources. Failures from others are included in `count` only.
    pub sources: Vec<(IpAddr, u64)>,
    /// The first [`Unauthenticated::CAUSES_MAX`] distinct reasons of failed logins.
    pub causes: Vec<String>,
    pub first_at: TimestampMs,
    pub last_at: TimestampMs,
}

impl Unauthenticated {
    pub const SOURCES_MAX: usize = 16;
    pub const CAUSES_MAX: usize = 4;
}

/// Returns the tenant whose audit trail records what `caller` did, or tried, in `tenant`. Actions of operators are
/// recorded in that tenant's own trail. All others that name a foreign or unknown tenant are recorded in the caller's,
/// so that nobody can write to another tenant's trail. INVARIANT: P7
pub fn trail<'t>(state: &State, caller: &'t TenantId, tenant: &'t TenantId) -> &'t TenantId {
    if caller.is_system() && state.tenants.contains_key(tenant) { tenant } else { caller }
}

/// The result of applying one record of a batch.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct RecordApplied {
    /// `None` for records that leave no event of their own, such as most of `KeyUsed`.
    pub audit: Option<(AuditIndex, Digest)>,
    /// Authority was reduced between admission and apply (P4): the result must be withheld.
    pub revoked_in_flight: bool,
}
