//! Flow rules: what labels and exposures decide, how `apply` checks that again, and how an exposure ends.

use std::sync::Arc;

use only1mcp_domain::Outcome;
use only1mcp_domain::activity::{Admission, Caller, Record, RulesMet};
use only1mcp_domain::command::{Command, RecordCommand};
use only1mcp_domain::decide::{
    Action, CallContext, CompiledPolicy, Context, Decision, Evidence, Reason, Request,
};
use only1mcp_domain::limits::*;
use only1mcp_domain::model::{
    CallConditions, Constraints, DenyRule, DenySubject, ExposingCall, Exposure, FlowLabels, Grant, ToolLabel,
    ToolRestriction,
};
use only1mcp_domain::time::TimestampMs;

use crate::apply_world::*;
use crate::approvals::{by, delete, find, id, park};
use crate::limits::assert_maximum;
use crate::login_policy::pass_ms;
use crate::logins::{at_level, put, set_level};
use crate::oracle_rule_records::acme;
use crate::oracle_world::TestZones;

const WEB: &str = "files__web";
const CRM: &str = "files__crm";
const MAIL: &str = "files__mail";

fn labels(names: &[&str]) -> FlowLabels {
    FlowLabels::parse(names).unwrap()
}

pub(crate) fn label(name: &str, tools: &str) -> ToolLabel {
    ToolLabel {
        tenant: acme(),
        id: id(name),
        tools: vec![glob(tools)],
        except_tools: Vec::new(),
        labels: labels(&[name]),
        exposure_ms: 0,
        description: String::new(),
    }
}

fn when(exposed_to: FlowLabels) -> Option<Arc<CallConditions>> {
    CallConditions { labels: labels(&["outward"]), exposed_to, ..CallConditions::default() }.shared()
}

fn rule() -> DenyRule {
    let all = crate::oracle_records::deny(&acme(), "leak", "*", DenySubject::Everyone);
    DenyRule { when: when(FlowLabels::SOURCES), ..all }
}

/// `acme`, where a key that has called `WEB` and `CRM` may not call `MAIL`.
fn world() -> World {
    let mut world = at_level(release_24::PROTECTION);
    for (name, tools) in [("untrusted", "files__web*"), ("private", CRM), ("outward", MAIL)] {
        world.must(put(label(name, tools)));
    }
    world.must(put(rule()));
    world
}

fn exposure(world: &World, key: &str) -> FlowLabels {
    world.state.exposure_of(&acme(), &key_id(key))
}

fn calls(world: &World) -> Vec<ExposingCall> {
    world.state.exposing_calls(&acme(), &key_id("key-dev")).cloned().collect()
}

fn decide_with(world: &World, action: Action<'_>, exposure: Option<FlowLabels>) -> Result<Evidence, Reason> {
    let (tenant, principal, key) = (&acme(), &principal_id("dev"), &key_id("key-dev"));
    let context = Context {
        now: world.state.log_time,
        ip: None,
        mfa: false,
        project: None,
        server: None,
        zones: &TestZones,
        call: CallContext { exposure, ..CallContext::default() },
    };
    let request = Request { tenant, caller_tenant: tenant, principal, key: Some(key), action, context };
    match CompiledPolicy::build(&world.state).decide(&request) {
        Decision::Allow(evidence) => Ok(evidence),
        Decision::Deny(denial) => Err(denial.reason),
    }
}

/// Decides a call of `dev` as a node with this state does.
fn decide(world: &World, item: &str) -> Result<Evidence, Reason> {
    decide_with(world, Action::Execute(item), Some(exposure(world, "key-dev")))
}

/// Applies the admission of a call, and returns whether it stands.
fn admit(world: &mut World, item: &str, evidence: &Evidence) -> bool {
    admit_with("key-dev", world, item, evidence)
}

fn admit_with(key: &str, world: &mut World, item: &str, evidence: &Evidence) -> bool {
    let incarnation = world.open(1);
    let admitted = Admission {
        caller: Caller { key: Some(key_id(key)), ..caller("acme", "dev") },
        item: item.to_owned(),
        rules: RulesMet { flow: evidence.flow, ..RulesMet::default() },
        observed_at: TimestampMs(world.now_ms),
        ..admission(evidence.revision)
    };
    let batch = batch(1, incarnation, 1, vec![Record::Admission(Box::new(admitted))]);
    match world.submit(&node(1), Command::Activity(batch)).outcome {
        Ok(Outcome::BatchApplied { records }) => !records[0].revoked_in_flight,
        other => panic!("{other:?}"),
    }
}

#[track_caller]
fn call(world: &mut World, item: &str) {
    let evidence = decide(world, item).unwrap();
    assert!(admit(world, item, &evidence), "{item} was revoked");
}

fn exposed() -> World {
    let mut world = world();
    call(&mut world, WEB);
    call(&mut world, CRM);
    world
}

