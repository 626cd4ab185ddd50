//! What `apply` does with a call that was admitted before a change, compared with the evaluator on the changed state.

use only1mcp_domain::Outcome;
use only1mcp_domain::activity::{Admission, Caller, Record, RulesMet};
use only1mcp_domain::command::{Changes, Command, RecordChange, RecordWrite};
use only1mcp_domain::decide::{
    Action, CallContext, CompiledPolicy, Context, Decision, Request, UnspecifiedContext,
};
use only1mcp_domain::ids::{CallId, Incarnation, ProjectId};
use only1mcp_domain::limits::RELEASE_17;
use only1mcp_domain::model::{
    Constraints, DenyRule, DenySubject, Environment, Grant, Principal, Role, Tenant, Upstream,
};
use only1mcp_domain::time::TimestampMs;
use only1mcp_test_support::fuzz::{Rng, fuzz};

use crate::apply_world::*;
use crate::logins::{at_level, put};
use crate::oracle_calls::random_calls;
use crate::oracle_requests::OwnedRequest;
use crate::oracle_rule_records::{acme, project};
use crate::oracle_world::{RESTRICTIONS, random_deny, random_restriction, standing_approval};

const ROLES: [&str; 3] = ["r0", "r1", "r2"];

fn delete(kind: &str, name: &str) -> Command {
    let write = RecordWrite::Delete {
        kind: kind.to_owned(),
        tenant: acme(),
        name: name.to_owned(),
        if_revision: None,
    };
    Command::Change(Changes {
        source: None,
        take_over: false,
        list: vec![RecordChange { write, signature: None }],
    })
}

fn some_conditions(rng: &mut Rng) -> Constraints {
    Constraints { calls: if rng.percent(70) { random_calls(rng) } else { None }, ..Constraints::default() }
}

/// A change of what concerns the calls of `bot`. It may be refused.
fn random_change(rng: &mut Rng) -> Command {
    let (role_name, grant_name) = (rng.pick(&ROLES), rng.pick(&["g0", "g1", "g2"]));
    let later = TimestampMs(START_MS + 3_600_000);
    match rng.below(16) {
        0 | 1 => {
            let parents: &[&str] = if role_name == "r2" { &["r1"] } else { &[] };
            let permissions: &[&str] = if rng.percent(80) { &["ToolAll"] } else { &[] };
            put(Role { constraints: some_conditions(rng), ..role("acme", role_name, permissions, parents) })
        }
        2..5 => put(Grant {
            conditions: some_conditions(rng),
            starts_at: rng.percent(10).then_some(later),
            expires_at: Some(later.plus_ms(1)),
            approves: rng.percent(50).then(|| standing_approval(rng)),
            ..grant("acme", grant_name, "bot", role_name)
        }),
        5 | 6 => {
            let (id, subject) = (rng.pick(&["d0", "d1"]), DenySubject::Role(role_id(role_name)));
            put(DenyRule {
                subject,
                expires_at: None,
                when: random_calls(rng),
                ..random_deny(rng, &acme(), id)
            })
        }
        7 | 8 => {
            let id = rng.pick(&RESTRICTIONS);
            put(random_restriction(rng, &acme(), id, &ROLES))
        }
        9..12 => put(Upstream { environment: rng.pick(&Environment::ALL), ..upstream("acme", "demo") }),
        12 => put(project(&acme(), "red", rng.pick(&Environment::ALL))),
        13 => delete("project", "red"),
        14 => delete("grant", grant_name),
        _ => put(Tenant { constraints: some_conditions(rng), ..tenant("acme") }),
    }
}

/// Whether each admission stands.
fn apply(world: &mut World, incarnation: Incarnation, admissions: &[Admission]) -> Vec<bool> {
    let records = admissions.iter().map(|one| Record::Admission(Box::new(one.clone()))).collect();
    match world.submit(&node(1), Command::Activity(batch(1, incarnation, 1, records))).outcome {
        Ok(Outcome::BatchApplied { records }) => {
            records.iter().map(|record| !record.revoked_in_flight).collect()
        }
        other => panic!("{other:?}"),
    }
}

fn admitted(request: &Request<'_>, decision: Decision, number: u8) -> Option<Admission> {
    let Decision::Allow(evidence) = decision else { return None };
    Some(Admission {
        call: CallId([number; 16]),
        caller: Caller { project: request.context.project.cloned(), ..caller("acme", "bot") },
        item: request.action.item()?.to_owned(),
        upstream: upstream_id("demo"),
        grant: evidence.path.grant.clone(),
        role_path: evidence.path.roles.clone(),
        rules: RulesMet { conditional: evidence.conditional, ..RulesMet::default() },
        ..admission(evidence.revision)
    })
}

/// INVARIANT: P4
#[test]
fn fuzz_call_in_flight_falls_if_a_change_refuses_it_for_certain_and_stands_after_an_unrelated_one() {
    let (tenant, bot, red) = (&acme(), &principal_id("bot"), ProjectId::new("red").unwrap());
    let mut first = at_level(RELEASE_17);
    let record = first.state.principals[&(acme(), bot.clone())].value.clone();
    first.must(put(Principal { projects: vec![red.clone()], ..record }));
    first.must(put(upstream("acme", "demo")));
    for id in ROLES {
        first.must(put(role("acme", id, &["ToolAll"], &[])));
    }
    first.must(put(grant("acme", "g0", "bot", "r2")));
    let incarnation = first.open(1);
    let (mut fallen, mut standing) = (0, 0);
    fuzz(700, |rng| {
        let mut world = first.clone();
        for _ in 0..10 {
            world.submit(&operator(), random_change(rng));
        }
        let (policy, now) = (CompiledPolicy::build(&world.state), world.state.log_time);
        let calls: Vec<OwnedRequest> = (0..4).map(|_| OwnedRequest::call(rng)).collect();
        let (mut requests, mut admissions) = (Vec::new(), Vec::new());
        for (number, call) in (0..).zip(&calls) {
            let context = call.request().context;
            let (project, call) =
                (rng.percent(50).then_some(&red), CallContext { approved: &[], ..context.call });
            let action = Action::Execute(rng.pick(&["demo__echo", "demo__wipe"]));
            let context = Context { now, project, call, ..context };
            let request =
                Request { tenant, caller_tenant: tenant, principal: bot, key: None, action, context };
            if let Some(admission) = admitted(&request, policy.decide(&request), number) {
                let unknown = UnspecifiedContext { project: false, ..UnspecifiedContext::ALL };
                let call = CallContext { unknown, lenient: true, ..CallContext::default() };
                requests.push(Request { context: Context { call, ..context }, ..request });
                admissions.push(admission);
            }
        }
        if admissions.is_empty() {
            return;
        }
        let mut unrelated = world.clone();
        unrelated.must(put(role("acme", "another", &["ToolAll"], &[])));
        assert!(!apply(&mut unrelated, incarnation, &admissions).contains(&false));
        for _ in 0..4 {
            let (mut changed, change) = (world.clone(), random_change(rng));
            changed.submit(&operator(), change.clone());
            let policy = CompiledPolicy::build(&changed.state);
            for (request, stands) in requests.iter().zip(apply(&mut changed, incarnation, &admissions)) {
                let at_best = policy.decide(request);
                assert!(at_best.is_allow() || !stands, "stands after {change:?}, although {at_best:?}");
                (fallen, standing) =
                    (fallen + usize::from(!at_best.is_allow()), standing + usize::from(stands));
            }
        }
    });
    assert!(fallen > 200 && standing > 2_000, "{fallen} had to fall, {standing} stood");
}
