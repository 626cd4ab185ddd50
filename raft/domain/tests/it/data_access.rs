//! What declarations require of calls, what the trail keeps of them, and the reminders of agreements.

use only1mcp_domain::activity::{Admission, CallOutcome, Completion, Record, RulesMet};
use only1mcp_domain::audit::encode;
use only1mcp_domain::command::Command;
use only1mcp_domain::data_access::{
    DataAccess, DeclaredData, SubjectHash, omit_patients, report_text, resource_type,
};
use only1mcp_domain::decide::Reason;
use only1mcp_domain::ids::{CallId, Digest, NodeId};
use only1mcp_domain::inspection::Finding;
use only1mcp_domain::limits::*;
use only1mcp_domain::model::{
    Agreement, Checker, CheckerType, DataClass, DataDeclaration, InspectionAction, Place, Recipient, Sink,
    SinkType, Transport, Upstream,
};
use only1mcp_domain::time::TimestampMs;

use crate::apply_world::*;
use crate::approvals::id;
use crate::logins::{at_level, put};
use crate::policy_bounds::assert_refused;

const HOUR_MS: u64 = 3_600_000;
const DAY_MS: u64 = 24 * HOUR_MS;

fn charts() -> DataDeclaration {
    DataDeclaration::new(tenant_id("acme"), id("charts"), glob("files__*"), DataClass::Health)
}

fn agreement(tenant: &str) -> Agreement {
    Agreement {
        party: "Example Health".into(),
        reference: "BAA-7".into(),
        upstreams: vec!["files".into()],
        ..Agreement::new(tenant_id(tenant), id("baa"))
    }
}

fn world_with(declaration: DataDeclaration) -> World {
    let mut world = at_level(RELEASE_24);
    world.must(put(declaration));
    world
}

fn refusal_of(world: &World, recipient: Recipient<'_>, at_ms: u64) -> Option<Reason> {
    let acme = tenant_id("acme");
    let declared = DeclaredData::of(&world.state, &acme, "files__read").unwrap();
    declared.check_recipient(recipient, TimestampMs(at_ms)).err().map(|objection| objection.reason)
}

fn files_at(url: &str) -> Upstream {
    Upstream { transport: Transport::Http { url: url.into() }, ..upstream("acme", "files") }
}

fn patients(count: usize) -> DataAccess {
    let hashes = (0..count).map(|number| SubjectHash((number as u128).to_be_bytes())).collect();
    DataAccess {
        classes: [(DataClass::Health, hashes)].into(),
        purpose: "treatment".into(),
        ..DataAccess::default()
    }
}

fn finding(place: Place, pointer: &str) -> Finding {
    let (kind, pointer) = ("medical_record_number".into(), pointer.into());
    Finding { rule: id("detect"), action: InspectionAction::Observe, place, kind, pointer, count: 1 }
}

fn apply_record(world: &mut World, record: Record) -> bool {
    let incarnation = world.open(1);
    world.submit(&node(1), Command::Activity(batch(1, incarnation, 1, vec![record]))).outcome.is_ok()
}

#[test]
fn records_wait_for_their_feature_level() {
    let mut world = at_level(RELEASE_24 - 1);
    world.refused(put(charts()));
    world.refused(put(agreement("acme")));
    let mut world = world_with(charts());
    world.must(put(agreement("acme")));
    world.assert_mirrored();
}

#[test]
fn invalid_records_are_refused() {
    let world = at_level(RELEASE_24);
    for (declaration, why) in [
        (DataDeclaration { tools: Vec::new(), ..charts() }, "give patterns"),
        (DataDeclaration { subject_results: vec!["id".into()], ..charts() }, "no JSON pointer"),
        (DataDeclaration { subject_arguments: vec!["/id".into(); POINTERS_MAX + 1], ..charts() }, "at most"),
        (DataDeclaration { require_purpose: true, ..charts() }, "needs purposes"),
        (DataDeclaration { purposes: vec!["two words".into()], ..charts() }, "without spaces"),
    ] {
        assert_refused(&world, declaration, why);
    }
    let now = Some(TimestampMs(START_MS));
    for (invalid, why) in [
        (Agreement { party: String::new(), ..agreement("acme") }, "is empty"),
        (Agreement { upstreams: Vec::new(), ..agreement("acme") }, "covers nothing"),
        (Agreement { sinks: vec!["*".into()], ..agreement("acme") }, "not patterns"),
        (Agreement { starts_at: now, expires_at: now, ..agreement("acme") }, "not before"),
        (Agreement { remind_before_ms: 1, ..agreement("acme") }, "needs expires_at"),
    ] {
        assert_refused(&world, invalid, why);
    }
}