#[test]
fn outward_call_is_refused_only_after_both_reads() {
    for order in [[WEB, CRM], [CRM, WEB]] {
        let mut world = world();
        for read in order {
            call(&mut world, MAIL);
            call(&mut world, read);
        }
        assert_eq!(decide(&world, MAIL).err(), Some(Reason::ExplicitDeny));
        assert!(decide(&world, CRM).is_ok() && decide(&world, "files__other").is_ok());
        assert!(exposure(&world, "key-ann").is_empty());
        world.assert_mirrored();
    }
}

#[test]
fn runs_share_what_their_parents_and_children_have_read() {
    let mut world = world();
    set_level(&mut world, FEATURE_LEVEL_MAX);
    call(&mut world, WEB);
    let [crm, mail] = [CRM, MAIL].map(|item| decide(&world, item).unwrap());
    for (parent, id) in [("key-dev", "a"), ("a", "ab")] {
        crate::runs::start(&mut world, parent, id, Default::default()).unwrap();
    }
    assert!(admit_with("ab", &mut world, MAIL, &mail) && admit_with("ab", &mut world, CRM, &crm));
    crate::runs::start(&mut world, "key-dev", "later", Default::default()).unwrap();
    for key in ["key-dev", "a", "ab", "later"] {
        assert_eq!(exposure(&world, key), FlowLabels::SOURCES, "{key}");
        assert!(!admit_with(key, &mut world, MAIL, &mail), "{key}");
    }
}

#[test]
fn unknown_exposure_refuses_the_call_and_no_exposure_hides_the_tool() {
    assert!(decide_with(&world(), Action::Execute(MAIL), None).is_err());
    for exposure in [None, Some(FlowLabels::SOURCES)] {
        assert!(decide_with(&world(), Action::View(MAIL), exposure).is_ok());
    }
}

#[test]
fn excepted_tools_have_no_label() {
    let mut world = world();
    world.must(put(ToolLabel {
        except_tools: vec![glob("files__web2")],
        ..label("untrusted", "files__web*")
    }));
    call(&mut world, "files__web2");
    assert!(world.state.plain.exposures.is_empty());
    call(&mut world, "files__web3");
    assert_eq!(exposure(&world, "key-dev"), labels(&["untrusted"]));
}

#[test]
fn observing_rule_names_itself_and_delays_nothing() {
    let mut world = exposed();
    world.must(put(DenyRule { observe: true, ..rule() }));
    let evidence = decide(&world, MAIL).unwrap();
    assert_eq!((evidence.observed, evidence.flow.decided_on), (vec![rule_id("leak")], None));
}

#[test]
fn apply_voids_a_call_that_a_node_decided_before_it_saw_the_read() {
    let mut world = world();
    call(&mut world, WEB);
    let behind = decide(&world, MAIL).unwrap();
    call(&mut world, CRM);
    assert!(!admit(&mut world, MAIL, &behind));
    let event = world.last_event();
    assert_eq!(
        [event.detail("labels"), event.detail("exposed_to"), event.detail("revoked_in_flight")],
        [Some("outward"), Some("untrusted private"), Some("exposure")]
    );
}

#[test]
fn apply_voids_a_call_whose_tool_got_a_label_meanwhile() {
    let mut world = world();
    let [labeled, other] = ["files__notes", "files__other"].map(|item| decide(&world, item).unwrap());
    world.must(put(ToolLabel { id: id("notes"), ..label("private", "files__notes") }));
    assert!(!admit(&mut world, "files__notes", &labeled));
    assert!(admit(&mut world, "files__other", &other));
    assert!(world.state.plain.exposures.is_empty());
}

#[test]
fn exposure_expires_after_the_latest_call_and_is_swept() {
    let mut world = world();
    world.must(put(ToolLabel { exposure_ms: 60_000, ..label("untrusted", WEB) }));
    call(&mut world, WEB);
    pass_ms(&mut world, 30_000);
    call(&mut world, WEB);
    call(&mut world, CRM);
    let [web, crm] = <[ExposingCall; 2]>::try_from(calls(&world)).unwrap();
    assert_eq!((web.count, crm.expires_at), (2, crm.called_at.plus_ms(EXPOSURE_MS)));
    pass_ms(&mut world, 59_999);
    assert!(decide(&world, MAIL).is_err());
    pass_ms(&mut world, 1);
    assert!(decide(&world, MAIL).is_ok());
    assert_eq!(calls(&world), [crm]);
    world.assert_mirrored();
    pass_ms(&mut world, EXPOSURE_MS);
    assert!(world.state.plain.exposures.is_empty());
    world.assert_mirrored();
}

