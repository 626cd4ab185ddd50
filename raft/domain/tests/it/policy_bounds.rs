//! The bounds of conditions, masks and projects on both sides, when they are stored and when they decide; and the
//! feature level that they need.

use std::sync::Arc;

use only1mcp_domain::Rejection;
use only1mcp_domain::activity::{Admission, CallOutcome, Completion, Record, RulesMet};
use only1mcp_domain::command::{Command, RecordCommand};
use only1mcp_domain::decide::{CompiledPolicy, Decision, Reason};
use only1mcp_domain::ids::{CallId, Digest, RecordId};
use only1mcp_domain::limits::*;
use only1mcp_domain::model::*;
use only1mcp_domain::model::{AnyRecord, Mask};
use only1mcp_domain::time::TimestampMs;

use crate::apply_world::{
    START_MS, World, admission, batch, by_key, glob, grant, key, node, operator, role, role_id, rule_id,
    tenant, upstream, upstream_id,
};
use crate::logins::{at_level, put};
use crate::oracle_records::deny;
use crate::oracle_rule_records::{acme, ann_calls, as_ann, equals, field, mask, on, project, restriction};
use crate::oracle_world::World as Records;

const LATER: Option<TimestampMs> = Some(TimestampMs(START_MS + 60_000));

fn a_deny() -> DenyRule {
    deny(&acme(), "d", "*", DenySubject::Everyone)
}

fn a_restriction() -> ToolRestriction {
    restriction(&acme(), "r", "*")
}

fn a_mask() -> Mask {
    mask(&acme(), "m", "*")
}

fn a_grant() -> Grant {
    grant("acme", "g", "bot", "viewer")
}

/// One record of each kind that can have conditions on calls.
pub fn holders(calls: Option<Arc<CallConditions>>) -> [AnyRecord; 5] {
    let constraints = || Constraints { calls: calls.clone(), ..Constraints::default() };
    [
        Role { constraints: constraints(), ..role("acme", "r", &["ToolAll"], &[]) }.into(),
        Grant { conditions: constraints(), ..a_grant() }.into(),
        Tenant { constraints: constraints(), ..tenant("acme") }.into(),
        DenyRule { when: calls.clone(), ..a_deny() }.into(),
        ToolRestriction { when: calls.clone(), ..a_restriction() }.into(),
    ]
}

/// Why the record is not stored. What is stored must come back from its rows.
pub fn refusal(world: &World, record: impl Into<AnyRecord>) -> Option<String> {
    let mut world = world.clone();
    let refused = world.submit(&operator(), put(record)).outcome.err();
    world.assert_mirrored();
    refused.map(|refused| refused.to_string())
}

#[track_caller]
pub fn assert_refused(world: &World, record: impl Into<AnyRecord>, why: &str) {
    let refused = refusal(world, record).unwrap_or_else(|| panic!("stored in spite of: {why}"));
    assert!(refused.contains(why), "{refused}");
}

fn matching(pointer: &str, pattern: &str) -> ArgumentCondition {
    ArgumentCondition { pattern: Some(Pattern::new(pattern)), ..field(pointer) }
}

#[test]
fn conditions_are_bounded_in_every_kind_of_record() {
    type Sized = fn(usize) -> Option<Arc<CallConditions>>;
    fn text(bytes: usize) -> String {
        "x".repeat(bytes)
    }
    let bounds: [(usize, Sized); 10] = [
        (ARGUMENT_CONDITIONS_MAX, |n| on(vec![equals("/a", "x"); n])),
        (POINTER_DEPTH_MAX, |n| on([equals(&"/a".repeat(n), "x")])),
        (CONDITION_TEXT_BYTES_MAX, |n| on([equals(&format!("/{}", text(n - 1)), "x")])),
        (CONDITION_TEXT_BYTES_MAX, |n| on([equals("/a", &text(n))])),
        (CONDITION_TEXT_BYTES_MAX, |n| on([matching("/a", &text(n))])),
        (CONDITION_TEXT_BYTES_MAX, |n| on([ArgumentCondition { prefix: Some(text(n)), ..field("/a") }])),
        (CONDITION_TEXT_BYTES_MAX, |n| on([ArgumentCondition { one_of: vec![text(n)], ..field("/a") }])),
        (LIST_MAX, |n| on([ArgumentCondition { one_of: vec![text(1); n], ..field("/a") }])),
        (LIST_MAX, |n| {
            CallConditions { upstreams: vec![upstream_id("u"); n], ..Default::default() }.shared()
        }),
        (LIST_MAX, |n| {
            CallConditions { servers: vec![RecordId::new("s").unwrap(); n], ..Default::default() }.shared()
        }),
    ];
    let world = at_level(RELEASE_17);
    for (max, sized) in bounds {
        holders(sized(max)).into_iter().for_each(|record| assert_eq!(refusal(&world, record), None));
        for record in holders(sized(max + 1)) {
            assert_refused(&world, record, &format!("at most {max} are allowed"));
        }
    }
    // Each list is within its bound, and the record is not within that of a row.
    let long = ArgumentCondition { one_of: vec![text(CONDITION_TEXT_BYTES_MAX); LIST_MAX], ..field("/a") };
    holders(on([long.clone(), long]))
        .into_iter()
        .for_each(|record| assert!(refusal(&world, record).is_some()));
}

