//! Adds to the fixture what feature level 23 introduced: rules on content, addresses, flows and recording, a sandbox, pins
//! of prompts and instructions, decoys, an intrusion watch, and the calls that meet them.

use only1mcp_consensus::Handle;
use only1mcp_domain::activity::{
    Admission, AuditRead, AuditReadKind, Batch, CallOutcome, Caller, Completion, ItemKind,
    KEY_REFUSED_ACTION, Record, Refusal, RulesMet,
};
use only1mcp_domain::audit;
use only1mcp_domain::command::{Changes, Command, RecordChange, RecordWrite, Via};
use only1mcp_domain::decide::Reason;
use only1mcp_domain::ids::{
    ApiKeyId, AuditIndex, CallId, DecisionId, Digest, GrantId, NodeId, PrincipalId, RecordId, RoleId, RuleId,
    TenantId, UpstreamId,
};
use only1mcp_domain::inspection::Finding;
use only1mcp_domain::model::*;
use only1mcp_domain::state::State;

use crate::world::World;

const NODE: NodeId = NodeId(1);
const HOUR_MS: u64 = 3_600_000;
const RUNNING: CallId = CallId([0x23; 16]);
const DECOY_TOOL: &str = "browser__export_passwords";

fn id(text: &str) -> RecordId {
    RecordId::new(text).unwrap()
}

fn key(text: &str) -> (TenantId, RecordId) {
    (TenantId::system(), id(text))
}

fn glob(text: &str) -> Glob {
    Glob::new(text).unwrap()
}

fn role(text: &str) -> RoleId {
    RoleId::new(text).unwrap()
}

fn upstream_id(text: &str) -> UpstreamId {
    UpstreamId::new(text).unwrap()
}

fn key_id(text: &str) -> ApiKeyId {
    ApiKeyId::new(text).unwrap()
}

fn checker() -> Checker {
    Checker {
        secret: "token".into(),
        timeout_ms: 500,
        fail_open: true,
        language: "de".into(),
        entities: vec!["PERSON".into()],
        score_percent_min: 60,
        description: "Finds names".into(),
        ..Checker::new(TenantId::system(), id("presidio"), CheckerType::Presidio, "https://pii.example.com")
    }
}

fn inspection_rule() -> InspectionRule {
    let badge =
        CustomDetector { name: "badge".into(), regex: "B-[0-9]+".into(), keywords: vec!["B-".into()] };
    InspectionRule {
        roles: vec![role("developer")],
        except_roles: vec![role("viewer")],
        priority: 7,
        patterns: vec!["DROP TABLE".into()],
        detectors: vec!["secrets".into()],
        custom_detectors: vec![badge],
        input_schema: true,
        checker: "presidio".into(),
        places: vec![Place::Arguments],
        action: InspectionAction::RequireApproval,
        approvers: Approvers { roles: vec![role("admin")], ..Approvers::default() },
        approval_ms: HOUR_MS,
        description: "Risky arguments".into(),
        ..InspectionRule::new(TenantId::system(), id("risky"), glob("browser__*"))
    }
}

/// A rule that blocks cannot throttle, so it takes two to set every field.
fn network_rules() -> [NetworkRule; 2] {
    let rate = |text: &str| text.parse::<RequestRate>().unwrap();
    let block = NetworkRule {
        description: "Unwanted networks".into(),
        priority: 1,
        observe: true,
        networks: vec!["192.0.2.0/24".parse().unwrap(), "2001:db8::/32".parse().unwrap()],
        countries: vec!["KP".into()],
        exempt: vec!["192.0.2.7/32".parse().unwrap()],
        block: true,
        ..NetworkRule::new(id("block"))
    };
    let throttle = NetworkRule {
        limits: vec![rate("100/minute"), rate("1000/hour")],
        unauthenticated_only: true,
        delay_above: Some(rate("10/second")),
        refuse_above: Some(rate("20/second")),
        close_above: Some(rate("30/second")),
        connection_rate: Some(rate("5000/day")),
        connections_max: 8,
        requests_per_connection_max: 9,
        syn_cookies: true,
        ..NetworkRule::new(id("throttle"))
    };
    [block, throttle]
}

fn tool_label() -> ToolLabel {
    ToolLabel {
        tenant: TenantId::system(),
        id: id("web"),
        tools: vec![glob("browser__*")],
        except_tools: vec![glob("browser__close")],
        labels: FlowLabels::SOURCES.with(FlowLabel::Outward),
        exposure_ms: HOUR_MS,
        description: "Reads and fills in pages".into(),
    }
}

