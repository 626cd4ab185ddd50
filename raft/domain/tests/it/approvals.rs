//! Approvals of calls: who parks and decides them, what they bind, and how they end.

use only1mcp_domain::activity::{Admission, Record, RulesMet};
use only1mcp_domain::command::{Actor, Changes, Command, RecordChange, RecordWrite, Via};
use only1mcp_domain::ids::*;
use only1mcp_domain::limits::*;
use only1mcp_domain::model::AnyRecord;
use only1mcp_domain::model::*;
use only1mcp_domain::time::TimestampMs;
use only1mcp_domain::{Outcome, Rejection};

use crate::apply_world::*;
use crate::login_policy::{pass_ms, policy};
use crate::logins::{at_level, put, set_level};

pub const HOUR_MS: u64 = 3_600_000;
const ARGUMENTS: &str = r#"{"path":"/hush"}"#;

/// Role `lead`, the person `eve`, and the relay `bot`.
pub fn approvers() -> Approvers {
    Approvers {
        roles: vec![role_id("lead")],
        principals: vec![principal_id("eve")],
        relays: vec![principal_id("bot")],
    }
}

pub fn rule() -> ToolRestriction {
    ToolRestriction {
        tenant: tenant_id("acme"),
        id: rule_id("careful"),
        tools: glob("files__*"),
        when: None,
        allowed_roles: Vec::new(),
        everyone: true,
        rate_limit: None,
        require_approval: true,
        approvers: approvers(),
        approval_ms: 0,
        observe: false,
        description: String::new(),
    }
}

pub fn add_person(world: &mut World, id: &str, role: Option<&str>) {
    world.must(put(principal("acme", id)));
    world.must(put(key("acme", id, &format!("key-{id}"))));
    if let Some(role) = role {
        world.must(put(grant("acme", &format!("g-{id}"), id, role)));
    }
}

/// `acme`, where calls of `files` need an approval by `boss`, who is a `lead`, or by `eve`.
pub fn world() -> World {
    let mut world = at_level(RELEASE_17);
    world.must(put_role("acme", "lead", &[], &[]));
    add_person(&mut world, "boss", Some("lead"));
    add_person(&mut world, "eve", None);
    world.must(put(rule()));
    world
}

pub fn id(text: &str) -> RecordId {
    RecordId::new(text).unwrap()
}

pub fn take(world: &mut World, actor: &Actor, of: &str, step: ApprovalStep) -> Result<(), Rejection> {
    let reported = ApprovalChange { tenant: tenant_id("acme"), id: id(of), encrypted_item: None, step };
    world.submit(actor, Command::Approval(Box::new(reported))).outcome.map(drop)
}

pub fn by(who: &str) -> Actor {
    by_key("acme", who)
}

fn parking(digest: u8, arguments: &str) -> ApprovalStep {
    let secrets = Confidential::new(arguments.to_owned());
    ApprovalStep::Park {
        item: "files__read".to_owned(),
        digest: Digest([digest; 32]),
        rule: rule_id("careful"),
        secrets,
        agent: None,
    }
}

pub fn through_node(who: &str) -> Actor {
    Actor { via: Via::Node(NodeId(1)), ..by(who) }
}

/// The digest 4 is that of [`admission`].
pub fn park(world: &mut World, who: &str, of: &str, digest: u8) -> Result<(), Rejection> {
    take(world, &through_node(who), of, parking(digest, ARGUMENTS))
}

fn parked() -> World {
    let mut world = world();
    park(&mut world, "dev", "a1", 4).unwrap();
    world
}

pub fn answer(approves: bool, reason: &str, standing_ms: u64, on_behalf_of: Option<&str>) -> ApprovalStep {
    ApprovalStep::Decide {
        approves,
        reason: reason.to_owned(),
        standing_ms,
        on_behalf_of: on_behalf_of.map(principal_id),
    }
}

pub fn yes() -> ApprovalStep {
    answer(true, "fine", 0, None)
}

