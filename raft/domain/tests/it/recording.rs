//! Recording rules: their bounds, what they plan for a call, and the events that make a gap visible.

use only1mcp_domain::activity::{Admission, AuditRead, AuditReadKind, Record, RulesMet};
use only1mcp_domain::audit::carries_proposer_signature;
use only1mcp_domain::command::Command;
use only1mcp_domain::ids::RecordId;
use only1mcp_domain::limits::{
    LIST_MAX, RECORDING_BYTES_DEFAULT, RECORDING_BYTES_MAX, RECORDING_RETENTION_MS_DEFAULT,
    RECORDING_RETENTION_MS_MAX, RECORDING_RETENTION_MS_MIN, release_24,
};
use only1mcp_domain::model::{PartPlan, RecordingPlan, RecordingRule};
use only1mcp_domain::time::TimestampMs;

use crate::apply_world::{
    START_MS, World, admission, batch, by_key, caller, glob, node, principal_id, put_role, role_id, tenant_id,
};
use crate::logins::{at_level, put};
use crate::policy_bounds::{assert_refused, refusal};

pub fn rule(id: &str, tools: &str) -> RecordingRule {
    RecordingRule {
        tenant: tenant_id("acme"),
        id: RecordId::new(id).unwrap(),
        tools: glob(tools),
        except_tools: Vec::new(),
        roles: Vec::new(),
        only: String::new(),
        retention_ms: 0,
        bytes_max: 0,
        description: String::new(),
    }
}

fn plan(world: &World, (home, principal): (&str, &str), item: &str) -> Option<RecordingPlan> {
    let caller = (&tenant_id(home), &principal_id(principal));
    world.state.recording_plan(&tenant_id("acme"), caller, item, || TimestampMs(START_MS))
}

fn kept(retention_ms: u64, bytes_max: u32) -> Option<PartPlan> {
    Some(PartPlan { expires_at: TimestampMs(START_MS + retention_ms), bytes_max })
}

#[test]
fn rules_and_the_permission_wait_for_their_level() {
    for command in [put(rule("r", "*")), put_role("acme", "analyst", &["RecordingView"], &[])] {
        at_level(release_24::PROTECTION - 1).refused(command.clone());
        at_level(release_24::PROTECTION).must(command);
    }
    let by_developer = at_level(release_24::PROTECTION).submit(&by_key("acme", "dev"), put(rule("r", "*")));
    assert!(by_developer.outcome.is_err());
}

#[test]
fn rules_are_bounded_on_both_sides() {
    let world = at_level(release_24::PROTECTION);
    let retained = |retention_ms| RecordingRule { retention_ms, ..rule("r", "*") };
    let sized = |bytes_max| RecordingRule { bytes_max, ..rule("r", "*") };
    let excepting = |count| RecordingRule { except_tools: vec![glob("a"); count], ..rule("r", "*") };
    for (within, beyond, field) in [
        (retained(RECORDING_RETENTION_MS_MIN), retained(RECORDING_RETENTION_MS_MIN - 1), "retention_ms"),
        (retained(RECORDING_RETENTION_MS_MAX), retained(RECORDING_RETENTION_MS_MAX + 1), "retention_ms"),
        (sized(RECORDING_BYTES_MAX), sized(RECORDING_BYTES_MAX + 1), "bytes_max"),
        (excepting(LIST_MAX), excepting(LIST_MAX + 1), "at most"),
    ] {
        assert_eq!(refusal(&world, within), None);
        assert_refused(&world, beyond, field);
    }
    assert_refused(&world, RecordingRule { only: "results".into(), ..rule("r", "*") }, "arguments, result");
    assert_refused(&world, RecordingRule { roles: vec![role_id("nobody")], ..rule("r", "*") }, "nobody");
}

#[test]
fn each_part_gets_the_most_that_a_matching_rule_asks_for() {
    let (mut world, dev) = (at_level(release_24::PROTECTION), ("acme", "dev"));
    assert_eq!(plan(&world, dev, "mail__send"), None);
    world.must(put(RecordingRule {
        only: "arguments".into(),
        except_tools: vec![glob("hr__*")],
        ..rule("all", "*")
    }));
    world.must(put(RecordingRule { retention_ms: 60_000, bytes_max: 100_000, ..rule("mail", "mail__*") }));
    let by_default = kept(RECORDING_RETENTION_MS_DEFAULT, RECORDING_BYTES_DEFAULT);
    assert_eq!(plan(&world, dev, "files__read"), Some(RecordingPlan { arguments: by_default, result: None }));
    let arguments = kept(RECORDING_RETENTION_MS_DEFAULT, 100_000);
    assert_eq!(
        plan(&world, dev, "mail__send"),
        Some(RecordingPlan { arguments, result: kept(60_000, 100_000) })
    );
    assert_eq!(plan(&world, dev, "hr__salary"), None);
    let (other, caller) = (tenant_id("globex"), principal_id("dev"));
    assert_eq!(
        world.state.recording_plan(&other, (&other, &caller), "mail__send", TimestampMs::default),
        None
    );
}

#[test]
fn roles_select_their_members_and_heirs_and_never_exempt_operators() {
    let mut world = at_level(release_24::PROTECTION);
    world.must(put(RecordingRule { roles: vec![role_id("viewer")], ..rule("r", "*") }));
    for (caller, is_recorded) in
        [(("acme", "dev"), true), (("acme", "ann"), false), (("system", "ann"), true)]
    {
        assert_eq!(plan(&world, caller, "files__read").is_some(), is_recorded, "{caller:?}");
    }
}

#[test]
fn events_say_what_is_due_and_who_read_it() {
    let mut world = at_level(release_24::PROTECTION);
    let incarnation = world.open(1);
    let recording = Some(Box::new(RecordingPlan { arguments: kept(5, 1), result: None }));
    let admitted = Admission {
        rules: RulesMet { recording, ..RulesMet::default() },
        ..admission(world.state.policy_revision)
    };
    let call = admitted.call.to_string();
    let records = vec![Record::Admission(Box::new(admitted))];
    world.submit(&node(1), Command::Activity(batch(1, incarnation, 1, records))).outcome.unwrap();
    let until = (START_MS + 5).to_string();
    assert_eq!(world.last_event().detail("arguments_recorded_until_ms"), Some(until.as_str()));
    assert_eq!(world.last_event().detail("result_recorded_until_ms"), None);

    let read = AuditRead {
        kind: AuditReadKind::Recording,
        caller: caller("acme", "ann"),
        tenant: tenant_id("acme"),
        everyone: false,
        asked: call.clone(),
        events: 0,
        count: 1,
        first_at: TimestampMs(START_MS),
        last_at: TimestampMs(START_MS),
    };
    let records = vec![Record::AuditRead(Box::new(read))];
    world.submit(&node(1), Command::Activity(batch(1, incarnation, 2, records))).outcome.unwrap();
    let event = world.last_event();
    assert_eq!((event.resource.kind.as_str(), &event.resource.id), ("recording", &call));
    assert!(!carries_proposer_signature(&event.action), "released verifiers would demand a signature");
}
