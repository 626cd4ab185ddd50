//! Builds the audit event of each kind of activity record.

use std::borrow::Cow;

use only1mcp_domain::activity::{
    Admission, AuditRead, AuditReadKind, CallOutcome, Caller, Completion, ItemKind, KEY_EXPOSED_ACTION,
    KEY_REFUSED_ACTION, MODEL_CALL_ACTION, NoticeKind, PROVIDER_TOOLS_DETAIL, Refusal, RulesMet,
    SessionEvent, Unauthenticated, trail,
};
use only1mcp_domain::agent::AGENT_DETAIL;
use only1mcp_domain::agent_session::{AGENT_SESSION_DETAIL, STORED_BYTES_MAX};
use only1mcp_domain::audit::{AuditEvent, EventActor, EventKind, EventOutcome, EventResource, Severity};
use only1mcp_domain::decide::Reason;
use only1mcp_domain::ids::{ApiKeyId, NodeId, SYSTEM_TENANT, TenantId};
use only1mcp_domain::inspection::Finding;
use only1mcp_domain::ledger::{AccountKey, Forfeit, Level, ReachedLevel};
use only1mcp_domain::limits;
use only1mcp_domain::model::{CallPart, RUN_CHAIN_DETAIL, SlotPart};
use only1mcp_domain::price::Meter;
use only1mcp_domain::time::TimestampMs;

use crate::audit::cut;
use crate::change::Change;
use crate::describe::seal_mode;
use crate::event_text::{EventText, bounded, decimal};
use crate::kinds::exposure;
use crate::people::{run, run_as};

/// Whether a call is still authorized when its admission is applied.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum AuthorityStatus {
    Stands,
    Revoked,
    /// It was revoked, but the response may have left the node already.
    RevokedLate,
}

/// A detail of a call's event.
type CallDetail<'a> = (Cow<'a, str>, Cow<'a, str>);

fn call_detail<'a>(name: &'a str, value: impl Into<Cow<'a, str>>) -> CallDetail<'a> {
    (name.into(), bounded(value))
}

fn owned<'a>((name, value): (String, String)) -> CallDetail<'a> {
    (name.into(), value.into())
}

pub(super) fn admission<'a>(
    change: &Change<'_>,
    node: NodeId,
    admission: &'a Admission,
    standing: AuthorityStatus,
) -> AuditEvent<Cow<'a, str>> {
    let event = event_by_caller(change, node, (&admission.caller, &admission.tenant), admission.observed_at);
    let path: Cow<'a, str> = match admission.role_path.as_slice() {
        [role] => role.as_str().into(),
        roles => roles.iter().map(|role| role.as_str()).collect::<Vec<_>>().join(" > ").into(),
    };
    let mut details = Vec::with_capacity(6 + admission.holds.len());
    details.extend([
        call_detail("argument_digest", admission.argument_digest.to_hex()),
        call_detail("grant", admission.grant.as_str()),
    ]);
    details.extend(admission.holds.iter().map(|hold| owned(amount("held", &hold.account, hold.amount))));
    details.extend(admission.caller.project.as_ref().map(|project| call_detail("project", project.as_str())));
    details.extend([
        call_detail("role_path", path),
        call_detail("seal_mode", seal_mode(admission.mode)),
        call_detail("upstream", admission.upstream.as_str()),
    ]);
    details.extend(agent_detail(change, &admission.caller).map(owned));
    details.extend(agent_session_detail(change, &admission.caller).map(owned));
    details.extend(run_detail(change, admission.caller.key.as_ref()).map(owned));
    let RulesMet { approvals, observed, provider_tools, .. } = &admission.rules;
    if !provider_tools.is_empty() {
        // Not truncated, so that long names cannot hide a tool.
        let types: Vec<&str> = provider_tools.iter().map(|access| access.tool.as_str()).collect();
        details.push((PROVIDER_TOOLS_DETAIL.into(), types.join(" ").into()));
    }
    details.extend(joined("approval", approvals).map(owned));
    details.extend(joined("would_refuse", observed).map(owned));
    details.extend(flow_details(change, admission).into_iter().map(owned));
    details.extend(findings(&admission.rules.findings).map(owned));
    if let Some(plan) = &admission.rules.recording {
        let until = |part: CallPart| Some(call_detail(part.detail(), decimal(plan.of(part)?.expires_at.0)));
        details.extend(CallPart::ALL.into_iter().filter_map(until));
    }
    if standing == AuthorityStatus::RevokedLate {
        details.push(call_detail("revoked_in_flight", "late"));
    }
    let has_erasable_items = change.state.feature_level() >= limits::release_35::DELEGATION;
    let name =
        admission.rules.encrypted_item.as_ref().filter(|_| has_erasable_items).unwrap_or(&admission.item);
    let event = AuditEvent {
        kind: EventKind::AccessGranted,
        action: action(admission.kind, &admission.item),
        resource: item(admission.kind, name),
        call: Some(admission.call),
        decision: Some(admission.decision),
        revision: Some(admission.revision),
        details,
        ..event
    };
    let event = if admission.is_delivery() { as_delivery(change, event, admission) } else { event };
    if standing != AuthorityStatus::Revoked {
        return event;
    }
    AuditEvent {
        severity: Severity::Warning,
        outcome: EventOutcome::Denied,
        reason: Reason::RevokedInFlight.code().into(),
        ..event
    }
}