pub fn find<'w>(world: &'w World, of: &str) -> Option<&'w Approval> {
    world.state.approval(&tenant_id("acme"), &id(of))
}

pub fn delete(kind: &str, name: &str) -> Command {
    let write = RecordWrite::Delete {
        kind: kind.to_owned(),
        tenant: tenant_id("acme"),
        name: name.to_owned(),
        if_revision: None,
    };
    Command::Change(Changes {
        source: None,
        take_over: false,
        list: vec![RecordChange { write, signature: None }],
    })
}

#[track_caller]
pub fn assert_refused(outcome: Result<(), Rejection>, code: &str, words: &str) {
    let refused = outcome.unwrap_err();
    assert!(refused.code() == code && refused.to_string().contains(words), "{}: {refused}", refused.code());
}

#[track_caller]
pub fn assert_ended(world: &World, of: &str, why: &str) {
    assert!(find(world, of).is_none());
    let mut ends =
        world.events.iter().filter(|event| event.action == "approval.end" && event.resource.id == of);
    assert_eq!(ends.next().map(|event| event.reason.as_str()), Some(why));
    assert!(ends.next().is_none());
    world.assert_mirrored();
}

/// Whether `apply` lets the call stand, which a node has admitted on the newest state.
pub fn stands(world: &mut World, approvals: &[&str], change: impl FnOnce(&mut Admission)) -> bool {
    let incarnation = world.open(1);
    let rules = RulesMet { approvals: approvals.iter().map(|of| id(of)).collect(), ..Default::default() };
    let mut admitted =
        Admission { rules, observed_at: TimestampMs(world.now_ms), ..admission(world.state.policy_revision) };
    change(&mut admitted);
    let batch = batch(1, incarnation, 1, vec![Record::Admission(Box::new(admitted))]);
    match world.submit(&node(1), Command::Activity(batch)).outcome {
        Ok(Outcome::BatchApplied { records }) => !records[0].revoked_in_flight,
        other => panic!("{other:?}"),
    }
}

/// As [`stands`], on a state that is older than the last change, so that the rules are checked again.
fn stands_again(world: &mut World, item: &str) -> bool {
    stands(world, &[], |call| (call.revision, call.item) = (Revision(1), item.to_owned()))
}

#[test]
fn binds_caller_tool_and_arguments_once() {
    let mut world = parked();
    assert!(!stands(&mut world, &["a1"], |_| ()), "nobody has decided");
    take(&mut world, &by("boss"), "a1", yes()).unwrap();
    let reported = world.last_event();
    assert_eq!(
        (&*reported.action, reported.detail("approver"), reported.detail("why")),
        ("approval.approve", Some("acme/boss"), Some("fine"))
    );
    world.assert_mirrored();
    assert!(!stands(&mut world, &["a1"], |call| call.argument_digest = Digest([5; 32])));
    assert!(!stands(&mut world, &["a1"], |call| call.item = "files__write".to_owned()));
    assert!(!stands(&mut world, &["a1"], |call| (call.caller, call.grant) =
        (caller("acme", "ann"), grant_id("g-ann"))));
    assert!(!stands(&mut world, &["a1", "a2"], |_| ()));
    assert!(stands(&mut world, &["a1"], |_| ()));
    assert_eq!(world.last_event().detail("approval"), Some("a1"));
    assert!(find(&world, "a1").is_none() && !stands(&mut world, &["a1"], |_| ()));
    assert!(!format!("{:?}", world.events).contains("hush"), "no event holds the arguments");
    world.assert_mirrored();
}

#[test]
fn all_else_is_decided_anew() {
    let mut world = parked();
    take(&mut world, &by("boss"), "a1", yes()).unwrap();
    let seen = world.state.policy_revision;
    for loss in [
        delete("grant", "g-dev"),
        deny("acme", "no", "files__*", DenySubject::Everyone),
        put(ToolRestriction { id: rule_id("second"), ..rule() }),
    ] {
        let mut world = world.clone();
        world.must(loss);
        assert!(!stands(&mut world, &["a1"], |call| call.revision = seen));
        assert!(find(&world, "a1").is_some(), "a call that was not made uses nothing up");
    }
    world.must(put_role("acme", "unrelated", &[], &[]));
    assert!(stands(&mut world, &["a1"], |call| call.revision = seen));
}

