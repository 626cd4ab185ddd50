//! Questions beyond yes or no: who can and under which conditions, what is held, which clause failed, what to grant.

use only1mcp_domain::State;
use only1mcp_domain::decide::{HeldPermission, *};
use only1mcp_domain::ids::ProjectId;
use only1mcp_domain::limits::RELEASE_17;
use only1mcp_domain::model::*;
use only1mcp_domain::time::{LocalTime, TimestampMs, Zones};

use crate::apply_world::*;
use crate::logins::{at_level, put};

const NOW: TimestampMs = TimestampMs(START_MS);
const TOOL: &str = "files__read";

struct MondayNoon;

impl Zones for MondayNoon {
    fn local(&self, _: &str, _: TimestampMs) -> Option<LocalTime> {
        Some(LocalTime { weekday: 1, minute_of_day: 720 })
    }
}

/// Hands `ask` a call in `acme` of which all circumstances are open.
pub fn open<T>(who: &str, tool: &str, now: TimestampMs, ask: impl FnOnce(Request<'_>) -> T) -> T {
    let (tenant, principal) = (&tenant_id("acme"), &principal_id(who));
    let call = CallContext { unknown: UnspecifiedContext::ALL, ..CallContext::default() };
    let context =
        Context { now, ip: None, mfa: false, project: None, server: None, zones: &MondayNoon, call };
    ask(Request {
        tenant,
        caller_tenant: tenant,
        principal,
        key: None,
        action: Action::Execute(tool),
        context,
    })
}

/// The same for a call by `bot` that shows nothing but these arguments.
fn exact<T>(arguments: Option<&str>, ask: impl FnOnce(&Request<'_>) -> T) -> T {
    let arguments = arguments.map(Arguments::new);
    open("bot", TOOL, NOW, |request| {
        let call = CallContext { arguments: arguments.as_ref(), ..CallContext::default() };
        ask(&Request { context: Context { call, ..request.context }, ..request })
    })
}

pub fn can(
    policy: &CompiledPolicy,
    state: &State,
    who: &str,
    tool: &str,
    at: TimestampMs,
) -> Option<Ability> {
    open(who, tool, at, |request| ability(policy, state, &with_pinned_hints(state, &request)))
}

pub fn only(calls: CallConditions) -> Constraints {
    Constraints { calls: calls.shared(), ..Constraints::default() }
}

pub fn deny_rule(id: &str, tools: &str, subject: DenySubject) -> DenyRule {
    let (tenant, id, tools) = (tenant_id("acme"), rule_id(id), glob(tools));
    let (when, starts_at, expires_at, observe, description) = Default::default();
    DenyRule { tenant, id, tools, subject, when, starts_at, expires_at, observe, description }
}

fn approval(id: &str, when: CallConditions) -> ToolRestriction {
    ToolRestriction {
        tenant: tenant_id("acme"),
        id: rule_id(id),
        tools: glob("files__*"),
        when: when.shared(),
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

fn under(prefix: &str) -> CallConditions {
    let one =
        ArgumentCondition { pointer: "/path".into(), prefix: Some(prefix.into()), ..Default::default() };
    CallConditions { arguments: vec![one], ..CallConditions::default() }
}

/// Gives `bot` a role of that name for the tools of `files`.
fn give(world: &mut World, id: &str, constraints: Constraints) {
    world.must(put(Role { constraints, ..role("acme", id, &["ToolExecute(files__*)"], &[]) }));
    world.must(put(grant("acme", &format!("g-{id}"), "bot", id)));
}

fn answer(world: &World, who: &str) -> Option<(Answer, String)> {
    let found = can(&CompiledPolicy::build(&world.state), &world.state, who, TOOL, NOW)?;
    Some((found.answer, found.conditions.join("; ")))
}

#[test]
fn open_circumstances_are_named_as_conditions() {
    let mut world = at_level(RELEASE_17);
    let conditional = |text: &str| Some((Answer::Conditional, text.to_owned()));
    assert_eq!((answer(&world, "dev"), answer(&world, "bot")), (Some((Answer::Yes, String::new())), None));
    give(&mut world, "docs", Constraints { mfa_required: true, ..only(under("/docs/")) });
    let docs = r#"a second factor (role docs); /path starts with "/docs/" (role docs)"#;
    assert_eq!(answer(&world, "bot"), conditional(docs));
    let office = Some(vec!["10.0.0.0/8".parse().unwrap()]);
    give(&mut world, "office", Constraints { ip_allowlist: office, ..Constraints::default() });
    let either = format!("either from 10.0.0.0/8 (role office), or {}", docs.replace("; ", " and "));
    assert_eq!(answer(&world, "bot"), conditional(&either));

    world.must(put(DenyRule {
        when: under("/etc/").shared(),
        ..deny_rule("etc", "*", DenySubject::Everyone)
    }));
    world.must(put(approval("pay", under("/pay/"))));
    let rules = r#"not when /path starts with "/etc/" (deny etc); an approval when /path starts with "/pay/" (restriction pay)"#;
    assert_eq!(answer(&world, "dev"), conditional(rules));
    world.must(put(approval("always", CallConditions::default())));
    assert_eq!(answer(&world, "dev"), Some((Answer::WithApproval, rules.to_owned())));
    world.must(restriction("acme", "few", TOOL, &["office"]));
    assert_eq!(answer(&world, "dev"), None);
    assert_eq!(
        answer(&world, "bot").unwrap().1,
        format!("{either}; {}", rules.replace("; ", "; from 10.0.0.0/8 (role office); "))
    );
}

#[test]
fn project_that_the_principal_lacks_is_no_way() {
    let mut world = at_level(RELEASE_17);
    let projects = vec![ProjectId::new("billing").unwrap()];
    give(
        &mut world,
        "books",
        Constraints { allowed_projects: Some(projects.clone()), ..Constraints::default() },
    );
    assert_eq!(answer(&world, "bot"), None);
    world.must(put(Principal { projects, kind: PrincipalKind::Service, ..principal("acme", "bot") }));
    assert_eq!(answer(&world, "bot").unwrap().1, "for project billing (role books)");
}

#[test]
fn refusal_names_its_clause_and_what_it_depends_on() {
    let mut world = at_level(RELEASE_17);
    let refusal = |world: &World, arguments| {
        let policy = CompiledPolicy::build(&world.state);
        exact(arguments, |request| {
            let Decision::Deny(denial) = policy.decide(request) else { panic!("allowed") };
            (failed_clause(&policy, &world.state, request, &denial).unwrap(), depends_on(&policy, request))
        })
    };
    assert_eq!(
        refusal(&world, None),
        ("no grant leads to a role with ToolExecute(files__read)".into(), vec![])
    );
    give(&mut world, "docs", only(under("/docs/")));
    let needed = r#"needed: /path starts with "/docs/" (role docs)"#;
    assert_eq!(refusal(&world, None), (needed.into(), vec!["arguments"]));
    assert_eq!(refusal(&world, Some(r#"{"path": "/etc"}"#)), (needed.into(), vec![]));
    assert!(refusal(&world, Some("{}")).0.starts_with(&format!("{needed}; /path is missing")));
    let when = CallConditions { destructive: Some(true), ..CallConditions::default() }.shared();
    world.must(put(DenyRule { when, ..deny_rule("gentle", "files__*", DenySubject::Everyone) }));
    let forbids = "deny gentle forbids files__* to everyone when destructiveHint is true";
    assert_eq!(refusal(&world, Some(r#"{"path": "/docs/a"}"#)), (forbids.into(), vec!["annotations"]));
    assert_eq!(refusal(&world, None).1, ["arguments", "annotations"]);
    assert_eq!(refusal(&world, Some(r#"{"path": "/etc"}"#)).1, [""; 0], "no annotation would help");
}

/// Returns the roles that are suggested for `bot`, after they were seen to do what is said.
fn suggested(world: &World) -> Option<String> {
    let policy = CompiledPolicy::build(&world.state);
    let found = exact(Some("{}"), |request| smallest_grant(&policy, &world.state, request))?;
    let mut world = world.clone();
    if let Some((id, permission)) = &found.new_role {
        world.must(put(role("acme", id.as_str(), &[&permission.text()], &[])));
    }
    for id in &found.roles {
        world.must(put(grant("acme", &format!("new-{id}"), "bot", id.as_str())));
    }
    match exact(Some("{}"), |request| CompiledPolicy::build(&world.state).decide(request)) {
        Decision::Allow(_) => assert!(!found.needs_approval),
        Decision::Deny(denial) => assert!(found.needs_approval && denial.reason == Reason::ApprovalRequired),
    }
    Some(found.roles.iter().map(ToString::to_string).collect::<Vec<_>>().join(" "))
}

#[test]
fn smallest_grant_is_the_least_that_works() {
    let mut world = at_level(RELEASE_17);
    let mut after = |command| {
        world.must(command);
        suggested(&world)
    };
    let is = |roles: &str| Some(roles.to_owned());
    assert_eq!(after(put_role("acme", "call-files__read", &["ToolAll"], &[])), is("call-files__read-2"));
    assert_eq!(after(put_role("acme", "both", &["ToolExecute(files__*)", "ServerView"], &[])), is("both"));
    let guarded =
        Role { constraints: only(under("/a/")), ..role("acme", "a", &["ToolExecute(files__read)"], &[]) };
    assert_eq!(after(put(guarded)), is("both"), "the smaller role has a condition that fails");
    assert_eq!(after(put_role("acme", "reader", &["ToolExecute(files__read)"], &[])), is("reader"));
    after(put_role("acme", "staff", &["CostView"], &[]));
    assert_eq!(after(restriction("acme", "few", TOOL, &["staff"])), is("reader staff"));
    assert_eq!(after(restriction("acme", "few", TOOL, &["both"])), is("both"));
    assert_eq!(after(put(approval("ask", CallConditions::default()))), is("both"));
    assert_eq!(after(restriction("acme", "few", TOOL, &[])), None);
    after(restriction("acme", "few", TOOL, &["both"]));
    assert_eq!(after(deny("acme", "no", TOOL, DenySubject::Role(role_id("both")))), None);
    after(deny("acme", "no", "other", DenySubject::Everyone));
    assert_eq!(after(put(grant("acme", "g", "bot", "both"))), None, "it only lacks the approval");
}

#[test]
fn held_permissions_carry_their_conditions_and_name_tools() {
    let mut world = at_level(RELEASE_17);
    give(&mut world, "docs", only(under("/docs/")));
    world.must(put_role("acme", "one", &["ToolExecute(files__list)", "CostView"], &[]));
    world.must(put(grant("acme", "one", "bot", "one")));
    world.must(put(grant("acme", "again", "bot", "one")));
    world.must(put(Grant { starts_at: Some(NOW.plus_ms(1)), ..grant("acme", "later", "bot", "admin") }));
    let policy = CompiledPolicy::build(&world.state);
    open("bot", "", NOW, |request| {
        let all = held(&policy, &world.state, &request);
        let text = |one: &HeldPermission| format!("{} {}", one.permission.text(), one.conditions.join("; "));
        assert_eq!(
            all.iter().map(text).collect::<Vec<_>>(),
            [
                r#"ToolExecute(files__*) /path starts with "/docs/" (role docs)"#,
                "ToolExecute(files__list) ",
                "CostView "
            ]
        );
        assert_eq!(Vec::from_iter(known_tools(&policy, &world.state, &request, &all)), ["files__list"]);
    });
}
