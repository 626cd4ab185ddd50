//! Adds to the fixture what feature level 24 introduced: frameworks, control checks, access reviews, the use of grants,
//! declared data, incidents, and the events of each.

use only1mcp_consensus::Handle;
use only1mcp_domain::activity::{
    Admission, AuditRead, AuditReadKind, Batch, CallOutcome, Caller, Completion, ItemKind, PACK_ACTION,
    Record, Refusal, RulesMet,
};
use only1mcp_domain::audit;
use only1mcp_domain::command::{
    Changes, Command, JobProgress, RecordChange, RecordCommand, RecordWrite, Via,
};
use only1mcp_domain::data_access::{DataAccess, SubjectHash};
use only1mcp_domain::decide::Reason;
use only1mcp_domain::ids::{
    AuditIndex, CallId, DecisionId, Digest, GrantId, NodeId, PrincipalId, RecordId, RoleId, TenantId,
    UpstreamId,
};
use only1mcp_domain::model::*;
use only1mcp_domain::state::State;
use only1mcp_domain::time::TimestampMs;

use crate::world::{START_MS, World};

const NODE: NodeId = NodeId(1);
const DAY_MS: u64 = 24 * 3_600_000;
const RUNNING: CallId = CallId([0x25; 16]);
const ROLE: &str = "clinician";
const REFUSALS: [Reason; 4] =
    [Reason::TlsRequired, Reason::AgreementRequired, Reason::PurposeRequired, Reason::TooManySubjects];

fn id(text: &str) -> RecordId {
    RecordId::new(text).unwrap()
}

fn key(text: &str) -> (TenantId, RecordId) {
    (TenantId::system(), id(text))
}

fn glob(text: &str) -> Glob {
    Glob::new(text).unwrap()
}

fn grant_id(text: &str) -> GrantId {
    GrantId::new(text).unwrap()
}

fn principal_id(text: &str) -> PrincipalId {
    PrincipalId::new(text).unwrap()
}

pub fn role() -> Role {
    Role {
        tenant: TenantId::system(),
        id: RoleId::new(ROLE).unwrap(),
        name: "Clinician".into(),
        description: String::new(),
        permissions: vec![Permission::ToolExecute(glob("ehr__*")), Permission::ToolExecute(glob("lab__*"))],
        inherits_from: Vec::new(),
        constraints: Constraints::default(),
        created_at: TimestampMs(START_MS),
        created_by: "test".into(),
    }
}

fn grant(name: &str, holder: &str) -> Grant {
    Grant {
        tenant: TenantId::system(),
        id: grant_id(name),
        principal: principal_id(holder),
        role: role().id,
        projects: Vec::new(),
        conditions: Constraints::default(),
        waive_mfa: false,
        starts_at: None,
        expires_at: None,
        approves: None,
        created_at: TimestampMs(START_MS),
        created_by: "test".into(),
    }
}

fn review() -> AccessReview {
    AccessReview {
        title: "Clinical access".into(),
        frequency: "yearly".into(),
        roles: vec![ROLE.into()],
        principal_kind: "person".into(),
        team_reviewers: [("blue".to_owned(), "person-4".to_owned())].into(),
        duration_days: 2,
        reminder_days: 1,
        revoke_unreviewed: true,
        ..AccessReview::new(TenantId::system(), id("clinic"), vec!["root".into()])
    }
}

fn agreement(expires_at: TimestampMs) -> Agreement {
    Agreement {
        party: "Example Health".into(),
        reference: "BAA-7".into(),
        upstreams: vec!["ehr".into()],
        sinks: vec!["on-call".into()],
        checkers: vec!["presidio".into()],
        starts_at: Some(TimestampMs(START_MS)),
        expires_at: Some(expires_at),
        remind_before_ms: DAY_MS,
        description: "Covers charts".into(),
        ..Agreement::new(TenantId::system(), id("ehr"))
    }
}