/// A delivery must not count as a call. Its event is about the key, and of the same kind as the clearing of an exposure.
fn as_delivery<'a>(
    change: &Change<'_>,
    mut event: AuditEvent<Cow<'a, str>>,
    admission: &'a Admission,
) -> AuditEvent<Cow<'a, str>> {
    event.details.retain(|(name, _)| matches!(&**name, "labels" | "exposed_to" | AGENT_DETAIL));
    event.details.push(owned(erasable_detail(change, "item", &event.resource.id)));
    AuditEvent {
        kind: EventKind::PermissionChanged,
        action: KEY_EXPOSED_ACTION.into(),
        resource: item(ItemKind::ApiKey, admission.caller.key.as_ref().map_or("", |key| key.as_str())),
        call: None,
        ..event
    }
}

pub(super) fn completion(
    change: &Change<'_>,
    node: NodeId,
    completion: &Completion,
    over: &[(Meter, u64)],
) -> AuditEvent<Cow<'static, str>> {
    let (outcome, reason) = match completion.outcome {
        CallOutcome::Success => (EventOutcome::Success, "success"),
        CallOutcome::ToolError => (EventOutcome::Failure, "tool_error"),
        CallOutcome::UpstreamError => (EventOutcome::Failure, "upstream_error"),
        CallOutcome::UpstreamFailed => (EventOutcome::Failure, "upstream_failed"),
        CallOutcome::TimedOut => (EventOutcome::Failure, "timed_out"),
        CallOutcome::Cancelled => (EventOutcome::Failure, "cancelled"),
        CallOutcome::Withheld => (EventOutcome::Denied, "withheld"),
        CallOutcome::Unknown => (EventOutcome::Unknown, "unknown"),
    };
    let mut details = Vec::with_capacity(5 + completion.charges.len());
    details.extend(completion.tokens.map(|tokens| call_detail("argument_tokens", decimal(tokens.arguments))));
    let charged = completion.charges.iter().map(|charge| amount("charged", &charge.account, charge.amount));
    details.extend(charged.map(owned));
    details.extend([
        call_detail("duration_ms", decimal(completion.duration_ms)),
        call_detail("result_bytes", decimal(completion.result_bytes)),
        call_detail("result_digest", completion.result_digest.to_hex()),
    ]);
    details.extend(completion.tokens.map(|tokens| call_detail("result_tokens", decimal(tokens.result))));
    for (meter, units) in over {
        details.push(owned((format!("over_bound {meter}"), decimal(*units))));
    }
    details.extend(overrun_model(change, completion).map(owned));
    for (what, count) in &completion.taken_out {
        details.push(owned((cut(&format!("taken_out {what}")), decimal(*count))));
    }
    details.extend(findings(&completion.findings).map(owned));
    AuditEvent {
        kind: EventKind::DataAccess,
        tenant: completion.tenant.clone(),
        action: "call.complete".into(),
        resource: EventResource { kind: "call".into(), id: completion.call.to_hex().into() },
        outcome,
        reason: reason.into(),
        call: Some(completion.call),
        details,
        actor: node_actor(node),
        ..blank_event(change, node, completion.observed_at)
    }
}