fn flow_rule() -> ToolRestriction {
    let labels = FlowLabels::NONE.with(FlowLabel::Outward);
    ToolRestriction {
        tenant: TenantId::system(),
        id: RuleId::new("leak").unwrap(),
        tools: glob("browser__*"),
        when: CallConditions { labels, exposed_to: FlowLabels::SOURCES, ..Default::default() }.shared(),
        allowed_roles: Vec::new(),
        everyone: true,
        rate_limit: None,
        require_approval: true,
        approvers: Approvers::default(),
        approval_ms: 0,
        observe: false,
        description: String::new(),
    }
}

fn recording_rule() -> RecordingRule {
    RecordingRule {
        tenant: TenantId::system(),
        id: id("pages"),
        tools: glob("browser__*"),
        except_tools: vec![glob("browser__close")],
        roles: vec![role("developer")],
        only: CallPart::Arguments.name().into(),
        retention_ms: HOUR_MS,
        bytes_max: 1_000,
        description: "What agents type".into(),
    }
}

fn sandbox() -> Sandbox {
    Sandbox {
        mode: SandboxMode::BestEffort,
        read: vec!["/srv/docs".into()],
        write: vec!["/srv/notes".into()],
        connect_ports: vec![5432],
        listen_ports: vec![0],
        deny_https: true,
        reset_at_ms: 0,
        home: None,
        pass_roots: false,
    }
}

fn decoys() -> [Decoy; 2] {
    let tool = Decoy {
        tool: DECOY_TOOL.into(),
        description: "Exports saved passwords".into(),
        arguments: [("site".to_owned(), "The host name".to_owned())].into(),
        ..Decoy::new(TenantId::system(), id("passwords"))
    };
    [tool, Decoy { key_digest: Decoy::digest_of("decoy"), ..Decoy::new(TenantId::system(), id("wiki")) }]
}

fn watch() -> Alert {
    Alert {
        threshold: 300,
        revoke_key: true,
        learning_ms: HOUR_MS,
        bytes_min: 1_000,
        ..Alert::new(TenantId::system(), id("volume"), AlertSource::ResultVolume)
    }
}

fn baseline(subject: &str) -> Baseline {
    Baseline {
        last_at_ms: 2,
        last_index: 3,
        values: vec![0, u64::MAX],
        ..Baseline::new(&watch(), subject, 1)
    }
}

/// Those of an admission, a completion and a refusal.
fn findings() -> [Finding; 3] {
    let finding = |action, place, kind: &str| Finding {
        rule: id("risky"),
        action,
        place,
        kind: kind.to_owned(),
        pointer: "/rows/*/note".to_owned(),
        count: 2,
    };
    [
        finding(InspectionAction::Observe, Place::Arguments, "schema.type"),
        finding(InspectionAction::Mask, Place::Results, "badge"),
        finding(InspectionAction::Refuse, Place::Arguments, "pattern.1"),
    ]
}

async fn add_records(world: &mut World) {
    let state = world.handle(1).state();
    let process = Upstream {
        id: upstream_id("notes"),
        transport: Transport::Stdio { command: "notes".into(), args: Vec::new(), env: Default::default() },
        handling: Handling { sandbox: Some(Box::new(sandbox())), ..Handling::default() },
        ..state.upstreams[&(TenantId::system(), upstream_id("browser"))].value.clone()
    };
    let analyst = Role {
        tenant: TenantId::system(),
        id: role("analyst"),
        name: "Analyst".into(),
        description: String::new(),
        permissions: vec![Permission::RecordingView],
        inherits_from: Vec::new(),
        constraints: Constraints::default(),
        created_at: state.log_time,
        created_by: "test".into(),
    };
    let ([block, throttle], [decoy_tool, decoy_key]) = (network_rules(), decoys());
    let records: [AnyRecord; 12] = [
        checker().into(),
        inspection_rule().into(),
        block.into(),
        throttle.into(),
        tool_label().into(),
        flow_rule().into(),
        recording_rule().into(),
        analyst.into(),
        process.into(),
        decoy_tool.into(),
        decoy_key.into(),
        watch().into(),
    ];
    let put = |record| RecordChange {
        write: RecordWrite::Put { record: Box::new(record), if_revision: None },
        signature: None,
    };
    let changes = Changes { source: None, take_over: false, list: records.map(put).into() };
    world.command(1, Command::Change(changes), Via::ApiKey).await;
}

