//! Agents: their names, conditions on them, their approvals, and the feature level that they need.

use only1mcp_domain::activity::Record;
use only1mcp_domain::agent::AgentId;
use only1mcp_domain::agent_session::{self, AGENT_SESSION_DETAIL, STORED_BYTES_MAX};
use only1mcp_domain::command::Command;
use only1mcp_domain::decide::{
    Action, CallContext, CompiledPolicy, Context, Decision, Reason, Request, UnspecifiedContext,
};
use only1mcp_domain::ids::Digest;
use only1mcp_domain::limits::*;
use only1mcp_domain::model::*;

use crate::apply_world::*;
use crate::approvals::{self, answer, by, id, take, through_node};
use crate::limits::assert_maximum;
use crate::logins::{at_level, provider, put, set_level};
use crate::oracle_rule_records::acme;
use crate::oracle_world::TestZones;

const LEVEL: u32 = release_35::INFRASTRUCTURE;

fn conditions(agents: &[&str], except: &[&str]) -> CallConditions {
    let [agents, except_agents] = [agents, except].map(|all| all.iter().map(|one| glob(one)).collect());
    CallConditions { agents, except_agents, ..CallConditions::default() }
}

fn deny_when(when: CallConditions) -> Command {
    put(DenyRule {
        when: when.shared(),
        ..crate::oracle_records::deny(&acme(), "agents", "*", DenySubject::Everyone)
    })
}

fn refusal_of(world: &World, who: &str, call: CallContext<'_>) -> Option<Reason> {
    let (tenant, principal, action) = (&acme(), &principal_id(who), Action::Execute("files__read"));
    let context = Context {
        now: world.state.log_time,
        ip: None,
        mfa: false,
        project: None,
        server: None,
        zones: &TestZones,
        call,
    };
    let request = Request { tenant, caller_tenant: tenant, principal, key: None, action, context };
    match CompiledPolicy::build(&world.state).decide(&request) {
        Decision::Allow(_) => None,
        Decision::Deny(denial) => Some(denial.reason),
    }
}

/// An empty name is no agent.
fn refusal(world: &World, who: &str, agent: &str) -> Option<Reason> {
    refusal_of(world, who, CallContext { agent: AgentId::new(agent).ok().as_ref(), ..CallContext::default() })
}

/// Applies an admission that was decided on an older policy. Returns whether it stands.
fn admit(world: &mut World, agent: &str, approval: Option<&str>) -> bool {
    let incarnation = world.open(1);
    let mut admitted = admission(only1mcp_domain::ids::Revision(1));
    admitted.caller.agent = AgentId::new(agent).ok();
    admitted.rules.approvals.extend(approval.map(id));
    let batch = batch(1, incarnation, 1, vec![Record::Admission(Box::new(admitted))]);
    world.submit(&node(1), Command::Activity(batch)).outcome.unwrap();
    world.last_event().reason.is_empty()
}

#[test]
fn unusable_names_stay_distinct() {
    let longest = "ä".repeat(LABEL_BYTES_MAX / 2);
    assert_eq!(AgentId::named(&longest).as_str(), longest);
    let names = [&*format!("{longest}a"), &*format!("{longest}b"), "a*", "a\n", "a_", ""].map(AgentId::named);
    assert!(names.iter().all(|name| AgentId::new(name).is_ok()));
    assert_eq!(std::collections::BTreeSet::from(names).len(), 6);
}

#[test]
fn self_registered_client_matches_no_pattern_for_named_agents() {
    let client = AgentId::self_registered("https://app.example/travel-agent");
    let patterns = ["*-agent", "s*", "https://app.example/*", "*", "self-registered:https://app.example/*"];
    assert_eq!(patterns.map(|pattern| client.matches(&glob(pattern))), [false, false, false, true, true]);
}

#[test]
fn deny_selects_agents_also_for_calls_in_flight() {
    let mut world = at_level(LEVEL);
    world.must(deny_when(conditions(&["*"], &["travel-*"])));
    for (agent, expected) in [("", None), ("travel-agent", None), ("other", Some(Reason::ExplicitDeny))] {
        assert_eq!(refusal(&world, "dev", agent), expected, "{agent}");
        assert_eq!(admit(&mut world, agent, None), expected.is_none(), "{agent}");
        assert_eq!(world.last_event().field("agent"), agent);
    }
    let unknown = CallContext { unknown: UnspecifiedContext::ALL, ..CallContext::default() };
    assert_eq!(refusal_of(&world, "dev", unknown), Some(Reason::ExplicitDeny));
    assert_eq!(refusal_of(&world, "dev", CallContext { lenient: true, ..unknown }), None);
}