#[test]
fn agreements_per_tenant_max() {
    let mut world = at_level(RELEASE_24);
    let numbered = |number: usize| put(Agreement { id: id(&format!("a{number}")), ..agreement("acme") });
    for number in 0..AGREEMENTS_PER_TENANT_MAX {
        world.must(numbered(number));
    }
    assert!(world.refused(numbered(AGREEMENTS_PER_TENANT_MAX)).to_string().contains("agreements"));
}

#[test]
fn health_data_needs_tls_and_a_current_agreement() {
    let mut world = world_with(charts());
    let (secure, plain) = (files_at("https://ehr.example/mcp"), files_at("http://localhost.example/mcp"));
    assert_eq!(refusal_of(&world, Recipient::Upstream(&secure), 15), Some(Reason::AgreementRequired));
    let (starts_at, expires_at) = (Some(TimestampMs(10)), Some(TimestampMs(20)));
    world.must(put(Agreement { starts_at, expires_at, ..agreement("acme") }));
    let over_time = [9, 10, 19, 20].map(|at_ms| refusal_of(&world, Recipient::Upstream(&secure), at_ms));
    assert_eq!(over_time, [Some(Reason::AgreementRequired), None, None, Some(Reason::AgreementRequired)]);
    assert_eq!(refusal_of(&world, Recipient::Upstream(&plain), 15), Some(Reason::TlsRequired));
    assert_eq!(refusal_of(&world, Recipient::Upstream(&files_at("http://127.0.0.1:1/mcp")), 15), None);

    // An agreement names each kind of recipient by itself.
    for (url, reason) in
        [("https://a.example", Reason::AgreementRequired), ("http://a.example", Reason::TlsRequired)]
    {
        let checker = Checker::new(tenant_id("acme"), id("files"), CheckerType::Webhook, url);
        assert_eq!(refusal_of(&world, Recipient::Checker(&checker), 15), Some(reason));
    }
    let of_customers = world_with(DataDeclaration { data_class: DataClass::Personal, ..charts() });
    assert_eq!(refusal_of(&of_customers, Recipient::Upstream(&plain), 15), None);
}

#[test]
fn agreements_of_operators_cover_only_what_they_own() {
    let (own, shared) = (upstream("acme", "files"), upstream("system", "files"));
    let sink = Sink::new(tenant_id("system"), id("siem"), SinkType::Splunk);
    for (holder, covered) in [("system", [false, true, true]), ("acme", [true, true, false])] {
        let mut world = world_with(charts());
        world.must(put(Agreement { sinks: vec!["siem".into()], ..agreement(holder) }));
        let recipients = [Recipient::Upstream(&own), Recipient::Upstream(&shared), Recipient::Sink(&sink)];
        assert_eq!(recipients.map(|one| refusal_of(&world, one, START_MS).is_none()), covered, "{holder}");
    }
}

#[test]
fn only_declared_purposes_are_recorded() {
    let recorded = |require_purpose: bool, stated: &str| {
        let world =
            world_with(DataDeclaration { purposes: vec!["treatment".into()], require_purpose, ..charts() });
        let acme = tenant_id("acme");
        assert!(DeclaredData::of(&world.state, &acme, "mail__send").is_none());
        let declared = DeclaredData::of(&world.state, &acme, "files__read").unwrap();
        declared.access(stated).map(|access| access.purpose).map_err(|objection| objection.reason)
    };
    for stated in ["", "for Ann Lee"] {
        assert_eq!(recorded(true, stated), Err(Reason::PurposeRequired));
        assert_eq!(recorded(false, stated), Ok(String::new()));
    }
    assert_eq!(recorded(true, "treatment"), Ok("treatment".to_owned()));
}

#[test]
fn declarations_account_for_findings_at_their_pointers() {
    let declared =
        DataDeclaration { arguments: vec!["/note".into()], results: vec!["/rows/*/mrn".into()], ..charts() };
    for (place, pointer, is_declared) in [
        (Place::Arguments, "/note/text", true),
        (Place::Arguments, "/notes", false),
        (Place::Results, "/structuredContent/result/rows/*/mrn", true),
        (Place::Results, "/structuredContent/rows/*/comment", false),
        (Place::Results, "/structuredContent/result/*/rows/*/mrn", true),
        (Place::Results, "/content/*/text", true),
    ] {
        let found = finding(place, pointer);
        assert_eq!(declared.accounts_for("files__read", DataClass::Health, &found), is_declared, "{pointer}");
        assert!(charts().accounts_for("files__read", DataClass::Personal, &found));
    }
    let found = finding(Place::Arguments, "/note");
    assert_eq!(DataClass::of_finding(&found), Some(DataClass::Health));
    assert!(!charts().accounts_for("mail__send", DataClass::Health, &found));
    let of_customers = DataDeclaration { data_class: DataClass::Personal, ..charts() };
    assert!(!of_customers.accounts_for("files__read", DataClass::Health, &found));
}