/// The labels of the item, and for a call that they concern, what its key was exposed to before it.
fn flow_details(change: &Change<'_>, admission: &Admission) -> Vec<(String, String)> {
    let flow = admission.rules.flow;
    if flow.labels.is_empty() && flow.decided_on.is_none() {
        return Vec::new();
    }
    let exposed_to = exposure::of_caller(change.state, admission);
    let has_grown = exposure::has_grown(change.state, admission);
    let details = [
        joined("labels", &flow.labels.names()),
        joined("exposed_to", &exposed_to.names()),
        has_grown.then(|| detail("revoked_in_flight", "exposure")),
    ];
    details.into_iter().flatten().collect()
}

/// Findings exist only since release 24, because their rules do.
fn findings(findings: &[Finding]) -> impl Iterator<Item = (String, String)> {
    Finding::to_details(findings).map(|(name, value)| (name, cut(&value)))
}

/// A detail with space-separated ids. `None` if there are none.
fn joined(name: &str, ids: &[impl AsRef<str>]) -> Option<(String, String)> {
    (!ids.is_empty()).then(|| detail(name, ids.iter().map(AsRef::as_ref).collect::<Vec<_>>().join(" ")))
}

/// A detail with an amount of an account. Units: those of its measure.
pub(super) fn amount(what: &str, account: &AccountKey, amount: i128) -> (String, String) {
    // Called several times per call, so the string is preallocated.
    let mut name = String::with_capacity(128);
    name.extend([what, " "]);
    account.push_to(&mut name);
    (bounded(name), decimal(amount))
}

/// Details of an account that its readers cannot look up once the account or its limit is deleted.
fn account_details(change: &Change<'_>, key: &AccountKey) -> Vec<(String, String)> {
    let mut facts = vec![
        detail("account_limit", key.limit.to_string()),
        detail("period_start_ms", key.start.0.to_string()),
    ];
    if !key.subject.is_empty() {
        facts.push(detail("account_subject", &*key.subject));
    }
    if let Some(account) = change.state.ledger.accounts.get(key) {
        facts.push(detail("period_end_ms", account.end.0.to_string()));
    }
    if let Some(limit) = only1mcp_domain::ledger::limit_of_account(change.state, key) {
        facts.push(detail("measure", limit.measure.text()));
    }
    facts
}

/// Details with the amount posted and the limit, as of this entry.
fn current_amounts(change: &Change<'_>, key: &AccountKey) -> Vec<(String, String)> {
    let posted = change.state.ledger.accounts.get(key).map(|account| account.posted);
    let limit = only1mcp_domain::ledger::limit_of_account(change.state, key).map(|limit| limit.amount);
    let named = [("posted", posted), ("limit", limit)];
    named.into_iter().filter_map(|(name, amount)| Some(detail(name, amount?.to_string()))).collect()
}

fn overrun_model(change: &Change<'_>, completion: &Completion) -> Option<(String, String)> {
    super::cost::undeclared_model(change.state, completion)
        .map(|model| detail("overrun_model", model.to_owned()))
}

/// Returns what may explain why a model call used more than its hold.
fn overrun_causes(change: &Change<'_>, completion: &Completion) -> Vec<(String, String)> {
    if change.state.feature_level() < only1mcp_domain::limits::RELEASE_36 {
        return Vec::new();
    }
    let fields = completion.model.as_ref().map(|model| model.unknown_fields.join(" "));
    let tier = completion.cost.as_ref().map(|cost| cost.service.tier.clone());
    let named = [("unknown_fields", fields), ("service_tier", tier)].into_iter();
    named.filter_map(|(name, text)| Some(detail(name, text.filter(|text| !text.is_empty())?))).collect()
}