#[test]
fn records_that_make_no_sense_are_refused() {
    let world = &at_level(RELEASE_17);
    for (condition, why) in [
        (field("/a"), "has no test"),
        (equals("", "x"), "is empty"),
        (equals("a", "x"), "is no JSON pointer"),
        (equals("/a~2", "x"), "neither ~0"),
        (ArgumentCondition { min: Some("ten".to_owned()), ..field("/a") }, "no decimal number"),
        (ArgumentCondition { max: Some("1e400".to_owned()), ..field("/a") }, "no decimal number"),
    ] {
        holders(on([condition])).into_iter().for_each(|record| assert_refused(world, record, why));
    }
    assert!(Pattern::new("(").check().unwrap_err().contains("is no pattern"));
    assert_refused(world, Grant { starts_at: LATER, expires_at: LATER, ..a_grant() }, "is not before");
    assert_refused(world, DenyRule { starts_at: LATER, expires_at: LATER, ..a_deny() }, "is not before");
    let approves = Some(StandingApproval { rule: rule_id("r"), tools: glob("*") });
    assert_refused(world, Grant { approves, ..a_grant() }, "needs expires_at");
    let allowed_roles = vec![role_id("admin")];
    assert_refused(world, ToolRestriction { everyone: true, allowed_roles, ..a_restriction() }, "excludes");
    assert_refused(world, ToolRestriction { approval_ms: 1, ..a_restriction() }, "needs require_approval");
    assert_refused(world, Mask { remove: Vec::new(), ..a_mask() }, "does nothing");
    assert_refused(world, Mask { rows: vec!["/rows".to_owned()], ..a_mask() }, "needs rows_max");
    assert_refused(world, Mask { mask: vec!["salary".to_owned()], ..a_mask() }, "is no JSON pointer");
    assert_refused(world, Mask { except_roles: vec![role_id("nobody")], ..a_mask() }, "nobody");
}

#[test]
fn masks_projects_and_the_time_of_approvals_are_bounded() {
    let mut world = at_level(RELEASE_17);
    let lists: [fn(Vec<String>) -> Mask; 3] = [
        |remove| Mask { remove, ..a_mask() },
        |mask| Mask { mask, ..a_mask() },
        |rows| Mask { rows, rows_max: 1, ..a_mask() },
    ];
    for with in lists {
        assert_eq!(refusal(&world, with(vec!["/a/*".to_owned(); MASK_POINTERS_MAX])), None);
        assert_refused(&world, with(vec!["/a/*".to_owned(); MASK_POINTERS_MAX + 1]), "at most");
    }
    let lasting = |approval_ms| ToolRestriction { require_approval: true, approval_ms, ..a_restriction() };
    assert_eq!(refusal(&world, lasting(APPROVAL_MS_MAX)), None);
    assert_refused(&world, lasting(APPROVAL_MS_MAX + 1), "approval_ms");

    type Numbered = fn(usize) -> Command;
    let kinds: [(usize, Numbered); 2] = [
        (EARLIER_RULES_PER_TENANT_MAX, |n| put(mask(&acme(), &format!("m{n}"), "*"))),
        (EARLIER_PROJECTS_PER_TENANT_MAX, |n| put(project(&acme(), &format!("p{n}"), Environment::Staging))),
    ];
    for (max, numbered) in kinds {
        assert!(world.submit(&by_key("acme", "dev"), numbered(0)).outcome.is_err(), "it takes RoleAssign");
        (0..max).for_each(|n| drop(world.must(numbered(n))));
        let refused = world.refused(numbered(max));
        assert!(
            matches!(refused, Rejection::PartRefused { by, .. } if matches!(*by, Rejection::LimitReached { .. }))
        );
    }
}