#[test]
fn only_a_node_parks_and_only_under_a_rule_that_asks() {
    let mut world = parked();
    assert_refused(take(&mut world, &by("dev"), "a2", parking(5, "{}")), "FORBIDDEN", "cluster member");
    assert_refused(park(&mut world, "dev", "a2", 4), "ALREADY_EXISTS", "a1");
    assert_refused(park(&mut world, "ann", "a1", 5), "ALREADY_EXISTS", "a1");
    assert_refused(park(&mut world, "nobody", "a2", 5), "FORBIDDEN", "member of acme");
    assert_refused(park(&mut world, "dev", "a-2", 5), "INVALID", "letters and digits");
    assert_refused(
        park(&mut world, "dev", &"a".repeat(SLUG_BYTES_MAX + 1), 5),
        "INVALID",
        "letters and digits",
    );
    park(&mut world, "dev", &"a".repeat(SLUG_BYTES_MAX), 5).unwrap();
    let outsider = Actor { via: Via::Node(NodeId(1)), ..operator() };
    assert_refused(take(&mut world, &outsider, "a2", parking(6, "{}")), "FORBIDDEN", "member of acme");
    let largest = "x".repeat(APPROVAL_ARGUMENTS_BYTES_MAX);
    assert!(take(&mut world, &through_node("dev"), "a2", parking(6, &largest.repeat(2))).is_err());
    take(&mut world, &through_node("dev"), "a2", parking(6, &largest)).unwrap();
    let plain = ToolRestriction { require_approval: false, approvers: Approvers::default(), ..rule() };
    for other in [plain, ToolRestriction { tools: glob("files__write"), ..rule() }] {
        world.must(put(other));
        assert_refused(park(&mut world, "dev", "a3", 7), "NOT_FOUND", "restriction");
    }
}

#[test]
fn only_its_approvers_decide_and_never_the_asker() {
    let mut world = parked();
    world.must(put(grant("acme", "g-lead", "dev", "lead")));
    for stranger in [by("ann"), by("bot"), operator()] {
        assert_refused(take(&mut world, &stranger, "a1", yes()), "FORBIDDEN", "approver of careful");
        assert_refused(
            take(&mut world, &stranger, "a1", ApprovalStep::End),
            "FORBIDDEN",
            "approver of careful",
        );
    }
    assert_refused(take(&mut world, &by("dev"), "a1", yes()), "FORBIDDEN", "other than who asked");
    assert_refused(take(&mut world, &by("boss"), "a9", yes()), "NOT_FOUND", "a9");
    for approver in [by("boss"), by("eve"), by_certificate("acme", "eve"), through_node("boss")] {
        take(&mut world.clone(), &approver, "a1", yes()).unwrap();
    }
    let later =
        Grant { starts_at: Some(TimestampMs(START_MS + 1)), ..grant("acme", "g-boss", "boss", "lead") };
    let revoked = Command::RevokeApiKey { tenant: tenant_id("acme"), key: key_id("key-boss") };
    for loss in [
        delete("grant", "g-boss"),
        put(later),
        revoked,
        put(Principal { enabled: false, ..principal("acme", "boss") }),
    ] {
        let mut world = world.clone();
        world.must(loss);
        for approver in [by("boss"), through_node("boss")] {
            assert_refused(take(&mut world, &approver, "a1", yes()), "FORBIDDEN", "");
        }
    }
    take(&mut world, &by("boss"), "a1", yes()).unwrap();
    assert_refused(
        take(&mut world, &by("eve"), "a1", answer(false, "no", 0, None)),
        "INVALID",
        "approved already",
    );
}