/// The event of a call that used more than was held for it. `beyond_lent` is the part beyond all that its node was
/// lent, where that is reported separately.
pub(super) fn overrun(
    change: &Change<'_>,
    node: NodeId,
    completion: &Completion,
    (key, beyond, beyond_lent): (&AccountKey, i128, Option<i128>),
) -> AuditEvent {
    let lent = beyond_lent.map(|amount| detail("beyond_what_was_lent", amount.to_string()));
    AuditEvent {
        kind: EventKind::AnomalyDetected,
        severity: Severity::Warning,
        tenant: key.tenant.clone(),
        action: "budget.overrun".to_owned(),
        resource: account(key),
        outcome: EventOutcome::Failure,
        reason: "overrun".to_owned(),
        call: Some(completion.call),
        details: [detail("beyond_the_hold", beyond.to_string())]
            .into_iter()
            .chain(lent)
            .chain(overrun_model(change, completion))
            .chain(overrun_causes(change, completion))
            .chain(current_amounts(change, key))
            .chain(account_details(change, key))
            .collect(),
        ..event_by_node(change, node, completion.observed_at)
    }
}

/// The event of a budget that reached a share of its limit for the first time in its period.
pub(super) fn level(
    change: &Change<'_>,
    node: NodeId,
    completion: Option<&Completion>,
    key: &AccountKey,
    &ReachedLevel { level, posted, limit }: &ReachedLevel,
) -> AuditEvent {
    let severity = match level {
        Level::Notice => Severity::Notice,
        Level::Warning => Severity::Warning,
        Level::Exceeded => Severity::Critical,
    };
    AuditEvent {
        kind: EventKind::PolicyViolation,
        severity,
        tenant: key.tenant.clone(),
        action: format!("budget.{}", level.text()),
        resource: account(key),
        outcome: EventOutcome::Success,
        reason: level.text().to_owned(),
        call: completion.map(|completion| completion.call),
        details: [
            detail("percent", level.percent().to_string()),
            detail("posted", posted.to_string()),
            detail("limit", limit.to_string()),
        ]
        .into_iter()
        .chain(account_details(change, key))
        .collect(),
        ..event_by_node(change, node, completion.map_or(change.entry.observed_at, |ended| ended.observed_at))
    }
}

/// The event of the amounts that a restarted node could not account for.
pub(super) fn unattributed(change: &Change<'_>, node: NodeId, forfeits: &[Forfeit]) -> AuditEvent {
    /// Further accounts are in the ledger. Here they are only counted.
    const ACCOUNTS_NAMED_MAX: usize = 64;
    let named = forfeits.iter().take(ACCOUNTS_NAMED_MAX);
    let details = named.map(|forfeit| amount("posted in full", &forfeit.account, forfeit.amount));
    AuditEvent {
        kind: EventKind::AnomalyDetected,
        severity: Severity::Critical,
        action: "budget.unattributed_restart".to_owned(),
        resource: EventResource { kind: "node".to_owned(), id: node.to_string() },
        outcome: EventOutcome::Unknown,
        reason: "unattributed_restart".to_owned(),
        details: [detail("accounts", forfeits.len().to_string())].into_iter().chain(details).collect(),
        ..event_by_node(change, node, change.entry.observed_at)
    }
}

pub(super) fn account(key: &AccountKey) -> EventResource {
    EventResource { kind: "account".to_owned(), id: cut(&key.to_string()) }
}

pub(super) fn refusal(change: &Change<'_>, node: NodeId, refusal: &Refusal) -> AuditEvent {
    let mut details = vec![detail("count", refusal.count.to_string())];
    if refusal.count > 1 {
        details.push(detail("first_at_ms", refusal.first_at.0.to_string()));
        details.push(detail("last_at_ms", refusal.last_at.0.to_string()));
    }
    details.extend(refusal.caller.project.as_ref().map(|project| detail("project", project.as_str())));
    if let Some((limit, resets_at)) = &refusal.limit
        && change.state.feature_level() >= limits::RELEASE_7
    {
        details.push(detail("limit", limit.to_string()));
        // A limit that never resets has no such time.
        let known = (*resets_at != TimestampMs(u64::MAX)).then(|| resets_at.0.to_string());
        details.extend(known.map(|at| detail("resets_at_ms", at)));
    }
    details.extend(findings(&refusal.findings));
    details.extend(agent_detail(change, &refusal.caller));
    details.extend(agent_session_detail(change, &refusal.caller));
    details.extend(run_detail(change, refusal.caller.key.as_ref()));
    if refusal.kind == ItemKind::Administration {
        details.push(detail("permission", rpc(&refusal.item).1));
    }
    if trail(change.state, &refusal.caller.tenant, &refusal.tenant) != &refusal.tenant {
        details.push(detail("tenant", refusal.tenant.as_str()));
    }
    AuditEvent {
        kind: EventKind::AccessDenied,
        severity: Severity::Warning,
        action: action(refusal.kind, &refusal.item),
        resource: item(refusal.kind, &refusal.item),
        outcome: EventOutcome::Denied,
        reason: refusal.reason.code().to_owned(),
        decision: Some(refusal.decision),
        revision: Some(refusal.revision),
        details,
        ..event_by_caller(change, node, (&refusal.caller, &refusal.tenant), refusal.last_at)
    }
}