#[test]
fn level_before_stores_none_of_it() {
    let approves = Some(StandingApproval { rule: rule_id("r"), tools: glob("*") });
    let approvers = Approvers { roles: vec![role_id("admin")], ..Approvers::default() };
    let others: [AnyRecord; 12] = [
        Grant { starts_at: LATER, ..a_grant() }.into(),
        Grant { approves, expires_at: LATER, ..a_grant() }.into(),
        DenyRule { starts_at: LATER, ..a_deny() }.into(),
        DenyRule { expires_at: LATER, ..a_deny() }.into(),
        DenyRule { observe: true, ..a_deny() }.into(),
        ToolRestriction { observe: true, ..a_restriction() }.into(),
        ToolRestriction { everyone: true, require_approval: true, ..a_restriction() }.into(),
        ToolRestriction { require_approval: true, approvers, ..a_restriction() }.into(),
        ToolRestriction { require_approval: true, approval_ms: 60_000, ..a_restriction() }.into(),
        Upstream { environment: Environment::Staging, ..upstream("acme", "files") }.into(),
        a_mask().into(),
        project(&acme(), "p", Environment::Production).into(),
    ];
    let (before, after) = (at_level(RELEASE_17 - 1), at_level(RELEASE_17));
    for record in holders(on([equals("/a", "x")])).into_iter().chain(others) {
        assert_refused(&before, record.clone(), "needs feature level 17");
        assert_eq!(refusal(&after, record), None);
    }
    holders(None).into_iter().for_each(|record| assert_eq!(refusal(&before, record), None));
}

#[test]
fn policy_knows_whether_a_tenant_asks_for_annotations() {
    let hinted = CallConditions { read_only: Some(true), ..CallConditions::default() }.shared();
    for (with, without) in holders(hinted).into_iter().zip(holders(on([equals("/a", "x")]))) {
        let mut world = at_level(RELEASE_17);
        for (record, asks) in [(with, true), (without, false)] {
            world.must(put(record));
            assert_eq!(CompiledPolicy::build(&world.state).asks_for_hints(&acme()), asks);
        }
    }
}

#[test]
fn nobody_gets_a_key_of_a_person_who_will_hold_more_than_they_do() {
    let mut world = at_level(RELEASE_17);
    world.must(put(role("acme", "keys", &["UserModify"], &[])));
    world.must(put(grant("acme", "keys", "dev", "keys")));
    let new_key = |id| Command::Record(RecordCommand::CreateApiKey(key("acme", "bot", id)));
    assert!(world.submit(&by_key("acme", "dev"), new_key("k1")).outcome.is_ok());
    world.must(put(Grant { starts_at: LATER, ..grant("acme", "soon", "bot", "admin") }));
    assert!(world.submit(&by_key("acme", "dev"), new_key("k2")).outcome.is_err());
}

