//! Appends the audit event of an administrative command, whether it was applied or rejected.

use only1mcp_domain::agent::AGENT_DETAIL;
use only1mcp_domain::audit::{
    AuditEvent, DROP_ACTION, EventActor, EventKind, EventOutcome, EventResource, OriginStatement, Proposed,
    Severity, Statement, carries_entry_signature,
};
use only1mcp_domain::command::{Actor, Command, Entry, EpochCause, RecordChange, RecordWrite, Via};
use only1mcp_domain::ids::{Digest, NodeId, SourceId, TenantId};
use only1mcp_domain::limits;
use only1mcp_domain::model::{EncryptedSlot, NewLogin, Personal, Provisioned, SlotPart};
use only1mcp_domain::outcome::{Outcome, Rejection};
use only1mcp_domain::records::Key as _;
use only1mcp_domain::state::State;

use crate::change::Change;
use crate::clock_adjustment::action_of;
use crate::escalation::issuer::key_of;
use crate::event_text::EventText;
use crate::people::proof::event_kind_of;
use crate::people::run_as;
use crate::records::{self, ChangeVisitor, Kind, WriteConditions, WriteMode};
use crate::{import, member, retention};

/// What an applied command adds to its audit event, and its outcome.
pub(super) struct Report {
    /// `None` means [`Outcome::Done`].
    pub(super) outcome: Option<Outcome>,
    /// JSON text.
    before: Option<String>,
    after: Option<String>,
    /// The changed fields whose values the states do not show in full.
    redacted: Vec<&'static str>,
    details: Vec<(String, String)>,
    personal: Vec<(SlotPart, EncryptedSlot)>,
    severity: Severity,
    /// Replaces the kind that follows from the command.
    kind: Option<EventKind>,
    silent: bool,
    /// The reason, if the command records a failure.
    failure: Option<&'static str>,
}

impl Report {
    /// Returns a report that leaves no event.
    pub(super) fn silent() -> Self {
        Self { silent: true, ..Self::changed(None, None) }
    }

    /// Returns the report of a changed record. `before` and `after` are JSON text without secrets.
    pub(super) fn changed(before: Option<String>, after: Option<String>) -> Self {
        Self {
            outcome: None,
            before,
            after,
            redacted: Vec::new(),
            details: Vec::new(),
            personal: Vec::new(),
            severity: Severity::Notice,
            kind: None,
            silent: false,
            failure: None,
        }
    }