pub(super) fn session(change: &Change<'_>, node: NodeId, session: &SessionEvent, opened: bool) -> AuditEvent {
    let kind = if opened { EventKind::LoginSuccess } else { EventKind::LogoutUser };
    let id = session.caller.session.map(|id| id.to_string()).unwrap_or_default();
    AuditEvent {
        kind,
        action: if opened { "session.open" } else { "session.end" }.to_owned(),
        resource: EventResource { kind: "session".to_owned(), id },
        details: [
            erasable_detail(change, "client", &session.client_name),
            erasable_detail(change, "client_version", &session.client_version),
            detail("protocol_version", cut(&session.protocol_version)),
        ]
        .into_iter()
        .chain(agent_detail(change, &session.caller))
        .collect(),
        ..event_by_caller(change, node, (&session.caller, &session.tenant), session.observed_at)
    }
}

/// The event of a read of the audit trail, of costs or of a recording. It belongs to the tenant whose data was read.
pub(super) fn audit_read(change: &Change<'_>, node: NodeId, read: &AuditRead) -> AuditEvent {
    let (kind, action) = match read.kind {
        AuditReadKind::Query => {
            let has_own_action = change.state.feature_level() >= limits::release_35::GROUP_ROLES;
            let tested = read.asked.strip_prefix(AuditRead::UNSAVED_TEST).filter(|_| has_own_action);
            match tested.and_then(|tested| tested.split_once(' ')) {
                Some(("upstream", _)) => (EventKind::DataAccess, "admin.upstream.test"),
                Some(("sink", _)) => (EventKind::DataAccess, "admin.sink.test"),
                _ => (EventKind::AuditLogAccess, "audit.query"),
            }
        }
        AuditReadKind::Verify => (EventKind::AuditLogAccess, "audit.verify"),
        AuditReadKind::Watch => (EventKind::AuditLogAccess, "audit.watch"),
        AuditReadKind::Export => (EventKind::AuditLogExport, "audit.export"),
        AuditReadKind::CostReport => (EventKind::DataAccess, "cost.report"),
        AuditReadKind::CostExport => (EventKind::DataExport, "cost.export"),
        AuditReadKind::EvidencePack => (EventKind::AuditLogExport, only1mcp_domain::activity::PACK_ACTION),
        // Released verifiers expect a proposer's signature unless the action begins as they know it.
        AuditReadKind::Recording => (EventKind::AuditLogAccess, "admin.Recordings/ReadRecording"),
    };
    let trail = if read.everyone { "*" } else { read.tenant.as_str() };
    let (of, id) = match read.kind {
        AuditReadKind::CostReport | AuditReadKind::CostExport => ("cost", trail),
        AuditReadKind::Query | AuditReadKind::Verify | AuditReadKind::Watch | AuditReadKind::Export => {
            ("audit", trail)
        }
        AuditReadKind::EvidencePack => (only1mcp_domain::activity::PACK_RESOURCE, read.asked.as_str()),
        // The request names nothing but the call.
        AuditReadKind::Recording => ("recording", read.asked.as_str()),
    };
    let mut details = vec![
        detail("asked", read.asked.as_str()),
        detail("count", read.count.to_string()),
        detail("events", read.events.to_string()),
    ];
    details.extend(agent_detail(change, &read.caller));
    if read.count > 1 {
        details.push(detail("first_at_ms", read.first_at.0.to_string()));
        details.push(detail("last_at_ms", read.last_at.0.to_string()));
    }
    AuditEvent {
        kind,
        action: action.to_owned(),
        resource: EventResource { kind: of.to_owned(), id: cut(id) },
        details,
        ..event_by_caller(change, node, (&read.caller, &read.tenant), read.last_at)
    }
}