/// `apply` sets the last two fields to `now_ms`.
fn check_result(status: CheckStatus, now_ms: u64) -> CheckResult {
    CheckResult {
        tenant: TenantId::system(),
        id: id("backups"),
        status: status.name().into(),
        finding: "The newest backup is old.".into(),
        remedy: "Create a backup.".into(),
        controls: vec!["soc2:A1.2".into()],
        observed_at_ms: START_MS,
        since_ms: now_ms,
        summarized_at_ms: now_ms,
    }
}

fn framework() -> Framework {
    let control = FrameworkControl {
        id: "CC1.1".into(),
        standard_ids: vec!["CC6.1".into()],
        category: "Access".into(),
        description: "Logical access".into(),
        implementation: vec!["Second factors".into()],
        evidence: vec!["Audit log".into()],
    };
    Framework {
        standard: "soc2".into(),
        controls: vec![control],
        schedules: vec!["logins".into()],
        queries: vec!["accesses".into()],
        reporting_frequency: "annual".into(),
        auditor: "Example Audit".into(),
        report_sections: vec!["System description".into()],
        ..Framework::new(TenantId::system(), id("audit"))
    }
}

fn evidence_document() -> EvidenceDocument {
    EvidenceDocument {
        tenant: TenantId::system(),
        id: id("pentest"),
        title: "Penetration test".into(),
        controls: vec!["soc2:CC4.1".into()],
        reference: "GRC-7".into(),
        sha256: "ab".repeat(32),
        issuer: "Example Security".into(),
        expires_at_ms: START_MS,
    }
}

fn declaration() -> DataDeclaration {
    DataDeclaration {
        except_tools: vec![glob("ehr__status")],
        arguments: vec!["/note".into()],
        results: vec!["/diagnosis".into()],
        subject_arguments: vec!["/patient_id".into()],
        subject_results: vec!["/patients/*/id".into()],
        purposes: vec!["treatment".into()],
        require_purpose: true,
        description: "Charts".into(),
        ..DataDeclaration::new(TenantId::system(), id("charts"), glob("ehr__*"), DataClass::Health)
    }
}

fn processing_activity() -> ProcessingActivity {
    ProcessingActivity {
        legal_basis: "Contract".into(),
        controller: "Example".into(),
        contact: "privacy@example.com".into(),
        upstreams: vec!["ehr".into()],
        gateway: true,
        data_subjects: vec!["patients".into()],
        data_categories: vec!["diagnoses".into()],
        recipients: vec!["insurers".into()],
        transfers: "none".into(),
        retention: "Ten years".into(),
        ..ProcessingActivity::new(TenantId::system(), id("care"), "Treat patients")
    }
}

/// An open and a closed one.
fn incidents(now_ms: u64) -> [Incident; 2] {
    let open = Incident {
        description: "A key was published.".into(),
        api_key: "key-builds".into(),
        principal: "person-1".into(),
        upstream: "ehr".into(),
        since_ms: 1,
        until_ms: 2,
        notified_at_ms: START_MS + 1,
        legal_holds: vec!["person-10".into()],
        sinks: vec!["on-call".into()],
        created_at_ms: now_ms,
        ..Incident::new(TenantId::system(), id("leak"), START_MS)
    };
    let closed =
        Incident { id: id("loss"), closed_at_ms: now_ms, resolution: "Revoked".into(), ..open.clone() };
    [open, closed]
}

/// Those of an admission and a completion.
fn accesses() -> [DataAccess; 2] {
    [DataClass::Health, DataClass::Personal].map(|class| DataAccess {
        classes: [(class, [SubjectHash([1; 16]), SubjectHash([2; 16])].into())].into(),
        purpose: "treatment".into(),
        ..DataAccess::default()
    })
}

pub async fn put(world: &mut World, records: Vec<AnyRecord>) {
    let change = |record| RecordChange {
        write: RecordWrite::Put { record: Box::new(record), if_revision: None },
        signature: None,
    };
    let changes = Changes { source: None, take_over: false, list: records.into_iter().map(change).collect() };
    world.command(1, Command::Change(changes), Via::ApiKey).await;
}