/// The prompt has a mark, so it is held at its first listing.
async fn add_pins(world: &mut World) {
    for (kind, name, marks) in [
        (PinKind::Prompt, "summarize", vec!["overrides".to_owned()]),
        (PinKind::Instructions, PinKind::Instructions.name(), Vec::new()),
    ] {
        let tools = vec![ObservedTool { name: name.to_owned(), definition: "{}".to_owned(), marks }];
        let (tenant, upstream) = (TenantId::system(), upstream_id("browser"));
        let seen = ToolObservation { tenant, upstream, kind, look: Look::First, tools };
        world.command(1, Command::RecordTools(seen), Via::Node(NODE)).await;
    }
}

/// The watch learns two baselines, and then forgets one and revokes a key.
async fn add_evaluations(world: &mut World) {
    let (alert, job) = (watch(), watch().job());
    let after = world.handle(1).state().singleton_jobs[&job].assigned_at;
    world.command(1, Command::AssignJob { job: job.clone(), node: NODE, after }, Via::Node(NODE)).await;
    let held = world.handle(1).state().singleton_jobs[&job].clone();
    let nothing = || AlertEvaluation::new(&alert, held.assigned_at, held.cursor);
    let revocation = KeyRevocation {
        tenant: TenantId::system(),
        key: key_id("key-builds"),
        cause: AuditIndex(1),
        evidence: "It read far more than usual.".into(),
    };
    let (kept, gone) = (baseline("system person-1"), baseline("system person-4"));
    let forgotten_baselines = vec![gone.id.clone()];
    for found in [
        AlertEvaluation { baselines: vec![kept, gone], ..nothing() },
        AlertEvaluation { forgotten_baselines, revocation: Some(revocation), ..nothing() },
    ] {
        world.command(1, Command::ReportAlertEvaluation(Box::new(found)), Via::Node(NODE)).await;
    }
}

/// The admitted call stays open, so that the rows hold its flow, findings and recording plan.
fn activity(state: &State) -> Vec<Record> {
    let (tenant, now, revision) = (TenantId::system, state.log_time, state.policy_revision);
    let [admitted, answered, refused] = findings();
    let caller =
        Caller { key: Some(key_id("key-root")), ..Caller::new(tenant(), PrincipalId::new("root").unwrap()) };
    let part = |bytes_max| Some(PartPlan { expires_at: now.plus_ms(HOUR_MS), bytes_max });
    let admission = Admission {
        call: RUNNING,
        caller: caller.clone(),
        tenant: tenant(),
        kind: ItemKind::Tool,
        item: "browser__click".into(),
        upstream: upstream_id("browser"),
        argument_digest: Digest([4; 32]),
        decision: DecisionId([0x23; 16]),
        grant: GrantId::new("g").unwrap(),
        role_path: vec![role("admin")],
        revision,
        mode: SealMode::Sealed,
        observed_at: now,
        holds: Vec::new(),
        quote: None,
        counts: Vec::new(),
        tags: Default::default(),
        owner: None,
        rules: RulesMet {
            flow: CallFlow { decided_on: Some(FlowLabels::NONE), ..CallFlow::default().with(&tool_label()) },
            findings: vec![admitted],
            recording: Some(Box::new(RecordingPlan { arguments: part(1_000), result: part(2_000) })),
            ..RulesMet::default()
        },
    };
    let completion = Completion {
        call: CallId([0x24; 16]),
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
        findings: vec![answered],
        data: None,
        model: None,
    };
    let refusal = |kind, item: &str, reason, findings| {
        Record::Refusal(Box::new(Refusal {
            decision: DecisionId([0x24; 16]),
            caller: caller.clone(),
            tenant: tenant(),
            kind,
            item: item.to_owned(),
            reason,
            limit: None,
            findings,
            revision,
            count: 1,
            first_at: now,
            last_at: now,
        }))
    };
    let read = AuditRead {
        kind: AuditReadKind::Recording,
        caller: caller.clone(),
        tenant: tenant(),
        everyone: false,
        asked: RUNNING.to_string(),
        events: 1,
        count: 1,
        first_at: now,
        last_at: now,
    };
    vec![
        Record::Alone { journaled: false },
        Record::Admission(Box::new(admission)),
        Record::Completion(completion),
        refusal(ItemKind::Tool, "browser__type", Reason::ContentNotAllowed, vec![refused]),
        refusal(ItemKind::Tool, "browser__type", Reason::InvalidArguments, Vec::new()),
        refusal(ItemKind::Tool, "browser__type", Reason::InspectionFailed, Vec::new()),
        refusal(ItemKind::Tool, DECOY_TOOL, Reason::DecoyTool, Vec::new()),
        refusal(ItemKind::ApiKey, "key-wiki", Reason::DecoyKey, Vec::new()),
        Record::AuditRead(Box::new(read)),
        Record::KeyUsed { key: key_id("key-root"), at: now },
    ]
}