/// The event of failed authentications. Where no tenant is known, it belongs to the operators' trail.
pub(super) fn unauthenticated(change: &Change<'_>, node: NodeId, failures: &Unauthenticated) -> AuditEvent {
    let mut details = vec![
        detail("count", failures.count.to_string()),
        detail("first_at_ms", failures.first_at.0.to_string()),
        detail("last_at_ms", failures.last_at.0.to_string()),
    ];
    let sources = failures.sources.iter();
    details.extend(sources.map(|(source, count)| (format!("source {source}"), count.to_string())));
    details.extend(failures.provider.as_ref().map(|(_, id)| detail("provider", id.as_str())));
    // Older members do not read the field, and all must compute the same event.
    if change.state.feature_level() >= limits::release_24::INTEROP {
        let names: [_; Unauthenticated::CAUSES_MAX] = ["cause", "cause 2", "cause 3", "cause 4"];
        details.extend(failures.causes.iter().zip(names).map(|(cause, name)| detail(name, cause)));
    }
    AuditEvent {
        kind: EventKind::LoginFailure,
        tenant: failures.provider.as_ref().map_or_else(TenantId::system, |(tenant, _)| tenant.clone()),
        severity: Severity::Warning,
        action: "authenticate".to_owned(),
        resource: EventResource { kind: "session".to_owned(), id: String::new() },
        outcome: EventOutcome::Failure,
        reason: "unauthenticated".to_owned(),
        details,
        ..event_by_node(change, node, failures.last_at)
    }
}

pub(super) fn notice(change: &Change<'_>, node: NodeId, kind: NoticeKind, text: &str) -> AuditEvent {
    let (kind, severity, action) = match kind {
        NoticeKind::Startup => (EventKind::SystemStartup, Severity::Info, "node.start"),
        NoticeKind::Shutdown => (EventKind::SystemShutdown, Severity::Info, "node.stop"),
        NoticeKind::Keys => (EventKind::ConfigurationChange, Severity::Notice, "node.keys"),
        NoticeKind::Alarm => (EventKind::SecurityAlert, Severity::Critical, "node.alarm"),
    };
    AuditEvent {
        kind,
        severity,
        action: action.to_owned(),
        details: vec![detail("detail", cut(text))],
        ..event_by_node(change, node, change.entry.observed_at)
    }
}

pub(super) fn detail(name: &str, value: impl Into<String>) -> (String, String) {
    (name.to_owned(), bounded(value))
}

pub(super) fn agent_detail(change: &Change<'_>, caller: &Caller) -> Option<(String, String)> {
    let agent = caller.agent.as_ref().filter(|_| change.state.records_agents())?;
    Some(detail(AGENT_DETAIL, agent.as_str()))
}

pub(super) fn run_detail(change: &Change<'_>, key: Option<&ApiKeyId>) -> Option<(String, String)> {
    run::chain_of(change.state, key).map(|chain| detail(RUN_CHAIN_DETAIL, chain))
}

/// Whether events and cost records keep this session. Older members do not read the field.
pub(super) fn keeps_agent_session(change: &Change<'_>, session: &str) -> bool {
    (1..=STORED_BYTES_MAX).contains(&session.len())
        && change.state.feature_level() >= limits::release_35::AGENT_SESSIONS
}

pub(super) fn agent_session_detail(change: &Change<'_>, caller: &Caller) -> Option<(String, String)> {
    keeps_agent_session(change, &caller.agent_session)
        .then(|| (AGENT_SESSION_DETAIL.to_owned(), caller.agent_session.clone()))
}

/// Like [`detail`], for a caller's text that the node may have encrypted.
pub(super) fn erasable_detail(change: &Change<'_>, name: &str, value: &str) -> (String, String) {
    if only1mcp_domain::erasable::caller_text_fits(
        change.state.feature_level(),
        value,
        limits::EVENT_TEXT_BYTES_MAX,
    ) {
        (name.to_owned(), value.to_owned())
    } else {
        detail(name, value)
    }
}