#[test]
fn only_an_administrator_clears_an_exposure_and_nobody_writes_one() {
    let mut world = exposed();
    let record = world.state.plain.exposures.values().next().unwrap().value.clone();
    world.refused(put(Exposure { calls: Vec::new(), ..record }));
    assert!(world.submit(&by("dev"), delete("exposure", "key-dev")).outcome.is_err());
    world.submit(&by("ann"), delete("exposure", "key-dev")).outcome.unwrap();
    assert_eq!(world.last_event().action, "exposure.delete");
    call(&mut world, MAIL);
    world.assert_mirrored();
}

#[test]
fn exposure_passes_to_a_rotated_key_and_ends_with_its_principal() {
    let mut world = exposed();
    let (new, overlap_until) = (key("acme", "dev", "next"), TimestampMs(START_MS + 60_000));
    world.must(Command::RotateApiKey { old: key_id("key-dev"), new, overlap_until });
    assert_eq!(exposure(&world, "next"), FlowLabels::SOURCES);
    let (tenant, principal) = (acme(), principal_id("dev"));
    world.must(Command::Record(RecordCommand::DeletePrincipal { tenant, principal, if_revision: None }));
    assert!(world.state.plain.exposures.is_empty());
    world.assert_mirrored();
}

#[test]
fn approval_keeps_the_calls_that_led_to_it() {
    let mut world = exposed();
    world.must(put(ToolRestriction {
        when: when(FlowLabels::SOURCES),
        everyone: true,
        require_approval: true,
        ..crate::oracle_rule_records::restriction(&acme(), "careful", "*")
    }));
    world.must(delete("deny", "leak"));
    assert_eq!(decide(&world, MAIL).err(), Some(Reason::ApprovalRequired));
    park(&mut world, "dev", "a1", 4).unwrap();
    world.must(delete("exposure", "key-dev"));
    let items: Vec<&str> = find(&world, "a1").unwrap().exposed_by.iter().map(|call| &*call.item).collect();
    assert_eq!(items, [WEB, CRM]);
}

#[test]
fn exposing_calls_max_never_shortens_the_exposure() {
    let mut world = world();
    world.must(put(ToolLabel { id: id("long"), exposure_ms: EXPOSURE_MS_MAX, ..label("untrusted", WEB) }));
    call(&mut world, WEB);
    call(&mut world, CRM);
    for number in 2..=EXPOSING_CALLS_MAX + 1 {
        call(&mut world, &format!("{WEB}{number}"));
        assert_eq!(calls(&world).len(), 1 + number.min(EXPOSING_CALLS_MAX));
    }
    let items: Vec<String> = calls(&world).into_iter().take(3).map(|call| call.item).collect();
    assert_eq!(items, [WEB, CRM, "files__web3"]);
}

#[test]
fn exposing_item_bytes_max() {
    for more in [0, 1] {
        let (mut world, bytes) = (world(), EXPOSING_ITEM_BYTES_MAX + more);
        let item = format!("{WEB:x<bytes$}");
        call(&mut world, &item);
        let kept = calls(&world).remove(0).item;
        assert_eq!((kept.len(), kept == item), (EXPOSING_ITEM_BYTES_MAX, more == 0));
    }
}

#[test]
fn records_are_checked_and_wait_for_their_level() {
    let (mut old, mut world) = (at_level(release_24::PROTECTION - 1), world());
    old.refused(put(label("private", CRM)));
    old.refused(put(rule()));
    assert_maximum(&world, EXPOSURE_MS_MAX as usize, |ms| {
        put(ToolLabel { exposure_ms: ms as u64, ..label("private", CRM) })
    });
    let conditions = Constraints { calls: when(FlowLabels::NONE), ..Constraints::default() };
    for (command, words) in [
        (put(ToolLabel { tools: Vec::new(), ..label("private", CRM) }), "give patterns"),
        (put(ToolLabel { labels: FlowLabels::NONE, ..label("private", CRM) }), "give untrusted"),
        (put(ToolLabel { exposure_ms: 1, ..label("outward", MAIL) }), "needs the label"),
        (put(DenyRule { when: when(labels(&["outward"])), ..rule() }), "names outward"),
        (
            put(Grant { conditions, ..grant("acme", "more", "bot", "developer") }),
            "only a deny or a restriction",
        ),
    ] {
        let refused = world.refused(command).to_string();
        assert!(refused.contains(words), "{refused}");
    }
}

#[test]
fn nobody_clears_the_exposure_that_their_own_deny_tests() {
    for (subject, is_cleared) in
        [(DenySubject::Everyone, true), (DenySubject::Principal(principal_id("dev")), false)]
    {
        let mut world = exposed();
        set_level(&mut world, release_35::SUCCESSION);
        world.must(put_role("acme", "lead", &["RoleAssign"], &[]));
        world.must(put(grant("acme", "dev-lead", "dev", "lead")));
        world.must(put(DenyRule { subject, ..rule() }));
        let cleared = world.submit(&by("dev"), crate::escalation::delete("exposure", "key-dev"));
        assert_eq!(cleared.outcome.is_ok(), is_cleared, "{:?}", cleared.outcome);
    }
}