#[test]
fn a_namesake_in_another_tenant_is_no_approver() {
    let mut world = parked();
    world.must(put(Tenant { data_region: String::new(), ..tenant("other") }));
    world.must(put(principal("other", "eve")));
    world.must(put(grant("other", "g", "eve", "admin")));
    let namesake = by_certificate("other", "eve");
    for actor in [Actor { via: Via::Node(NodeId(1)), ..namesake.clone() }, namesake] {
        assert_refused(take(&mut world, &actor, "a1", yes()), "FORBIDDEN", "");
    }
}

#[test]
fn where_nobody_is_named_whoever_assigns_roles_decides() {
    let mut world = world();
    world.must(put(ToolRestriction { approvers: Approvers::default(), ..rule() }));
    park(&mut world, "dev", "a1", 4).unwrap();
    assert_refused(take(&mut world, &by("boss"), "a1", yes()), "FORBIDDEN", "approver");
    take(&mut world.clone(), &operator(), "a1", yes()).unwrap();
    take(&mut world, &by("ann"), "a1", yes()).unwrap();
}

#[test]
fn keys_of_others_and_keys_for_tools_decide_nothing() {
    let mut world = parked();
    let holder =
        RunAs { tenant: tenant_id("acme"), principal: principal_id("ann"), reason: "why".to_owned() };
    let run_as = ApiKey {
        run_as: Some(Box::new(holder)),
        expires_at: Some(TimestampMs(START_MS + HOUR_MS)),
        ..key("acme", "boss", "k1")
    };
    world.submit(&by("ann"), put(run_as)).outcome.unwrap();
    world.must(put(ApiKey { tools: vec![glob("files__*")], ..key("acme", "boss", "k2") }));
    for key in ["k1", "k2"] {
        let actor = Actor { key: Some(key_id(key)), ..by("boss") };
        assert_refused(take(&mut world, &actor, "a1", yes()), "FORBIDDEN", "neither run-as nor");
        assert_refused(take(&mut world, &actor, "a1", ApprovalStep::End), "FORBIDDEN", "approver");
    }
    let parks = |key| Actor { key: Some(key_id(key)), ..through_node("boss") };
    assert_refused(take(&mut world, &parks("k1"), "a2", parking(4, ARGUMENTS)), "FORBIDDEN", "not run-as");
    take(&mut world, &parks("k2"), "a2", parking(4, ARGUMENTS)).unwrap();
}

#[test]
fn self_service_key_of_an_approver_decides_and_ends_nothing() {
    let mut world = parked();
    set_level(&mut world, release_24::CONSOLE);
    world.must(put(LoginPolicy { own_keys_max: 1, ..policy() }));
    let expires_at = Some(TimestampMs(START_MS + HOUR_MS));
    let own = ApiKey { self_service: Some(Box::default()), expires_at, ..key("acme", "boss", "own") };
    world.submit(&by("boss"), put(own)).outcome.unwrap();
    let actor = Actor { key: Some(key_id("own")), ..by("boss") };
    assert_refused(take(&mut world, &actor, "a1", yes()), "FORBIDDEN", "not self-service");
    assert_refused(take(&mut world, &actor, "a1", ApprovalStep::End), "FORBIDDEN", "approver");
}

#[test]
fn a_relay_passes_on_the_decision_of_an_approver() {
    let mut world = parked();
    world.must(put(grant("acme", "g-lead", "dev", "lead")));
    let of = |whom| answer(true, "ticket 7", 0, Some(whom));
    assert_refused(take(&mut world, &by("eve"), "a1", of("boss")), "FORBIDDEN", "relay");
    assert_refused(take(&mut world, &by("bot"), "a1", of("ann")), "FORBIDDEN", "approver");
    assert_refused(take(&mut world, &by("bot"), "a1", of("dev")), "FORBIDDEN", "other than who asked");
    world.must(put(Principal { enabled: false, ..principal("acme", "eve") }));
    assert_refused(take(&mut world, &by("bot"), "a1", of("eve")), "FORBIDDEN", "approver");
    park(&mut world, "bot", "a2", 4).unwrap();
    assert_refused(take(&mut world, &by("bot"), "a2", of("boss")), "FORBIDDEN", "other than who asked");
    take(&mut world, &by("bot"), "a1", of("boss")).unwrap();
    assert_eq!(
        (&*world.last_event().actor.id, world.last_event().detail("approver")),
        ("bot", Some("acme/boss"))
    );
    let by_person = Approvers { relays: vec![principal_id("ann")], ..approvers() };
    assert!(
        world
            .refused(put(ToolRestriction { approvers: by_person, ..rule() }))
            .to_string()
            .contains("only service accounts")
    );
}

