//! The locations of home directories: who records them, and what ends them.

use only1mcp_domain::command::{Command, RecordCommand};
use only1mcp_domain::limits::{FEATURE_LEVEL_DEFAULTS, RELEASE_36};
use only1mcp_domain::model::{
    ClaimHome, DeleteHomes, Handling, HomeId, HomeMode, Sandbox, SessionMode, Transport, Upstream,
};

use crate::apply_world::*;
use crate::logins::{at_level, log_in, login, provider, put, set_level};
use crate::policy_bounds::assert_refused;

fn private(id: &str) -> Upstream {
    let transport = Transport::Stdio { command: "npx".to_owned(), args: Vec::new(), env: Default::default() };
    let sandbox = Sandbox { home: Some(HomeMode::Private), ..Sandbox::default() };
    let handling = Handling { sandbox: Some(Box::new(sandbox)), ..Handling::default() };
    Upstream { transport, handling, ..upstream("acme", id) }
}

fn claim(world: &World, person: &str, upstream: &str) -> Command {
    let owner = Some((tenant_id("acme"), principal_id(person)));
    let home = HomeId { owner, tenant: tenant_id("acme"), upstream: upstream_id(upstream), issuer: None };
    let generation = world.state.home_generation(&home).unwrap();
    Command::ClaimHome(Box::new(ClaimHome { home, generation, directory: 7 }))
}

/// `ann` and `dev` have data at the upstreams `a` and `b`: the first on node 1, the second on the node `two`.
fn with_homes() -> World {
    let mut world = at_level(RELEASE_36);
    let second = world.join("two");
    for id in ["a", "b"] {
        world.must(put_upstream(private(id)));
        for (person, at) in [("ann", 1), ("dev", second.0)] {
            let command = claim(&world, person, id);
            world.submit(&node(at), command).outcome.unwrap();
        }
    }
    world
}

fn homes(world: &World) -> Vec<String> {
    world.assert_mirrored();
    world
        .state
        .homes
        .keys()
        .map(|home| format!("{} at {}", home.owner.as_ref().unwrap().1, home.upstream))
        .collect()
}

fn delete(person: Option<&str>, node: Option<&str>) -> Command {
    let owner = person.map(|id| (tenant_id("acme"), principal_id(id)));
    let (tenant, upstream) = (tenant_id("acme"), upstream_id("a"));
    Command::DeleteHomes(Box::new(DeleteHomes { tenant, upstream, owner, node: node.map(str::to_owned) }))
}

#[test]
fn private_home_needs_level_36_and_a_process_per_session() {
    assert_refused(&at_level(RELEASE_36 - 1), private("a"), "needs feature level 36");
    let one_process = Upstream { session_mode: SessionMode::SharedStateless, ..private("a") };
    assert_refused(&at_level(RELEASE_36), one_process, "cannot be private");
}

#[test]
fn only_the_first_claim_of_a_node_counts() {
    let mut world = with_homes();
    let (again, by_person) = (claim(&world, "dev", "a"), claim(&world, "bot", "a"));
    assert!(world.submit(&node(1), again).outcome.is_err());
    assert!(world.submit(&operator(), by_person).outcome.is_err());
    assert_eq!(world.state.homes.values().filter(|location| location.node == "two").count(), 2);
    assert_eq!(homes(&world).len(), 4);
}

#[test]
fn data_ends_with_its_person_and_no_late_claim_passes_it_on() {
    let mut world = with_homes();
    let late = claim(&world, "dev", "a");
    let (tenant, id) = (tenant_id("acme"), principal_id("dev"));
    world.must(Command::Record(RecordCommand::DeletePrincipal { tenant, principal: id, if_revision: None }));
    world.must(Command::Record(RecordCommand::CreatePrincipal(principal("acme", "dev"))));
    assert!(world.submit(&node(1), late).outcome.is_err());
    assert_eq!(homes(&world), ["ann at a", "ann at b"]);
}

#[test]
fn data_ends_with_the_erasure_of_its_person() {
    let mut world = with_homes();
    world.must(Command::EraseSubject { tenant: tenant_id("acme"), principal: principal_id("dev") });
    assert_eq!(homes(&world), ["ann at a", "ann at b"]);
}

#[test]
fn data_ends_with_a_reset_and_with_its_upstream() {
    let mut world = with_homes();
    let late = claim(&world, "bot", "a");
    world.now_ms += 1_000;
    world.must(Command::ResetUpstream { tenant: tenant_id("acme"), upstream: upstream_id("a") });
    assert!(world.submit(&node(1), late).outcome.is_err());
    assert_eq!(homes(&world), ["ann at b", "dev at b"]);
    world.must(Command::Record(RecordCommand::DeleteUpstream {
        tenant: tenant_id("acme"),
        upstream: upstream_id("b"),
    }));
    assert_eq!(homes(&world), [""; 0]);
}

#[test]
fn operators_delete_the_homes_of_one_person_or_node() {
    let mut world = with_homes();
    assert!(world.submit(&by_key("acme", "ann"), delete(Some("dev"), None)).outcome.is_err());
    world.refused(delete(None, None));
    world.refused(delete(Some("ann"), Some("two")));
    world.must(delete(None, Some("two")));
    assert_eq!(homes(&world), ["ann at a", "ann at b", "dev at b"]);
    world.must(delete(Some("ann"), None));
    assert_eq!(homes(&world), ["ann at b", "dev at b"]);
}

#[test]
fn legal_hold_keeps_the_data_until_it_is_released() {
    let (tenant, principal) = (tenant_id("acme"), principal_id("dev"));
    let hold = |why: &str| Command::HoldSubject {
        tenant: tenant.clone(),
        principal: principal.clone(),
        hold: why.into(),
    };
    let mut world = with_homes();
    set_level(&mut world, FEATURE_LEVEL_DEFAULTS);
    world.must(hold("case 7"));
    for command in [
        delete(Some("dev"), None),
        Command::ResetUpstream { tenant: tenant.clone(), upstream: upstream_id("a") },
        Command::Record(RecordCommand::DeleteUpstream { tenant: tenant.clone(), upstream: upstream_id("a") }),
    ] {
        assert!(world.refused(command).to_string().contains("legal hold"));
    }
    world.must(crate::approvals::delete("principal", "dev"));
    assert_eq!(homes(&world).len(), 4);
    world.must(hold(""));
    assert_eq!(homes(&world), ["ann at a", "ann at b"]);
}

#[test]
fn first_login_keeps_the_data_of_the_person_whom_it_joins() {
    let mut world = with_homes();
    set_level(&mut world, FEATURE_LEVEL_DEFAULTS);
    world.must(put(provider()));
    log_in(&mut world, login("l1", "dev", "k1", &[], false)).unwrap();
    assert_eq!(homes(&world), ["ann at a", "ann at b", "dev at a", "dev at b"]);
}
