//! Listed peers join without a token, and take the place of the member of their name.

use only1mcp_domain::audit::Severity;
use only1mcp_domain::command::Command;
use only1mcp_domain::ids::NodeId;
use only1mcp_domain::limits::{NODES_MAX, release_17};
use only1mcp_domain::model::NodeRole;
use only1mcp_domain::{Outcome, Rejection};

use crate::apply_world::*;
use crate::logins::at_level;

pub fn admit(world: &mut World, name: &str, replaces: Option<u64>) -> Result<u64, Rejection> {
    let command = Command::AdmitListed { node: register(name), replaces: replaces.map(NodeId) };
    match world.submit(&node(1), command).outcome? {
        Outcome::NodeRegistered { node } => Ok(node.0),
        other => panic!("{other:?}"),
    }
}

#[test]
fn only_members_admit_and_only_from_its_level_on() {
    let refused = admit(&mut at_level(release_17::LISTED - 1), "n2", None);
    assert!(matches!(refused, Err(Rejection::Invalid { .. })), "{refused:?}");
    let mut world = at_level(release_17::LISTED);
    for other in [node(9), operator(), local()] {
        let refused = world.submit(&other, Command::AdmitListed { node: register("n2"), replaces: None });
        assert!(matches!(refused.outcome, Err(Rejection::Forbidden { .. })), "{other:?}");
    }
    assert_eq!(admit(&mut world, "n2", None), Ok(2));
}

/// INVARIANT: P3
#[test]
fn replacement_records_the_lost_journal_and_counts_once() {
    let mut world = at_level(release_17::LISTED);
    admit(&mut world, "n2", None).unwrap();
    let incarnation = world.open(2);
    world.submit(&node(2), Command::Activity(batch(2, incarnation, 1, Vec::new()))).outcome.unwrap();
    for (name, replaces) in [("n2", None), ("n2", Some(1)), ("n3", Some(2))] {
        assert!(admit(&mut world, name, replaces).is_err(), "{name} {replaces:?}");
    }
    assert_eq!(admit(&mut world, "n2", Some(2)), Ok(3));
    let event = world.last_event();
    assert_eq!((event.severity, event.resource.id.as_str()), (Severity::Critical, "2"));
    for (name, value) in [("journal", "lost"), ("last_sequence", "1"), ("name", "n2")] {
        assert!(event.details.contains(&(name.to_owned(), value.to_owned())), "{:?}", event.details);
    }
    assert!(admit(&mut world, "n2", Some(2)).is_err(), "a late proposal must not remove the successor");
    let roles: Vec<NodeRole> = world.state.nodes.values().map(|record| record.value.role).collect();
    assert_eq!(roles, [NodeRole::Voter, NodeRole::Removed, NodeRole::Learner]);
    world.assert_mirrored();
}

/// NODES_MAX
#[test]
fn full_cluster_takes_replacements_alone() {
    let mut world = at_level(release_17::LISTED);
    for number in 2..=NODES_MAX {
        admit(&mut world, &format!("n{number}"), None).unwrap();
    }
    assert!(matches!(admit(&mut world, "more", None), Err(Rejection::LimitReached { .. })));
    assert!(admit(&mut world, "n2", Some(2)).is_ok());
}
