//! What the lapse of a lease takes, and whom it spares.

use only1mcp_domain::command::{Command, RecordCommand};
use only1mcp_domain::decide::{Action, CompiledPolicy, Context, Decision, Reason, Request};
use only1mcp_domain::ids::ProjectId;
use only1mcp_domain::limits::FEATURE_LEVEL_DEFAULTS;
use only1mcp_domain::model::{Confidential, DenySubject, LeaseStep, LeaseUpdate, NewLogin, Provider};

use crate::apply_world::*;
use crate::logins::{at_level, log_in, login, provider, put};
use crate::oracle_world::TestZones;

/// Eve has the login `session` and the key `eves`.
fn with_eve(group: &str, token: Option<&str>) -> World {
    let mut world = at_level(FEATURE_LEVEL_DEFAULTS);
    let mut mapped = Provider { projects: [("*".to_owned(), "rocket".to_owned())].into(), ..provider() };
    mapped.roles.insert("leads".to_owned(), "admin".to_owned());
    world.must(put(mapped));
    let secrets = token.map(|token| Confidential::new(token.to_owned()));
    log_in(&mut world, NewLogin { secrets, ..login("l1", "eve", "session", &[group], true) }).unwrap();
    world.must(Command::Record(RecordCommand::CreateApiKey(key("acme", "eve", "eves"))));
    world
}

fn take(world: &mut World, step: LeaseStep) {
    let (tenant, principal) = (tenant_id("acme"), principal_id("eve"));
    let fence = world.state.lease(&provider(), &principal).unwrap().revision;
    let update = LeaseUpdate {
        tenant,
        provider: provider().id,
        principal,
        fence,
        step,
        groups: Vec::new(),
        secrets: None,
    };
    world.submit(&node(1), Command::UpdateLease(Box::new(update))).outcome.unwrap();
    world.assert_mirrored();
}

fn decide(
    policy: &CompiledPolicy,
    world: &World,
    key: &str,
    project: Option<&ProjectId>,
) -> Result<(), Reason> {
    let (tenant, now) = (&tenant_id("acme"), world.state.log_time);
    let context = Context {
        now,
        ip: None,
        mfa: false,
        project,
        server: None,
        zones: &TestZones,
        call: Default::default(),
    };
    let (principal, key, action) = (&principal_id("eve"), Some(&key_id(key)), Action::Execute("files__read"));
    match policy.decide(&Request { caller_tenant: tenant, principal, key, tenant, action, context }) {
        Decision::Allow(_) => Ok(()),
        Decision::Deny(denial) => Err(denial.reason),
    }
}

fn call(world: &World, key: &str) -> Result<(), Reason> {
    decide(&CompiledPolicy::build(&world.state), world, key, None)
}

#[test]
fn lapse_spares_a_login_only_where_nobody_can_be_asked() {
    for (token, of_login) in [(None, Ok(())), (Some("token"), Err(Reason::LoginRequired))] {
        let mut world = with_eve("engineering", token);
        let before = CompiledPolicy::build(&world.state);
        take(&mut world, LeaseStep::Lapsed);
        let renewed = before.rebuild(&world.state, Some(&[tenant_id("acme")]));
        let decisions = ["eves", "session"].map(|key| decide(&renewed, &world, key, None));
        assert_eq!(decisions, [Err(Reason::LoginRequired), of_login]);
    }
}

#[test]
fn lapse_takes_projects_and_lifts_no_deny() {
    let mut world = with_eve("audit", None);
    world.must(put(grant("acme", "by-hand", "eve", "developer")));
    take(&mut world, LeaseStep::Lapsed);
    let (policy, rocket) = (CompiledPolicy::build(&world.state), ProjectId::new("rocket").unwrap());
    assert_eq!(decide(&policy, &world, "eves", None), Ok(()));
    assert_eq!(decide(&policy, &world, "eves", Some(&rocket)), Err(Reason::LoginRequired));
    world.must(deny("acme", "no-auditors", "files__*", DenySubject::Role(role_id("auditor"))));
    assert_eq!(call(&world, "eves"), Err(Reason::ExplicitDeny));
}

#[test]
fn last_administrator_never_lapses() {
    for step in [LeaseStep::Lapsed, LeaseStep::Refused] {
        let mut world = with_eve("leads", Some("token"));
        let mut alone = world.clone();
        alone.must(Command::RevokeApiKey { tenant: tenant_id("acme"), key: key_id("key-ann") });
        take(&mut world, step);
        take(&mut alone, step);
        assert_eq!((call(&world, "eves"), call(&alone, "eves")), (Err(Reason::LoginRequired), Ok(())));
    }
}

#[test]
fn lease_ends_with_its_person() {
    let mut world = with_eve("engineering", Some("token"));
    world.must(Command::EraseSubject { tenant: tenant_id("acme"), principal: principal_id("eve") });
    assert!(world.state.plain.leases.is_empty());
    world.assert_mirrored();
}

#[test]
fn lost_token_gives_a_lapsed_login_nothing_back() {
    let mut world = with_eve("engineering", Some("token"));
    take(&mut world, LeaseStep::Lapsed);
    take(&mut world, LeaseStep::TokenLost);
    assert_eq!(
        (call(&world, "session"), call(&world, "eves")),
        (Err(Reason::KeyRevoked), Err(Reason::LoginRequired))
    );
}