/// Starts a campaign, or acts in the open one.
async fn take_step(world: &mut World, step: ReviewStep, grants: &[&str]) {
    let (state, tenant) = (world.handle(1).state(), TenantId::system());
    let open = state.review_campaigns(&tenant).find(|campaign| !campaign.is_closed());
    let id = open.map_or(review().id, |campaign| campaign.id.clone());
    let grants = grants.iter().copied().map(grant_id).collect();
    let command = ReviewCommand { tenant, id, step, grants, reason: "A reason".into() };
    world.command(1, Command::Review(command), Via::ApiKey).await;
}

/// Without a status, the monitoring stops.
async fn report_check(world: &mut World, status: Option<CheckStatus>) {
    let fence = world.handle(1).state().singleton_jobs[&JobId::Controls].assigned_at;
    let results = status.map(|status| check_result(status, 0)).into_iter().collect();
    let report = CheckReport { tenant: TenantId::system(), fence, results };
    world.command(1, Command::RecordChecks(Box::new(report)), Via::Node(NODE)).await;
}

/// Adds what takes two days: reminders, deadlines and daily summaries. It must come before the records that would expire
/// in that time.
pub async fn add_history(world: &mut World) {
    let expires_at = world.handle(1).state().log_time.plus_ms(2 * DAY_MS);
    let mut records: Vec<AnyRecord> = vec![role().into(), review().into(), agreement(expires_at).into()];
    for (name, holder) in
        [("kept", "person-5"), ("revoked", "person-6"), ("removed", "person-7"), ("overdue", "person-8")]
    {
        records.push(grant(name, holder).into());
    }
    put(world, records).await;
    take_step(world, ReviewStep::Start, &[]).await;
    take_step(world, ReviewStep::Keep, &["kept"]).await;
    take_step(world, ReviewStep::Revoke, &["revoked"]).await;
    let remove = RecordCommand::RevokeGrant { tenant: TenantId::system(), grant: grant_id("removed") };
    world.command(1, Command::Record(remove), Via::ApiKey).await;

    world
        .command(1, Command::AssignJob { job: JobId::Controls, node: NODE, after: 0 }, Via::Node(NODE))
        .await;
    report_check(world, Some(CheckStatus::NotMet)).await;
    let confirm = only1mcp_domain::model::ClockAdjustment::Confirm { until: expires_at };
    world.command(1, Command::AdjustClock(confirm), Via::ApiKey).await;
    for status in [Some(CheckStatus::NotMet), None] {
        world.advance_days(1);
        world.tick(1).await;
        report_check(world, status).await;
    }
    report_check(world, Some(CheckStatus::Met)).await;
    let progress = JobProgress {
        job: JobId::Controls,
        fence: world.handle(1).state().singleton_jobs[&JobId::Controls].assigned_at,
        cursor: AuditIndex(1),
        attempts: 0,
        last_error: String::new(),
    };
    world.command(1, Command::AdvanceJob(progress), Via::Node(NODE)).await;

    take_step(world, ReviewStep::Start, &[]).await;
    take_step(world, ReviewStep::End, &[]).await;
    put(world, vec![grant("pending", "person-9").into()]).await;
    take_step(world, ReviewStep::Start, &[]).await;
    take_step(world, ReviewStep::Keep, &["kept"]).await;
}