/// DATA_SUBJECTS_PER_CALL_MAX
#[test]
fn subjects_become_details_of_the_event() {
    let admit = |data: Option<DataAccess>| {
        let mut world = world_with(charts());
        let rules = RulesMet { data: data.map(Box::new), ..Default::default() };
        let admitted = Admission { rules, ..admission(world.state.policy_revision) };
        apply_record(&mut world, Record::Admission(Box::new(admitted))).then(|| world.last_event().clone())
    };
    assert!(admit(Some(patients(DATA_SUBJECTS_PER_CALL_MAX + 1))).is_none());
    let mut event = admit(Some(patients(DATA_SUBJECTS_PER_CALL_MAX))).unwrap();
    assert_eq!((resource_type(&event), event.resource.kind.as_str()), ("phi_data", "tool"));
    assert_eq!(DataAccess::of_details(&event.details), Some(patients(DATA_SUBJECTS_PER_CALL_MAX)));
    assert!(omit_patients(&mut event));
    assert_eq!(DataAccess::of_details(&event.details), Some(patients(0)));
    for (class, is_omitted) in [(DataClass::Health, true), (DataClass::Personal, false)] {
        event.details = vec![("asked".into(), report_text(class, "0123"))];
        assert_eq!(omit_patients(&mut event), is_omitted);
        assert_eq!(event.details[0].1.contains("0123"), !is_omitted);
    }

    let undeclared = admit(None).unwrap();
    assert_eq!((resource_type(&undeclared), DataAccess::of_details(&undeclared.details)), ("tool", None));
}

/// An event that does not fit a row would stop the node.
#[test]
fn other_details_make_room_for_the_subjects() {
    let long = "x".repeat(2 * CONDITION_TEXT_BYTES_MAX);
    let completion = Completion {
        call: CallId([1; 16]),
        tenant: tenant_id("acme"),
        outcome: CallOutcome::Success,
        result_digest: Digest::default(),
        result_bytes: 0,
        duration_ms: 0,
        observed_at: TimestampMs(START_MS),
        charges: Vec::new(),
        cost: None,
        taken_out: (0..TAKEN_OUT_MAX).map(|number| (format!("{number}{long}"), 1)).collect(),
        tokens: None,
        findings: vec![finding(Place::Results, &long); FINDINGS_MAX],
        data: Some(Box::new(patients(DATA_SUBJECTS_PER_CALL_MAX))),
        model: None,
    };
    let mut world = world_with(charts());
    assert!(apply_record(&mut world, Record::Completion(completion)));
    let event = world.last_event();
    assert!(encode(event).len() <= ROW_BYTES_MAX && event.detail("details_omitted").is_some());
    assert_eq!(DataAccess::of_details(&event.details), Some(patients(DATA_SUBJECTS_PER_CALL_MAX)));
}

#[test]
fn each_reminder_is_recorded_once() {
    let mut world = at_level(RELEASE_24);
    let expires_at = Some(TimestampMs(START_MS + 40 * DAY_MS));
    world.must(put(Agreement { expires_at, ..agreement("acme") }));
    let (mut after_outage, first) = (world.clone(), world.events.len());
    let reminders_after = |world: &mut World, steps: u64, step_ms: u64| -> Vec<String> {
        for _ in 0..steps {
            world.now_ms += step_ms;
            assert!(world.submit(&node(1), Command::Tick { node: NodeId(1) }).outcome.is_ok());
        }
        let events = world.events[first..].iter().filter(|event| event.resource.kind == "agreement");
        events
            .map(|event| format!("{} {} {}", event.tenant, event.action, event.detail("days_left").unwrap()))
            .collect()
    };
    let expiring = |days: u64| format!("acme {} {days}", Agreement::EXPIRING_ACTION);
    let expired = format!("acme {} 0", Agreement::EXPIRED_ACTION);
    assert_eq!(
        reminders_after(&mut world, 200, 6 * HOUR_MS),
        [expiring(30), expiring(7), expiring(1), expired.clone()]
    );
    assert_eq!(reminders_after(&mut after_outage, 2, 45 * DAY_MS), [expired]);
}