#[test]
fn grant_requires_or_excludes_agents() {
    let no = Some(Reason::AgentNotAllowed);
    for (calls, expected) in
        [(conditions(&["one"], &[]), [no, None, no]), (conditions(&[], &["*"]), [None, no, no])]
    {
        let mut world = at_level(LEVEL);
        world.must(put(principal("acme", "eve")));
        let conditions = Constraints { calls: calls.shared(), ..Constraints::default() };
        world.must(put(Grant { conditions, ..grant("acme", "g-eve", "eve", "developer") }));
        assert_eq!(["", "one", "two"].map(|agent| refusal(&world, "eve", agent)), expected);
    }
}

#[test]
fn approval_is_for_the_agent_that_asked() {
    let mut world = approvals::world();
    set_level(&mut world, LEVEL);
    world.must(put(ToolRestriction { when: conditions(&["*"], &[]).shared(), ..approvals::rule() }));
    for (name, standing_ms) in [("once", 0), ("standing", approvals::HOUR_MS)] {
        let step = ApprovalStep::Park {
            item: "files__read".to_owned(),
            digest: Digest([4; 32]),
            rule: rule_id("careful"),
            secrets: Confidential::default(),
            agent: Some(AgentId::named(name)),
        };
        take(&mut world, &through_node("dev"), name, step).unwrap();
        assert_eq!(world.last_event().field("agent"), name);
        take(&mut world, &by("boss"), name, answer(true, "fine", standing_ms, None)).unwrap();
    }
    assert_eq!(
        ["standing", "other"].map(|agent| refusal(&world, "dev", agent)),
        [None, Some(Reason::ApprovalRequired)]
    );
    assert_eq!(["other", "once"].map(|agent| admit(&mut world, agent, Some("once"))), [false, true]);
}

#[test]
fn agents_and_scopes_need_their_level_and_are_bounded() {
    let scopes =
        |count| put(Provider { scope_tools: [("read".to_owned(), "a ".repeat(count))].into(), ..provider() });
    let agents = |count| deny_when(conditions(&vec!["a"; count], &[]));
    let mut world = at_level(LEVEL - 1);
    for command in [scopes(1), agents(1), deny_when(conditions(&[], &["*"]))] {
        assert!(world.refused(command).to_string().contains("level"));
    }
    assert!(admit(&mut world, "one", None) && world.last_event().detail("agent").is_none());
    set_level(&mut world, LEVEL);
    assert_maximum(&world, LIST_MAX, scopes);
    assert_maximum(&world, LIST_MAX, agents);
    assert!(world.refused(scopes(0)).to_string().contains("without tools"));
}

#[test]
fn session_ids_are_short_and_plain() {
    let longest = "a".repeat(NAME_BYTES_MAX);
    assert!(agent_session::is_valid(&longest) && agent_session::is_valid("ci:run_1.2-ann@acme"));
    for id in [&*format!("{longest}a"), "", "-1", "@a", "=1", "a b", "a,b", "a<b", "ann/a", "a[erased]", "ä"]
    {
        assert!(!agent_session::is_valid(id), "{id}");
    }
    assert!(agent_session::is_uuid("7F3B2C1A-9d4e-4f60-8a11-0c5e6d7b8a90"));
    assert!(
        !agent_session::is_uuid("annsmith-9d4e-4f60-8a11-0c5e6d7b8a90") && !agent_session::is_uuid("ada")
    );
}

#[test]
fn events_name_a_bounded_session_from_its_feature_level() {
    let (level, max) = (release_35::AGENT_SESSIONS, STORED_BYTES_MAX);
    for (level, bytes, expected) in [(level - 1, 1, None), (level, max, Some(max)), (level, max + 1, None)] {
        let mut world = at_level(level);
        let incarnation = world.open(1);
        let mut admitted = admission(only1mcp_domain::ids::Revision(1));
        admitted.caller.agent_session = "a".repeat(bytes);
        assert_eq!(admitted.for_ending().caller.agent_session.len(), bytes);
        let batch = batch(1, incarnation, 1, vec![Record::Admission(Box::new(admitted))]);
        world.submit(&node(1), Command::Activity(batch)).outcome.unwrap();
        assert_eq!(world.last_event().detail(AGENT_SESSION_DETAIL).map(str::len), expected);
    }
}
