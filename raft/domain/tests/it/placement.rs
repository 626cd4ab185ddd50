//! Where tenants' calls run. INVARIANT: P7

use only1mcp_domain::command::{Command, RecordCommand};
use only1mcp_domain::ids::NodeId;
use only1mcp_domain::limits::release_17;
use only1mcp_domain::model::{IsolationMode, Tenant};
use only1mcp_domain::placement::TenantPlacement;

use crate::apply_world::*;
use crate::listed::admit;
use crate::logins::at_level;

/// Three nodes, `acme` on the shared ones, and `own` isolated in this way.
fn world(level: u32, isolation_mode: IsolationMode) -> World {
    let mut world = at_level(level);
    world.join("n2");
    world.join("n3");
    let own = Tenant { isolation_mode, data_region: String::new(), ..tenant("own") };
    world.must(Command::Record(RecordCommand::CreateTenant(Box::new(own))));
    world
}

fn hybrid(nodes: &[u64]) -> IsolationMode {
    IsolationMode::Hybrid { dedicated_nodes: nodes.to_vec(), shared_storage: true }
}

fn places(world: &World) -> [Option<TenantPlacement>; 2] {
    ["own", "acme"].map(|id| world.state.places().remove(&tenant_id(id)))
}

fn nodes(ids: &[u64]) -> Option<TenantPlacement> {
    Some(TenantPlacement::Nodes(ids.iter().copied().map(NodeId).collect()))
}

#[test]
fn dedicated_nodes_are_the_tenants_alone_and_pass_to_their_successors() {
    assert_eq!(places(&world(release_17::LISTED - 1, hybrid(&[3]))), [None, None]);
    assert_eq!(places(&world(release_17::LISTED, hybrid(&[]))), [None, None]);
    assert_eq!(places(&world(release_17::LISTED, hybrid(&[1, 2, 3]))), [nodes(&[1, 2, 3]), None]);
    let mut world = world(release_17::LISTED, hybrid(&[3]));
    assert_eq!(places(&world), [nodes(&[3]), nodes(&[1, 2])]);
    admit(&mut world, "n3", Some(3)).unwrap();
    assert_eq!(places(&world), [nodes(&[4]), nodes(&[1, 2])]);
    world.must(Command::RemoveNode { node: NodeId(4), lose_journal: true, voters: 0 });
    assert_eq!(places(&world), [nodes(&[]), None], "its calls must not fall back to shared nodes");
}

#[test]
fn own_cluster_is_reached_by_tls_or_on_this_host() {
    for (url, is_place) in [
        ("https://own.example", true),
        ("http://127.0.0.1:7410", true),
        ("http://own.example", false),
        ("http://127.0.0.1:1@own.example", false),
        ("own-cluster", false),
    ] {
        let physical = IsolationMode::Physical {
            dedicated_cluster: url.to_owned(),
            dedicated_database: String::new(),
            dedicated_network: String::new(),
        };
        let place = is_place.then(|| TenantPlacement::Cluster(url.to_owned()));
        assert_eq!(places(&world(release_17::LISTED, physical)), [place, None]);
    }
}