    pub(super) fn redacted(self, fields: impl Iterator<Item = (&'static str, bool)>) -> Self {
        Self { redacted: fields.filter_map(|(name, differs)| differs.then_some(name)).collect(), ..self }
    }

    pub(super) fn answering(self, outcome: Outcome) -> Self {
        Self { outcome: Some(outcome), ..self }
    }

    pub(super) fn detail(mut self, name: &str, value: impl Into<String>) -> Self {
        self.details.push((name.to_owned(), value.into()));
        self
    }

    /// Adds the encrypted part of the changed record.
    pub(super) fn personal(mut self, part: SlotPart, of: Option<&Personal>) -> Self {
        self.personal.extend(of.map(|personal| (part, personal.slot.clone())));
        self
    }

    /// Names the source that made the change, if one did.
    pub(super) fn source(self, source: Option<&SourceId>) -> Self {
        match source {
            Some(source) => self.detail("source", source.as_str()),
            None => self,
        }
    }

    /// The command was applied, and what it records is a failure.
    pub(super) fn failure(self, reason: &'static str) -> Self {
        Self { failure: Some(reason), ..self }
    }

    pub(super) fn kind(self, kind: EventKind) -> Self {
        Self { kind: Some(kind), ..self }
    }

    pub(super) fn severity(self, severity: Severity) -> Self {
        Self { severity, ..self }
    }
}

/// The tenant whose records the command concerns.
pub(super) fn tenant_of(command: &Command) -> TenantId {
    target_of(command).tenant
}

/// Appends the command's event, if it leaves one. INVARIANT: P3
pub(super) fn record(change: &mut Change<'_>, result: Result<&Report, &Rejection>) {
    let command = &change.entry.command;
    // A notification or the result of a run that was proposed twice must not appear twice, and nodes race for leases.
    let is_repeated = result.is_err()
        && matches!(
            command,
            Command::ReportAlertEvaluation(_) | Command::RecordRun(_) | Command::UpdateLease(_)
        );
    if leaves_no_event(command) || is_repeated || result.is_ok_and(|report| report.silent) {
        return;
    }
    if result.is_ok() {
        import::record(change);
    }
    let mut event = event(change, target_of(command), result);
    if let Some(signed) = change.entry.signature.as_ref().filter(|_| member::is_signing_enabled(change)) {
        event.signature = Some(signature(signed.node, &signed.signature));
        let proposed = retention::signed_details(change.state, command)
            .filter(|proposed| proposed.digest() == signed.content);
        event.details.push(proposed.unwrap_or(Proposed::Command(signed.content)).detail());
    }
    change.seal(&event);
}

/// Appends the event of one of several changes. INVARIANT: P3
pub(super) fn record_change(
    change: &mut Change<'_>,
    one: &RecordChange,
    result: Result<&Report, &Rejection>,
) {
    let mut event = event(change, target_of_change(&one.write), result);
    if let Some(signed) = &one.signature {
        event.signature = Some(signature(signed.node, &signed.signature));
        event.details.push(Proposed::Command(signed.content).detail());
    }
    change.seal(&event);
}

/// Returns a copy of a critical event that no command proposed, with the signature of the entry that caused it. `None`
/// if the event needs no signature.
pub(super) fn with_origin_signature<'e, T: EventText<'e>>(
    change: &Change<'_>,
    event: &AuditEvent<T>,
) -> Option<AuditEvent<T>> {
    let origin = change.entry.origin.as_ref()?;
    let signs = change.state.feature_level() >= limits::RELEASE_7;
    if !signs || !carries_entry_signature(&event.action) {
        return None;
    }
    let mut event = event.clone();
    event.signature = Some(signature(origin.node, &origin.signature));
    let (name, value) = OriginStatement { node: origin.node, entry: origin.entry }.detail();
    event.details.push((name.into(), value.into()));
    Some(event)
}

/// The signature field of an event: the node's number, then the signature.
fn signature(node: NodeId, signature: &[u8; 64]) -> Vec<u8> {
    [node.0.to_be_bytes().as_slice(), signature].concat()
}

/// Returns what `node` signs as the proposer of `entry`; `None` if the command leaves no event of its own. `state` is
/// the node's current state, `content` the digest of the command.
pub fn statement(
    state: &State,
    entry: &Entry,
    node: NodeId,
    content: impl FnOnce() -> Digest,
) -> Option<Statement> {
    let command = &entry.command;
    if leaves_no_event(command) {
        return None;
    }
    let Target { action, resource, .. } = target_of(command);
    let actor = event_actor(&entry.actor);
    Some(Statement {
        node,
        actor,
        action,
        resource,
        observed_at: entry.observed_at,
        proposed: retention::signed_details(state, command).unwrap_or_else(|| Proposed::Command(content())),
    })
}

/// Returns what `node` signs as the proposer of one of the entry's changes. `content` is the digest of the change.
pub fn change_statement(entry: &Entry, write: &RecordWrite, node: NodeId, content: Digest) -> Statement {
    let Target { action, resource, .. } = target_of_change(write);
    Statement {
        node,
        actor: event_actor(&entry.actor),
        action,
        resource,
        observed_at: entry.observed_at,
        proposed: Proposed::Command(content),
    }
}

fn leaves_no_event(command: &Command) -> bool {
    matches!(
        command,
        Command::Change(_)
            | Command::Tick { .. }
            | Command::OpenIncarnation { .. }
            | Command::Activity(_)
            | Command::AdvanceJob(_)
            | Command::RecordChecks(_)
    )
}

pub(super) fn event(change: &Change<'_>, target: Target, result: Result<&Report, &Rejection>) -> AuditEvent {
    let actor = change.actor();
    let level = change.state.feature_level();
    let Target { kind, action, tenant, resource } = target;
    let event = AuditEvent {
        kind,
        severity: Severity::Notice,
        tenant,
        actor: event_actor(actor),
        impersonator: run_as::impersonator(change.state, actor.key.as_ref()),
        action,
        resource,
        outcome: EventOutcome::Success,
        reason: String::new(),
        call: None,
        decision: None,
        revision: Some(change.state.policy_revision),
        node: match actor.via {
            Via::Node(node) => node,
            _ => NodeId(0),
        },
        observed_at: change.entry.observed_at,
        log_time: change.now(),
        request_id: cut(&actor.request_id),
        session_id: String::new(),
        ip_address: actor.ip,
        user_agent: cut(&actor.user_agent),
        geo_location: None,
        before_state: None,
        after_state: None,
        diff: None,
        details: Vec::new(),
        personal: actor.personal.iter().map(|slot| (SlotPart::Context, slot.clone())).collect(),
        signature: None,
    };
    let mut event = match result {
        Ok(report) => AuditEvent {
            kind: report.kind.unwrap_or(event.kind),
            severity: report.severity,
            outcome: report.failure.map_or(EventOutcome::Success, |_| EventOutcome::Failure),
            reason: report.failure.unwrap_or_default().to_owned(),
            before_state: report.before.clone(),
            after_state: report.after.clone(),
            diff: diff_of(level, report, &event.resource),
            details: report
                .details
                .iter()
                .map(|(name, value)| (name.clone(), cut_detail(level, value)))
                .collect(),
            personal: event.personal.iter().chain(&report.personal).cloned().collect(),
            ..event
        },
        Err(rejection) => rejected(level, event, actor, rejection),
    };
    let agent = key_of(change.state, actor).and_then(|key| key.agent());
    if let Some(agent) = agent.filter(|_| event.detail(AGENT_DETAIL).is_none()) {
        event.details.push((AGENT_DETAIL.to_owned(), agent.to_string()));
    }
    event
}

fn diff_of(level: u32, report: &Report, resource: &EventResource) -> Option<String> {
    let states = report.before.as_deref().zip(report.after.as_deref());
    let (before, after) = states.filter(|_| level >= limits::release_35::COST_BASIS)?;
    // A principal that predates the encryption of personal data has these in its description.
    let personal: &[&str] = if resource.kind == "principal" { &["display_name", "email"] } else { &[] };
    only1mcp_domain::audit::diff(before, after, personal, &report.redacted)
}

fn rejected(level: u32, event: AuditEvent, actor: &Actor, rejection: &Rejection) -> AuditEvent {
    let denied = matches!(
        rejection,
        Rejection::Forbidden { .. } | Rejection::Escalation { .. } | Rejection::BeyondEntitlement { .. }
    );
    let mut text = rejection.to_string();
    if level >= limits::release_35::AUTHORITY {
        text = only1mcp_domain::free_text::without_addresses(&text);
    }
    // A refused outsider is recorded in the trail of its own tenant, so that it cannot fill another tenant's trail.
    let tenant = if denied && !actor.tenant.is_system() { actor.tenant.clone() } else { event.tenant };
    AuditEvent {
        kind: match event.kind {
            _ if denied => EventKind::AccessDenied,
            EventKind::LoginSuccess => EventKind::LoginFailure,
            EventKind::MfaSuccess => EventKind::MfaFailure,
            kind => kind,
        },
        severity: if denied { Severity::Warning } else { Severity::Notice },
        outcome: if denied { EventOutcome::Denied } else { EventOutcome::Failure },
        reason: rejection.code().to_owned(),
        details: vec![("rejection".to_owned(), cut_detail(level, &text))],
        tenant,
        ..event
    }
}

pub(super) fn event_actor(actor: &Actor) -> EventActor {
    let via = match (actor.via, &actor.key) {
        (Via::ApiKey, Some(key)) => format!("key:{key}"),
        (Via::ApiKey, None) => "key".to_owned(),
        (Via::ClientCertificate, _) => "certificate".to_owned(),
        (Via::LocalSocket, _) => "local_socket".to_owned(),
        (Via::Node(node), _) => format!("node:{node}"),
    };
    EventActor { tenant: actor.tenant.as_str().to_owned(), id: actor.principal.as_str().to_owned(), via }
}

/// Cuts a text to `limits::EVENT_TEXT_BYTES_MAX` bytes and marks that it was cut.
pub(super) fn cut(text: &str) -> String {
    const MARK: &str = "…[cut]";
    if text.len() <= limits::EVENT_TEXT_BYTES_MAX {
        return text.to_owned();
    }
    let mut end = limits::EVENT_TEXT_BYTES_MAX - MARK.len();
    while !text.is_char_boundary(end) {
        end -= 1;
    }
    format!("{}{MARK}", text.get(..end).unwrap_or_default())
}

/// Like [`cut`], but erasable text stays whole, because a part of it cannot be decrypted.
fn cut_detail(level: u32, text: &str) -> String {
    let fits = only1mcp_domain::erasable::cut(level, text, limits::EVENT_TEXT_BYTES_MAX).len() == text.len();
    if fits { text.to_owned() } else { cut(text) }
}

/// What a command acts on. It follows from the command alone, so a rejected command has it too.
pub(super) struct Target {
    pub(super) kind: EventKind,
    pub(super) action: String,
    pub(super) tenant: TenantId,
    pub(super) resource: EventResource,
}

/// Finds the target of a record change.
struct TargetVisitor;

impl TargetVisitor {
    fn target<T: Kind>(kind: EventKind, verb: &str, tenant: &TenantId, key: &T::Key) -> Target {
        let resource = EventResource { kind: T::RESOURCE.to_owned(), id: key.id() };
        Target { kind, action: format!("{}.{verb}", T::NAME), tenant: tenant.clone(), resource }
    }
}

impl ChangeVisitor for TargetVisitor {
    type Output = Target;