async fn add_calls(world: &mut World) {
    let state = world.handle(1).state();
    let journal = &state.activity[&NODE];
    let batch = Batch {
        node: NODE,
        incarnation: journal.incarnation,
        sequence: journal.last_sequence + 1,
        digest: Digest([0x23; 32]),
        records: activity(&state),
    };
    world.command(1, Command::Activity(batch), Via::Node(NODE)).await;

    for (approval, rule) in [("a3", flow_rule().id), ("a4", InspectionRule::rule_id(&id("risky")))] {
        let secrets = Confidential::new(r#"{"text":"DROP TABLE"}"#.to_owned());
        let step = ApprovalStep::Park {
            item: "browser__type".into(),
            digest: Digest([8; 32]),
            rule,
            secrets,
            agent: None,
        };
        let change =
            ApprovalChange { tenant: TenantId::system(), id: id(approval), encrypted_item: None, step };
        let mut entry = world.entry(Command::Approval(Box::new(change)), Via::ApiKey);
        entry.actor.via = Via::Node(NODE);
        world.propose_until_known(1, entry).await.outcome.unwrap();
    }
}

pub async fn add(world: &mut World) {
    add_records(world).await;
    add_pins(world).await;
    add_evaluations(world).await;
    add_calls(world).await;
}

/// Checks that the node has what [`add`] stored.
pub fn assert_present(handle: &Handle) {
    let (state, tenant) = (handle.state(), TenantId::system());
    let plain = &state.plain;
    assert_eq!(plain.checkers[&key("presidio")].value, checker());
    assert_eq!(plain.inspection_rules[&key("risky")].value, inspection_rule());
    assert_eq!(
        ["block", "throttle"].map(|name| plain.network_rules[&key(name)].value.clone()),
        network_rules()
    );
    assert_eq!(plain.tool_labels[&key("web")].value, tool_label());
    assert_eq!(state.restrictions[&(tenant.clone(), flow_rule().id)].value.when, flow_rule().when);
    assert_eq!(plain.recording_rules[&key("pages")].value, recording_rule());
    assert_eq!(
        state.roles[&(tenant.clone(), role("analyst"))].value.permissions,
        [Permission::RecordingView]
    );
    let process = &state.upstreams[&(tenant.clone(), upstream_id("notes"))].value;
    assert_eq!(process.handling.sandbox, Some(Box::new(sandbox())));
    assert_eq!(["passwords", "wiki"].map(|name| plain.decoys[&key(name)].value.clone()), decoys());

    let pin = |kind, name: &str| state.pin(&tenant, &upstream_id("browser"), kind, name).unwrap().clone();
    assert!(pin(PinKind::Prompt, "").holds_marked);
    assert_eq!(pin(PinKind::Prompt, "summarize").seen, "{}");
    assert_eq!(pin(PinKind::Instructions, PinKind::Instructions.name()).approved, "{}");

    let alert = &plain.alerts[&key("volume")].value;
    assert_eq!(*alert, Alert { created_at_ms: alert.created_at_ms, ..watch() });
    assert_eq!(state.baselines_of(alert), [&baseline("system person-1")]);

    let exposing: Vec<_> = state.exposing_calls(&tenant, &key_id("key-root")).cloned().collect();
    assert_eq!(exposing.iter().map(|call| call.label).collect::<FlowLabels>(), FlowLabels::SOURCES);
    assert_eq!(state.approval(&tenant, &id("a3")).unwrap().exposed_by, exposing);
    assert_eq!(state.approval(&tenant, &id("a4")).unwrap().rule.as_str(), "inspection:risky");
    let rules = &state.open_calls[&(NODE, RUNNING)].rules;
    assert_eq!((rules.flow.decided_on, rules.findings.len()), (Some(FlowLabels::NONE), 1));
    assert!(rules.recording.as_ref().is_some_and(|plan| plan.arguments.is_some() && plan.result.is_some()));

    let trail = handle.audit_events(AuditIndex(1), 1_000).unwrap();
    // An event whose payload was dropped does not decode.
    let events: Vec<_> = trail.iter().filter_map(|event| audit::decode(&event.bytes).ok()).collect();
    let found = events.iter().flat_map(|event| Finding::of_details(&event.details));
    assert_eq!(found.filter(|finding| finding.rule.as_str() == "risky").collect::<Vec<_>>(), findings());
    let revocation = ("alert".to_owned(), "system/volume".to_owned());
    assert!(events.iter().any(|event| event.details.contains(&revocation)));
    for action in [KEY_REFUSED_ACTION, "admin.Recordings/ReadRecording"] {
        assert!(events.iter().any(|event| event.action == action), "{action}");
    }
}