/// APPROVAL_REASON_BYTES_MAX
#[test]
fn a_refusal_has_a_reason_deletes_the_arguments_and_stays() {
    let mut world = parked();
    for bad in [String::new(), "x".repeat(APPROVAL_REASON_BYTES_MAX + 1), "\u{1b}[2J".to_owned()] {
        assert_refused(
            take(&mut world, &by("boss"), "a1", answer(false, &bad, 0, None)),
            "INVALID",
            "reason",
        );
    }
    take(&mut world, &by("boss"), "a1", answer(false, &"x".repeat(APPROVAL_REASON_BYTES_MAX), 0, None))
        .unwrap();
    let refused = find(&world, "a1").unwrap();
    assert!(refused.status == ApprovalStatus::Refused && refused.secrets == Confidential::default());
    assert!(!stands(&mut world, &["a1"], |_| ()));
    assert_refused(take(&mut world, &by("eve"), "a1", yes()), "INVALID", "refused already");
    assert_refused(park(&mut world, "dev", "a2", 4), "ALREADY_EXISTS", "a1");
    assert_refused(take(&mut world, &by("dev"), "a1", ApprovalStep::End), "INVALID", "only an approver");
    take(&mut world, &by("eve"), "a1", ApprovalStep::End).unwrap();
    park(&mut world, "dev", "a2", 4).unwrap();
    take(&mut world, &by("dev"), "a2", ApprovalStep::End).unwrap();
    assert_ended(&world, "a2", "");
}

/// APPROVAL_MS, APPROVAL_MS_MAX
#[test]
fn ends_by_log_time_also_once_it_is_approved() {
    for (approval_ms, lasts_ms) in [(0, APPROVAL_MS), (APPROVAL_MS_MAX, APPROVAL_MS_MAX)] {
        let mut world = world();
        world.must(put(ToolRestriction { approval_ms, ..rule() }));
        park(&mut world, "dev", "a1", 4).unwrap();
        park(&mut world, "dev", "a2", 5).unwrap();
        pass_ms(&mut world, lasts_ms - 1);
        take(&mut world, &by("boss"), "a1", yes()).unwrap();
        assert!(stands(&mut world.clone(), &["a1"], |_| ()));
        pass_ms(&mut world, 1);
        assert_ended(&world, "a1", "expired");
        assert_ended(&world, "a2", "expired");
        assert!(!stands(&mut world, &["a1"], |_| ()));
    }
    let too_long = put(ToolRestriction { approval_ms: APPROVAL_MS_MAX + 1, ..rule() });
    assert!(world().refused(too_long).to_string().contains("approval_ms"));
}

#[test]
fn ends_with_its_rule_and_with_its_caller() {
    let mut world = parked();
    take(&mut world, &by("boss"), "a1", yes()).unwrap();
    for (change, why) in [
        (put(ToolRestriction { description: "changed".to_owned(), ..rule() }), "rule_changed"),
        (delete("restriction", "careful"), "rule_changed"),
        (delete("principal", "dev"), "principal_deleted"),
    ] {
        let mut world = world.clone();
        world.must(change);
        assert_ended(&world, "a1", why);
    }
}