async fn add_records(world: &mut World) {
    let (state, tenant) = (world.handle(1).state(), TenantId::system);
    let days = RetentionDays { authentication: 400, ..state.retention.days };
    world.command(1, Command::SetRetention { days, if_revision: None }, Via::ApiKey).await;
    let policy =
        RetentionPolicy::new(tenant(), id(RetentionPolicy::ID), RetentionDays { security: 3_000, ..days });
    let schedule = Schedule {
        sinks: vec!["finance".into()],
        run_as: "root".into(),
        query: "SELECT 1".into(),
        ..Schedule::new(tenant(), id("logins"), ReportKind::Sql, Frequency::Daily)
    };
    let widget = Widget {
        id: Dashboard::QUERY_WIDGET.into(),
        r#type: WidgetType::Table.name().into(),
        title: String::new(),
        query: "SELECT 2".into(),
    };
    let query = Dashboard {
        tenant: tenant(),
        id: id("accesses"),
        title: "Accesses".into(),
        params: Default::default(),
        widgets: vec![widget],
    };
    let [open, closed] = incidents(state.log_time.0);
    let records = vec![
        policy.into(),
        schedule.into(),
        query.into(),
        framework().into(),
        evidence_document().into(),
        declaration().into(),
        processing_activity().into(),
        open.into(),
        closed.into(),
    ];
    put(world, records).await;
}

/// The admitted call stays open, so that the rows hold its declared data.
pub fn activity(state: &State) -> Vec<Record> {
    let (tenant, now, revision) = (TenantId::system, state.log_time, state.policy_revision);
    let [in_arguments, in_result] = accesses().map(|access| Some(Box::new(access)));
    let caller = Caller::new(tenant(), principal_id("person-5"));
    let admission = Admission {
        call: RUNNING,
        caller: caller.clone(),
        tenant: tenant(),
        kind: ItemKind::Tool,
        item: "ehr__read".into(),
        upstream: UpstreamId::new("ehr").unwrap(),
        argument_digest: Digest([4; 32]),
        decision: DecisionId([0x25; 16]),
        grant: grant_id("kept"),
        role_path: vec![role().id],
        revision,
        mode: SealMode::Sealed,
        observed_at: now,
        holds: Vec::new(),
        quote: None,
        counts: Vec::new(),
        tags: Default::default(),
        owner: None,
        rules: RulesMet { data: in_arguments, ..RulesMet::default() },
    };
    let completion = Completion {
        call: CallId([0x26; 16]),
        tenant: tenant(),
        outcome: CallOutcome::Success,
        result_digest: Digest([5; 32]),
        result_bytes: 7,
        duration_ms: 8,
        observed_at: now,
        charges: Vec::new(),
        cost: None,
        taken_out: Vec::new(),
        tokens: None,
        findings: Vec::new(),
        data: in_result,
        model: None,
    };
    let export = AuditRead {
        kind: AuditReadKind::EvidencePack,
        caller: Caller { principal: principal_id("root"), ..caller.clone() },
        tenant: tenant(),
        everyone: false,
        asked: "cd".repeat(32),
        events: 1,
        count: 1,
        first_at: now,
        last_at: now,
    };
    let refusal = |reason| {
        Record::Refusal(Box::new(Refusal {
            decision: DecisionId([0x26; 16]),
            caller: caller.clone(),
            tenant: tenant(),
            kind: ItemKind::Tool,
            item: "ehr__read".into(),
            reason,
            limit: None,
            findings: Vec::new(),
            revision,
            count: 1,
            first_at: now,
            last_at: now,
        }))
    };
    let mut records = vec![
        Record::Alone { journaled: false },
        Record::Admission(Box::new(admission)),
        Record::Completion(completion),
        Record::AuditRead(Box::new(export)),
    ];
    records.extend(REFUSALS.map(refusal));
    records
}

/// Adds the rest, which needs the sinks and the journal of earlier levels.
pub async fn add(world: &mut World) {
    add_records(world).await;
    let state = world.handle(1).state();
    let journal = &state.activity[&NODE];
    let batch = Batch {
        node: NODE,
        incarnation: journal.incarnation,
        sequence: journal.last_sequence + 1,
        digest: Digest([0x25; 32]),
        records: activity(&state),
    };
    world.command(1, Command::Activity(batch), Via::Node(NODE)).await;
}