    fn put<T: Kind>(self, record: &T, how: WriteConditions, _options: T::Options) -> Target {
        let verb = match how.must {
            WriteMode::Create => "create",
            WriteMode::Change => "update",
            WriteMode::Either => "put",
        };
        Self::target::<T>(T::PUT_EVENT, verb, record.tenant(), &record.key())
    }

    fn delete<T: Kind>(self, key: &T::Key, _if_revision: Option<u64>) -> Target {
        let tenant = key.tenant().cloned().unwrap_or_else(TenantId::system);
        Self::target::<T>(T::DELETE_EVENT, T::DELETE_VERB, &tenant, key)
    }
}

/// What one of several changes acts on. A change of an unknown kind acts on nothing that exists.
fn target_of_change(write: &RecordWrite) -> Target {
    records::visit_write(write, TargetVisitor).unwrap_or_else(|_| Target {
        kind: EventKind::ConfigurationChange,
        action: "record.delete".to_owned(),
        tenant: TenantId::system(),
        resource: EventResource { kind: "record".to_owned(), id: String::new() },
    })
}

fn target_of(command: &Command) -> Target {
    use EventKind::{
        BackupCreated, BackupRestored, ConfigurationChange, DataDeletion, DataExport, DataModification,
        LoginSuccess, LogoutUser, PermissionChanged, SecurityAlert, ServerModified,
    };
    let of = |kind, action: &str, tenant: &TenantId, resource: &str, id: &dyn std::fmt::Display| Target {
        kind,
        action: action.to_owned(),
        tenant: tenant.clone(),
        resource: EventResource { kind: resource.to_owned(), id: id.to_string() },
    };
    let system = &TenantId::system();
    let cluster = |action: &str, resource: &str, id: &dyn std::fmt::Display| {
        of(ConfigurationChange, action, system, resource, id)
    };
    match command {
        Command::Record(only1mcp_domain::command::RecordCommand::CreateApiKey(key))
            if key.run().is_some() =>
        {
            of(LoginSuccess, "run.start", &key.tenant, "api_key", &key.id)
        }
        Command::Record(command) => records::visit_command(command, TargetVisitor),
        // Each change has an event of its own.
        Command::Change(_) => cluster("records.change", "cluster", &"records"),
        Command::FormCluster(form) => cluster("cluster.form", "cluster", &form.cluster_id),
        Command::SetSettings { .. } => cluster("cluster.set_settings", "cluster", &"settings"),
        Command::CreateJoinToken(token) => cluster("join_token.create", "join_token", &token.id),
        Command::BeginEpoch(begin) => {
            let (kind, action) = match begin.cause {
                EpochCause::Restored(_) => (BackupRestored, "cluster.restore"),
                EpochCause::MajorityLost { .. } => (SecurityAlert, "cluster.recover_unsafe"),
            };
            of(kind, action, system, "cluster", &"epoch")
        }
        Command::RecordBackup(report) if report.status.is_none() => {
            of(ConfigurationChange, "backup.end_schedule", system, "cluster", &"backup")
        }
        Command::RotateArchiveKey { .. } => {
            of(ConfigurationChange, "archive.rotate_key", system, "cluster", &"archive")
        }
        Command::NoteBackup(_) | Command::RecordBackup(_) => {
            of(BackupCreated, "backup.create", system, "cluster", &"backup")
        }
        Command::RegisterNode(node) | Command::AdmitListed { node, replaces: None } => {
            cluster("node.register", "node", &cut(&node.name))
        }
        Command::SetNodeRole { node, .. } => cluster("node.set_role", "node", node),
        Command::RemoveNode { node, .. } | Command::AdmitListed { replaces: Some(node), .. } => {
            cluster("node.remove", "node", node)
        }
        Command::UpdateNode { node, .. } => cluster("node.update", "node", node),
        Command::SetSigningKey { node, .. } => cluster("node.set_signing_key", "node", node),
        Command::AdjustClock(adjustment) => cluster(action_of(*adjustment), "cluster", &"clock"),
        Command::Tick { node } => cluster("node.tick", "node", node),
        Command::OpenIncarnation { node } => cluster("node.open_incarnation", "node", node),
        Command::Activity(batch) => cluster("node.activity", "node", &batch.node),
        Command::CloseJournal { node } => cluster("node.seal_journal", "node", node),
        Command::SetTenantStatus { tenant, .. } => {
            of(ConfigurationChange, "tenant.set_status", tenant, "tenant", tenant)
        }
        Command::RotateApiKey { old, new, .. } => {
            of(PermissionChanged, "api_key.rotate", &new.tenant, "api_key", old)
        }
        Command::RevokeApiKey { tenant, key }
        | Command::RevokeWithSuccessors { tenant, key }
        | Command::RevokeLeakedKey { tenant, key, .. } => {
            of(PermissionChanged, "api_key.revoke", tenant, "api_key", key)
        }
        Command::RecoverAdmin { key } => {
            of(SecurityAlert, "principal.recover_admin", system, "principal", &key.principal)
        }
        Command::LogIn(login) => {
            let NewLogin { key, .. } = &**login;
            of(LoginSuccess, "login.create", &key.tenant, "principal", &key.principal)
        }
        Command::RenewLogin(renewal) => {
            of(LoginSuccess, "login.renew", &renewal.tenant, "api_key", &renewal.key)
        }
        Command::UpdateLease(update) => {
            let action = format!("lease.{}", update.step.name());
            of(PermissionChanged, &action, &update.tenant, "principal", &update.principal)
        }
        Command::ReportAlertEvaluation(found) => match &found.revocation {
            Some(revoked) => {
                of(PermissionChanged, "api_key.revoke", &revoked.tenant, "api_key", &revoked.key)
            }
            None => {
                let step = found.notice.as_ref().map_or("report", |(step, _)| step.name());
                of(SecurityAlert, &format!("alert.{step}"), &found.tenant, "alert", &found.alert)
            }
        },
        Command::RequestRun(run) => {
            of(DataExport, "schedule.request", &run.tenant, "schedule", &run.schedule)
        }
        Command::RecordRun(run) => of(DataExport, "schedule.run", &run.tenant, "schedule", &run.schedule),
        Command::Approval(request) => {
            let step = request.step.name();
            let kind = if step == "break_glass" { SecurityAlert } else { PermissionChanged };
            of(kind, &format!("approval.{step}"), &request.tenant, "approval", &request.id)
        }
        Command::Review(review) => {
            let is_start = review.step == only1mcp_domain::model::ReviewStep::Start;
            let resource = if is_start { "access_review" } else { "review_campaign" };
            let action = format!("review.{}", review.step.name());
            of(EventKind::ComplianceCheck, &action, &review.tenant, resource, &review.id)
        }
        Command::RecordTools(seen) => {
            of(ServerModified, "tool_pin.see", &seen.tenant, "upstream", &seen.upstream)
        }
        Command::KeepTokens(request) => {
            let action = format!("upstream_login.{}", request.step.name());
            of(PermissionChanged, &action, &request.tenant, "upstream", &request.upstream)
        }
        Command::Prove(proof) => {
            let action = format!("credential.{}", proof.step.name());
            of(event_kind_of(proof), &action, &proof.tenant, "principal", &proof.principal)
        }
        Command::EndSessions { tenant, principal } => {
            of(LogoutUser, "principal.end_sessions", tenant, "principal", principal)
        }
        Command::ResetCredential(reset) => {
            of(PermissionChanged, "credential.reset", &reset.tenant, "principal", &reset.principal)
        }
        Command::Provision(request) => {
            let (kind, action, resource) = match request.what {
                Provisioned::User { .. } => (DataModification, "scim_user.put", "principal"),
                Provisioned::UserGone => (DataDeletion, "scim_user.delete", "principal"),
                Provisioned::Group { .. } => (PermissionChanged, "scim_group.put", "scim_group"),
                Provisioned::GroupGone => (PermissionChanged, "scim_group.delete", "scim_group"),
            };
            of(kind, action, &request.tenant, resource, &request.id)
        }
        Command::ForceClose { node, account: None } => cluster("budget.force_close", "node", node),
        Command::ForceClose { node, account: Some(key) } => {
            let id = cut(&format!("{key} on node {node}"));
            of(ConfigurationChange, "budget.force_close", &key.tenant, "account", &id)
        }
        Command::CorrectCosts(batch) => {
            let index = batch.corrections.first().map_or(0, |first| first.record.index.0);
            of(DataModification, "cost.correct", &batch.tenant, "cost_record", &index)
        }
        Command::PostOpeningBalances(balances) => {
            of(DataModification, "cost.opening_balance", &balances.tenant, "budget", &balances.budget)
        }
        Command::CorrectCost(correction) => {
            let index = &correction.record.index;
            of(DataModification, "cost.correct", &correction.tenant, "cost_record", index)
        }
        Command::CloseMonth(close) => {
            let month = &close.month;
            of(EventKind::ComplianceCheck, "statement.close", &month.tenant, "closed_month", &month.id)
        }
        Command::DisableWebhook { tenant, webhook, .. } => {
            of(ConfigurationChange, "webhook.disable", tenant, "webhook", webhook)
        }
        Command::RecordChecks(report) => {
            of(EventKind::ComplianceCheck, "check.record", &report.tenant, "check", &"all")
        }
        Command::AssignJob { job, .. } => cluster("duty.assign", "duty", job),
        Command::AdvanceJob(progress) => cluster("duty.advance", "duty", &progress.job),
        Command::AddSubjectKeys(_) => cluster("subject.add_keys", "cluster", &"erasure"),
        Command::OfferGeneration(_) => cluster("erasure.offer_generation", "cluster", &"erasure"),
        Command::BeginGeneration { .. } => cluster("erasure.begin_generation", "cluster", &"erasure"),
        Command::ReportGenerations { node, .. } => {
            of(DataDeletion, "erasure.destroyed", system, "node", node)
        }
        Command::RewrapSubjects(_) => cluster("subject.rewrap", "cluster", &"erasure"),
        Command::WantGeneration => cluster("erasure.want_generation", "cluster", &"erasure"),
        Command::AdoptKeys(_) => of(BackupRestored, "erasure.adopt_keys", system, "cluster", &"erasure"),
        Command::EraseSubject { tenant, principal } => {
            of(DataDeletion, "subject.erase", tenant, "principal", principal)
        }
        Command::HoldSubject { tenant, principal, .. } => {
            of(ConfigurationChange, "subject.hold", tenant, "principal", principal)
        }
        Command::SetRetention { .. } => cluster("audit.set_retention", "audit", &"retention"),
        // In the operators' trail, which the purge leaves alone.
        Command::PurgeTenant { tenant } => of(DataDeletion, "tenant.purge", system, "tenant", tenant),
        Command::RunRetention => of(DataDeletion, "audit.run_retention", system, "audit", &"retention"),
        Command::DropPayloads { drop, .. } => {
            let range = format!("{}-{}", drop.first, drop.last);
            of(DataDeletion, DROP_ACTION, system, "audit", &range)
        }
        Command::ClaimHome(claim) => {
            of(ServerModified, "upstream.claim_home", &claim.home.tenant, "upstream", &claim.home.upstream)
        }
        Command::DeleteHomes(homes) => {
            of(ServerModified, "upstream.delete_homes", &homes.tenant, "upstream", &homes.upstream)
        }
        Command::ResetUpstream { tenant, upstream } => {
            of(ServerModified, "upstream.reset", tenant, "upstream", upstream)
        }
        Command::SetUpstreamEnabled { tenant, upstream, .. } => {
            of(ServerModified, "upstream.set_enabled", tenant, "upstream", upstream)
        }
        Command::SetToolEnabled { tenant, upstream, tool, .. } => {
            let item = format!("{upstream}__{}", cut(tool));
            of(ServerModified, "tool.set_enabled", tenant, "tool", &item)
        }
        Command::CloseMcpSession { tenant, session, .. } => {
            of(LogoutUser, "session.close", tenant, "session", session)
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn event_text_bytes_max() {
        let exact = "x".repeat(limits::EVENT_TEXT_BYTES_MAX);
        assert_eq!(cut(&exact), exact);
        let over = cut(&format!("{exact}x"));
        assert!(over.ends_with("…[cut]") && over.len() == limits::EVENT_TEXT_BYTES_MAX);
        assert!(cut(&"é".repeat(limits::EVENT_TEXT_BYTES_MAX)).len() <= limits::EVENT_TEXT_BYTES_MAX);
    }
}