/// APPROVED_GRANT_MS_MAX
#[test]
fn a_standing_approval_is_a_grant_of_one_tool_that_ends_by_itself() {
    let mut world = parked();
    let before = (world.state.grants.len(), world.state.roles.len());
    let standing = |ms| answer(true, "", ms, None);
    assert_refused(
        take(&mut world, &by("boss"), "a1", standing(APPROVED_GRANT_MS_MAX + 1)),
        "INVALID",
        "standing_ms",
    );
    assert!(!stands_again(&mut world, "files__read"));
    take(&mut world, &by("boss"), "a1", standing(APPROVED_GRANT_MS_MAX)).unwrap();
    world.assert_mirrored();
    assert!(!stands_again(&mut world, "files__write"));
    assert!(stands_again(&mut world, "files__read") && stands_again(&mut world, "files__read"));
    assert!(find(&world, "a1").unwrap().secrets == Confidential::default(), "the call was made");
    let mut without_role = world.clone();
    without_role.must(delete("grant", "g-dev"));
    assert!(!stands_again(&mut without_role, "files__read"), "it gives no permission");
    let mut withdrawn = world.clone();
    take(&mut withdrawn, &by("eve"), "a1", ApprovalStep::End).unwrap();
    pass_ms(&mut world, APPROVED_GRANT_MS_MAX - 1);
    assert!(stands_again(&mut world, "files__read"));
    pass_ms(&mut world, 1);
    for (mut world, why) in [(world, "expired"), (withdrawn, "")] {
        assert_ended(&world, "a1", why);
        assert_eq!((world.state.grants.len(), world.state.roles.len()), before);
        assert!(!stands_again(&mut world, "files__read"));
    }
}

#[test]
fn cannot_be_written_or_deleted_as_a_record() {
    let mut world = parked();
    let forged = Approval { status: ApprovalStatus::Approved, ..find(&world, "a1").unwrap().clone() };
    for command in [put(AnyRecord::from(forged)), delete("approval", "a1")] {
        assert!(world.refused(command).to_string().contains("ctl approval"));
    }
    let approves = Some(StandingApproval { rule: rule_id("careful"), tools: glob("*") });
    let own = Grant {
        approves,
        expires_at: Some(TimestampMs(START_MS + HOUR_MS)),
        ..grant("acme", "g", "ann", "lead")
    };
    assert_refused(world.submit(&by("ann"), put(own)).outcome.map(drop), "PART_REFUSED", "oneself");
}

/// APPROVALS_PER_PRINCIPAL_MAX, EARLIER_APPROVALS_PER_TENANT_MAX
#[test]
fn are_bounded_for_each_principal_and_tenant() {
    let mut world = world();
    for number in 0..EARLIER_APPROVALS_PER_TENANT_MAX {
        let (who, own) =
            (format!("p{}", number / APPROVALS_PER_PRINCIPAL_MAX), number % APPROVALS_PER_PRINCIPAL_MAX);
        if own == 0 {
            add_person(&mut world, &who, None);
        }
        park(&mut world, &who, &format!("a{number}"), own as u8).unwrap();
        if number + 1 == APPROVALS_PER_PRINCIPAL_MAX {
            assert_refused(park(&mut world, &who, "more", 255), "LIMIT_REACHED", "one principal");
        }
    }
    assert_refused(park(&mut world, "dev", "more", 4), "LIMIT_REACHED", "one tenant");
    take(&mut world, &by("boss"), "a0", ApprovalStep::End).unwrap();
    park(&mut world, "dev", "more", 4).unwrap();
}

/// RELEASE_17
#[test]
fn wait_for_their_feature_level() {
    let mut world = at_level(RELEASE_17 - 1);
    let named = ToolRestriction {
        approvers: Approvers { roles: vec![role_id("admin")], ..Default::default() },
        ..rule()
    };
    assert!(world.refused(put(named)).to_string().contains("level"));
    let allowed_roles = vec![role_id("developer")];
    world.must(put(ToolRestriction {
        approvers: Approvers::default(),
        everyone: false,
        allowed_roles,
        ..rule()
    }));
    assert_refused(park(&mut world, "dev", "a1", 4), "INVALID", "feature level 17");
}