fn assert_records(state: &State) {
    let (plain, now) = (&state.plain, state.log_time);
    assert_eq!(plain.frameworks[&key("audit")].value, framework());
    assert_eq!(plain.evidence_documents[&key("pentest")].value, evidence_document());
    assert_eq!(plain.data_declarations[&key("charts")].value, declaration());
    assert_eq!(plain.agreements[&key("ehr")].value, agreement(now));
    assert_eq!(plain.processing_activities[&key("care")].value, processing_activity());
    assert_eq!(plain.check_results[&key("backups")].value, check_result(CheckStatus::Met, now.0));
    assert_eq!(state.singleton_jobs[&JobId::Controls].cursor, AuditIndex(1));
    let days = plain.retention_policies[&key(RetentionPolicy::ID)].value.days(0);
    assert_eq!((days, days.authentication, days.security), (state.retention.days, 400, 3_000));
    assert_eq!(["leak", "loss"].map(|name| plain.incidents[&key(name)].value.clone()), incidents(now.0));
    assert_eq!(state.subjects[&(TenantId::system(), principal_id("person-10"))].hold, "incident leak");
}

fn assert_reviews(state: &State) {
    let (tenant, stored) = (TenantId::system(), &state.plain.access_reviews[&key("clinic")].value);
    assert!(stored.next_at_ms > state.log_time.0);
    assert_eq!(*stored, AccessReview { next_at_ms: stored.next_at_ms, ..review() });
    let campaigns: Vec<_> = state.review_campaigns(&tenant).collect();
    let [overdue, ended, open] = campaigns[..] else { panic!("{campaigns:?}") };
    let outcomes: Vec<_> = overdue.outcomes.keys().collect();
    assert_eq!(outcomes, ["auto_revoked", "kept", "removed", "revoked"]);
    assert!(overdue.is_closed() && ended.is_closed() && ended.count(ReviewOutcome::NotReviewed) == 1);
    for (holder, pending) in [("person-5", 0), ("person-9", 1)] {
        let holder = &state.principals[&(tenant.clone(), principal_id(holder))].value;
        assert_eq!(state.pending_grants(open, holder).len(), pending);
    }
    let usage = state.grant_usage(&grant("kept", "person-5"));
    assert_eq!(usage.last_used_at, Some(state.log_time));
    assert_eq!(usage.unused_permissions, [Permission::ToolExecute(glob("lab__*"))]);
}

/// Checks that the node has what [`add_history`] and [`add`] stored.
pub fn assert_present(handle: &Handle) {
    let state = handle.state();
    assert_records(&state);
    assert_reviews(&state);
    assert_eq!(state.open_calls[&(NODE, RUNNING)].rules.data.as_deref(), accesses().first());

    let trail = handle.audit_events(AuditIndex(1), 1_000).unwrap();
    // An event whose payload was dropped does not decode.
    let events: Vec<_> = trail.iter().filter_map(|event| audit::decode(&event.bytes).ok()).collect();
    let found: Vec<_> = events.iter().filter_map(|event| DataAccess::of_details(&event.details)).collect();
    assert_eq!(found[..2], accesses());
    for reason in REFUSALS {
        assert!(events.iter().any(|event| event.reason == reason.code()), "{reason:?}");
    }
    for action in [
        Agreement::EXPIRING_ACTION,
        Agreement::EXPIRED_ACTION,
        CheckResult::CHANGE_ACTION,
        CheckResult::SUMMARY_ACTION,
        CheckResult::UNMET_ACTION,
        CheckResult::STOP_ACTION,
        Incident::ACTION,
        PACK_ACTION,
        REVIEW_OPEN_ACTION,
        REVIEW_REMIND_ACTION,
        REVIEW_OUTCOME_ACTION,
        REVIEW_REVOKE_ACTION,
        REVIEW_CLOSE_ACTION,
    ] {
        assert!(events.iter().any(|event| event.action == action), "{action}");
    }
}