fn action<'a, T: EventText<'a>>(kind: ItemKind, name: &str) -> T {
    match kind {
        ItemKind::Tool => "tools/call".into(),
        ItemKind::Prompt => "prompts/get".into(),
        ItemKind::Resource => "resources/read".into(),
        ItemKind::Model => MODEL_CALL_ACTION.into(),
        ItemKind::Administration => format!("admin.{}", rpc(name).0).into(),
        ItemKind::ApiKey => KEY_REFUSED_ACTION.into(),
    }
}

fn item<'a, T: EventText<'a>>(kind: ItemKind, name: &'a str) -> EventResource<T> {
    let (kind, id) = match kind {
        ItemKind::Tool => ("tool", name),
        ItemKind::Prompt => ("prompt", name),
        ItemKind::Resource => ("resource", name),
        ItemKind::Model => ("model", name),
        ItemKind::Administration => ("rpc", rpc(name).0),
        ItemKind::ApiKey => ("api_key", name),
    };
    EventResource { kind: kind.into(), id: id.into() }
}

/// Splits the item of an administrative request into the RPC and the permission.
fn rpc(name: &str) -> (&str, &str) {
    name.split_once(' ').unwrap_or((name, ""))
}

/// Returns an event with the caller's fields set, and without a resource. `tenant` is the one in which the caller acts.
pub(super) fn event_by_caller<'a, T: EventText<'a>>(
    change: &Change<'_>,
    node: NodeId,
    (caller, tenant): (&'a Caller, &TenantId),
    at: TimestampMs,
) -> AuditEvent<T> {
    let via =
        caller.key.as_ref().map_or_else(|| "session".into(), |key| ["key:", key.as_str()].concat().into());
    AuditEvent {
        tenant: trail(change.state, &caller.tenant, tenant).clone(),
        actor: EventActor {
            tenant: caller.tenant.as_str().into(),
            id: caller.principal.as_str().into(),
            via,
        },
        impersonator: run_as::impersonator(change.state, caller.key.as_ref()),
        request_id: bounded(caller.request_id.as_str()),
        session_id: caller.session.map(|id| id.to_hex().into()).unwrap_or_default(),
        ip_address: caller.ip,
        user_agent: bounded(caller.user_agent.as_str()),
        personal: caller.personal.iter().map(|slot| (SlotPart::Context, slot.clone())).collect(),
        ..blank_event(change, node, at)
    }
}

/// Returns an event with the node as its actor and resource, and all other fields at their defaults.
pub(super) fn event_by_node(change: &Change<'_>, node: NodeId, at: TimestampMs) -> AuditEvent {
    AuditEvent {
        actor: node_actor(node),
        resource: EventResource { kind: "node".to_owned(), id: node.to_string() },
        ..blank_event(change, node, at)
    }
}

fn node_actor<'a, T: EventText<'a>>(node: NodeId) -> EventActor<T> {
    let mut digits = itoa::Buffer::new();
    let number = digits.format(node.0);
    let [id, via] = ["node-", "node:"].map(|prefix| [prefix, number].concat().into());
    EventActor { tenant: SYSTEM_TENANT.into(), id, via }
}

/// Returns an event without actor and resource. It allocates nothing.
fn blank_event<T: Default>(change: &Change<'_>, node: NodeId, at: TimestampMs) -> AuditEvent<T> {
    AuditEvent {
        kind: EventKind::DataAccess,
        severity: Severity::Info,
        tenant: TenantId::system(),
        actor: EventActor::default(),
        impersonator: None,
        action: T::default(),
        resource: EventResource::default(),
        outcome: EventOutcome::Success,
        reason: T::default(),
        call: None,
        decision: None,
        revision: None,
        node,
        observed_at: at,
        log_time: change.now(),
        request_id: T::default(),
        session_id: T::default(),
        ip_address: None,
        user_agent: T::default(),
        geo_location: None,
        before_state: None,
        after_state: None,
        diff: None,
        details: Vec::new(),
        personal: Vec::new(),
        signature: None,
    }
}
