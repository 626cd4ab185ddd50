//! A closed tenant: holds, erasure, and its purge.

use only1mcp_domain::command::Command;
use only1mcp_domain::ids::NodeId;
use only1mcp_domain::limits::*;
use only1mcp_domain::model::{ClusterSettings, Purge, Subject, TenantStatus};
use only1mcp_domain::row::RowValue;

use crate::apply_world::*;
use crate::limits::with_rows;

pub fn world(feature_level: u32) -> World {
    let mut world = World::with_acme();
    let settings = ClusterSettings { feature_level, ..ClusterSettings::new("test") };
    world.must(Command::SetSettings { settings, if_revision: None });
    world
}

pub fn hold(reason: &str) -> Command {
    Command::HoldSubject {
        tenant: tenant_id("acme"),
        principal: principal_id("dev"),
        hold: reason.to_owned(),
    }
}

pub fn subjects(tenant: &str, count: usize, hold: &str) -> impl Iterator<Item = RowValue> {
    (0..count).map(move |number| RowValue::Subject {
        tenant: tenant_id(tenant),
        principal: principal_id(&format!("person-{number}")),
        subject: Subject { hold: hold.to_owned(), ..Subject::default() },
    })
}

fn close() -> Command {
    Command::SetTenantStatus { tenant: tenant_id("acme"), status: TenantStatus::Closed, if_revision: None }
}

fn purge() -> Command {
    Command::PurgeTenant { tenant: tenant_id("acme") }
}

#[test]
fn closed_tenant_is_held_released_erased_and_purged_from_the_feature_level() {
    let erase = Command::EraseSubject { tenant: tenant_id("acme"), principal: principal_id("dev") };
    for level in [release_35::AUTHORITY - 1, release_35::AUTHORITY] {
        let mut world = world(level);
        world.must(close());
        for command in [hold("a case"), hold(""), erase.clone(), purge()] {
            assert_eq!(world.submit(&operator(), command).outcome.is_ok(), level == release_35::AUTHORITY);
        }
    }
}

#[test]
fn purge_needs_an_operator_and_a_closed_tenant_without_holds() {
    let mut world = world(release_35::AUTHORITY);
    assert_eq!(world.submit(&by_key("acme", "ann"), purge()).outcome.unwrap_err().code(), "FORBIDDEN");
    assert!(world.refused(purge()).to_string().contains("close it first"));
    world.must(close());
    world.must(hold("a case"));
    assert_eq!(world.refused(purge()).code(), "IN_USE");
    world.must(hold(""));
    world.must(purge());
    assert_eq!(world.refused(hold("too late")).code(), "TENANT_CLOSED");
}

#[test]
fn large_purge_takes_several_entries_and_leaves_other_tenants_alone() {
    let rows = subjects("acme", 2_500, "").chain(subjects("system", 2, "a case"));
    let (mut world, acme) = (with_rows(&world(release_35::AUTHORITY), rows), tenant_id("acme"));
    world.must(close());
    world.must(purge());
    for _ in 0..2 {
        assert!(matches!(world.state.purge_of(&acme), Some(Purge::Records { .. })));
        world.now_ms += 1_000;
        world.submit(&node(1), Command::Tick { node: NodeId(1) }).outcome.unwrap();
        world.assert_mirrored();
    }
    let state = &world.state;
    assert_eq!(state.purge_of(&acme), Some(&Purge::Events { last: state.chain.index }));
    assert!(state.subjects.iter().all(|((tenant, _), one)| one.erased.is_some() == (*tenant == acme)));
    assert_eq!((state.principals.len(), state.api_keys.len(), state.upstreams.len()), (1, 1, 0));
}

#[test]
fn restore_closes_and_purges_a_held_tenant_from_the_feature_level() {
    let refused = world(release_35::SUCCESSION - 1).submit(&local(), purge()).outcome;
    assert_eq!(refused.unwrap_err().code(), "FORBIDDEN");

    let (mut world, acme) = (world(release_35::SUCCESSION), tenant_id("acme"));
    world.must(hold("a case"));
    assert!(world.refused(purge()).to_string().contains("close it first"));
    assert!(world.submit(&local(), Command::PurgeTenant { tenant: tenant_id("system") }).outcome.is_err());
    world.submit(&local(), purge()).outcome.unwrap();
    world.assert_mirrored();
    assert_eq!(world.state.tenants.get(&acme).unwrap().value.status, TenantStatus::Closed);
    assert!(world.state.purged_tenants().eq([&acme]) && world.state.upstreams.is_empty());
}