#[test]
fn rules_that_an_admission_names_are_bounded() {
    for (count, is_taken) in [(RULES_OF_CALL_MAX, true), (RULES_OF_CALL_MAX + 1, false)] {
        let ids = || vec![rule_id("r"); count];
        for rules in [
            RulesMet { conditional: ids(), ..Default::default() },
            RulesMet { observed: ids(), ..Default::default() },
        ] {
            let mut world = at_level(RELEASE_17);
            let record =
                Record::Admission(Box::new(Admission { rules, ..admission(world.state.policy_revision) }));
            let batch = batch(1, world.open(1), 1, vec![record]);
            assert_eq!(world.submit(&node(1), Command::Activity(batch)).outcome.is_ok(), is_taken);
        }
        let mut records = Records::of_ann([None]);
        for id in (0..count).map(|n| format!("r{n}")) {
            let rule = restriction(&acme(), &id, "*");
            records.restrictions.push(ToolRestriction {
                when: on([equals("/a", "1")]),
                everyone: true,
                ..rule
            });
            records.denies.push(DenyRule { observe: true, ..deny(&acme(), &id, "*", DenySubject::Everyone) });
        }
        let policy = records.compiled();
        assert_eq!(ann_calls(&policy, r#"{"a": 1}"#), is_taken.then_some(()).ok_or(Reason::BrokenRule));
        let Decision::Allow(evidence) = as_ann(r#"{"a": 2}"#, |request| policy.decide(&request)) else {
            panic!()
        };
        assert_eq!(evidence.observed.len(), RULES_OF_CALL_MAX);
    }
}

#[test]
fn approvals_of_an_admission_and_lines_of_a_completion_are_bounded() {
    for more in [0, 1] {
        let mut world = at_level(RELEASE_17);
        let (incarnation, revision) = (world.open(1), world.state.policy_revision);
        let approvals = vec![RecordId::new("a").unwrap(); APPROVALS_PER_PRINCIPAL_MAX + more];
        let admission =
            Admission { rules: RulesMet { approvals, ..Default::default() }, ..admission(revision) };
        let completion = Completion {
            call: CallId([1; 16]),
            tenant: acme(),
            outcome: CallOutcome::TimedOut,
            result_digest: Digest::default(),
            result_bytes: 0,
            duration_ms: 0,
            observed_at: TimestampMs(START_MS),
            charges: Vec::new(),
            cost: None,
            taken_out: (0..TAKEN_OUT_MAX + more).map(|n| (format!("/{n}"), 1)).collect(),
            tokens: None,
            findings: Vec::new(),
            data: None,
            model: None,
        };
        for record in [Record::Admission(Box::new(admission)), Record::Completion(completion)] {
            let command = Command::Activity(batch(1, incarnation, 1, vec![record]));
            assert_eq!(world.clone().submit(&node(1), command).outcome.is_ok(), more == 0);
        }
    }
}

#[test]
fn what_a_decision_reads_of_arguments_is_bounded() {
    let within = |is: bool| is.then_some(()).ok_or(Reason::ArgumentMissing);
    for more in [0, 1] {
        // The same pattern in a deny and in a role reads the field once; another one reads it again.
        let unless_letters = ArgumentCondition { not: true, ..matching("/a", "x*") };
        let once = Records::of_ann([on([matching("/a", "x*")])]).denying(on([unless_letters])).compiled();
        let twice = Records::of_ann([on([matching("/a", "x*"), matching("/a", "x+")])]).compiled();
        let of = |bytes: usize| format!(r#"{{"a": "{}"}}"#, "x".repeat(bytes + more));
        assert_eq!(ann_calls(&once, &of(PATTERN_INPUT_BYTES_MAX)), within(more == 0));
        assert_eq!(ann_calls(&twice, &of(PATTERN_INPUT_BYTES_MAX / 2)), within(more == 0));

        let count = ARGUMENT_MEMBERS_MAX + more;
        let members: Vec<String> = (0..count).map(|n| format!(r#""m{n}": 1"#)).collect();
        let policy = Records::of_ann([on([equals("/m0", "1")])]).compiled();
        assert_eq!(ann_calls(&policy, &format!("{{{}}}", members.join(","))), within(more == 0));
        let list = format!(r#"{{"a": {:?}}}"#, vec![1; count]);
        let policy = Records::of_ann([on([equals(&format!("/a/{}", count - 1), "1")])]).compiled();
        assert_eq!(ann_calls(&policy, &list), within(more == 0));
        let counting = ArgumentCondition { length_min: Some(count as u64), ..field("/a") };
        assert_eq!(ann_calls(&Records::of_ann([on([counting])]).compiled(), &list), Ok(()));
    }
    // Nesting that no condition leads into takes no stack.
    let deep = format!(r#"{{"deep": {}{}, "a": 1}}"#, "[".repeat(100_000), "]".repeat(100_000));
    assert_eq!(ann_calls(&Records::of_ann([on([equals("/a", "1")])]).compiled(), &deep), Ok(()));
}

#[test]
fn patterns_are_bounded_and_take_linear_time() {
    let compiles = |count: usize| Pattern::new(format!("x{{{count}}}")).check().is_ok();
    assert!(compiles(CONDITION_TEXT_BYTES_MAX) && !compiles(PATTERN_COMPILED_BYTES_MAX));
    // Trying one way after the other would not end.
    assert_eq!(Pattern::new("(x+x+)+y").matches(&"x".repeat(10_000)), Some(false));
}
