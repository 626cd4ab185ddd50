//! Beginning a new epoch: the members it removes, their allowances, and the records a restored cluster keeps.

use only1mcp_apply::first_node_of_next_epoch;
use only1mcp_domain::audit::{EventKind, Severity, epoch_begun};
use only1mcp_domain::command::{
    BackupNote, BeginEpoch, Command, EpochCause, RegisterNode, Restored, Secret32,
};
use only1mcp_domain::ids::{Digest, NodeId};
use only1mcp_domain::model::NodeRole;
use only1mcp_domain::{Outcome, Rejection, limits};

use crate::apply_world::*;
use crate::ledger::{Books, account, ask, budget, part};

fn begin(epoch: u64, cause: EpochCause) -> Command {
    Command::BeginEpoch(Box::new(BeginEpoch { epoch, cause }))
}

fn restored(name: &str) -> EpochCause {
    EpochCause::Restored(Box::new(Restored {
        cluster_id: Digest([70; 32]),
        session_key: Secret32([90; 32]),
        node: register(name),
        backup: Digest([71; 32]),
    }))
}

fn voter(world: &mut World, name: &str) -> NodeId {
    let id = world.join(name);
    world.must(Command::SetNodeRole { node: id, role: NodeRole::Voter });
    id
}

#[test]
fn restored_cluster_keeps_records_and_has_one_member() {
    let mut world = World::with_acme();
    let before = world.state.clone();
    voter(&mut world, "n2");
    world.must(Command::CreateJoinToken(token("t")));
    assert_eq!(
        world.submit(&operator(), begin(2, restored("n1"))).outcome,
        Err(Rejection::Forbidden { permission: "local socket".to_owned() }),
        "only the local socket may begin an epoch"
    );
    let id = first_node_of_next_epoch(world.state.cluster.as_ref().unwrap());
    assert_eq!(id, NodeId(limits::EPOCH_NODE_IDS + 1));
    let done = world.submit(&local(), begin(2, restored("n1")));
    assert!(done.outcome.is_ok(), "{:?}", done.outcome);
    let state = &world.state;
    let cluster = state.cluster.as_ref().unwrap();
    assert_eq!((cluster.epoch, cluster.id, cluster.next_node), (2, Digest([70; 32]), NodeId(id.0 + 1)));
    assert_eq!(cluster.session_key, Secret32([90; 32]));
    assert_eq!(cluster.key_hash_key, before.cluster.as_ref().unwrap().key_hash_key, "keys still work");
    assert_eq!(state.nodes.keys().copied().collect::<Vec<_>>(), [id]);
    assert_eq!(state.nodes.get(&id).unwrap().value.role, NodeRole::Voter);
    assert_eq!((&state.api_keys, &state.grants), (&before.api_keys, &before.grants));
    assert!(state.join_tokens.is_empty() && state.activity.is_empty());
    assert_eq!(state.clocks.keys().copied().collect::<Vec<_>>(), [id]);
    assert!(before.commands_seen.iter().all(|(id, seen)| state.commands_seen.get(id) == Some(seen)));
    world.assert_mirrored();
    let event = world.last_event();
    assert_eq!((event.kind, event.severity), (EventKind::BackupRestored, Severity::Critical));
    let detail = |name: &str| event.details.iter().find(|(n, _)| n == name).map(|(_, value)| value.clone());
    assert_eq!(detail("epoch").as_deref(), Some("2"));
    assert_eq!(detail("backup"), Some(Digest([71; 32]).to_string()));
    assert_eq!(detail("members_lost").as_deref(), Some("2"));
    // INVARIANT: P3 (a verifier follows the chain into the new epoch)
    let old = before.cluster.as_ref().unwrap().id;
    assert_eq!(epoch_begun(event, (old, 1)), Some((Digest([70; 32]), 2)));
    for other in [(old, 2), (old, 0), (Digest([70; 32]), 1)] {
        assert_eq!(epoch_begun(event, other), None, "the event continues another cluster or epoch");
    }
    assert!(!format!("{:?}", world.events).contains("5a5a"), "no secret is in the chain");
    // A node of the same name may join again, with a new id.
    assert_eq!(world.join("n2"), NodeId(id.0 + 1));
    world.assert_mirrored();
}

#[test]
fn restored_cluster_remembers_node_names_from_level_18() {
    for level in [limits::RELEASE_17, limits::release_24::INTEROP] {
        let mut world = crate::logins::at_level(level);
        let second = voter(&mut world, "n2");
        assert!(world.state.cluster.as_ref().unwrap().former_nodes.is_empty());
        world.submit(&local(), begin(2, restored("n9"))).outcome.unwrap();
        let mut expected = vec![("n1".to_owned(), NodeId(1)), ("n2".to_owned(), second)];
        expected.retain(|_| level == limits::release_24::INTEROP);
        assert_eq!(Vec::from_iter(world.state.cluster.clone().unwrap().former_nodes), expected);
        world.assert_mirrored();
    }
}

#[test]
fn restore_is_also_an_import() {
    let mut world = crate::logins::at_level(limits::release_35::COST_BASIS);
    world.submit(&local(), begin(2, restored("n9"))).outcome.unwrap();
    let newest: Vec<_> = world.events.iter().rev().take(2).map(|event| event.kind).collect();
    assert_eq!(newest, [EventKind::BackupRestored, EventKind::DataImport]);
}

#[test]
fn new_epoch_must_be_the_next_number() {
    let mut world = World::formed();
    for wrong in [0, 1, 3, u64::MAX] {
        assert!(world.submit(&local(), begin(wrong, restored("n9"))).outcome.is_err(), "{wrong}");
    }
    assert!(world.submit(&local(), begin(2, restored("n9"))).outcome.is_ok());
    assert!(world.submit(&local(), begin(2, restored("n9"))).outcome.is_err(), "the same epoch begins once");
    let mut empty = World::empty();
    assert_eq!(empty.submit(&local(), begin(2, restored("n9"))).outcome, Err(Rejection::NotFormed {}));
    let mut same = World::formed();
    let EpochCause::Restored(mut cause) = restored("n9") else { panic!() };
    cause.cluster_id = same.state.cluster.as_ref().unwrap().id;
    assert!(same.submit(&local(), begin(2, EpochCause::Restored(cause))).outcome.is_err());
}

/// Node ids that the old cluster may have assigned after the backup are not assigned again, up to the bound.
#[test]
fn epoch_node_ids() {
    let mut cluster = World::formed().state.cluster.unwrap();
    for (next, first) in [
        (2, limits::EPOCH_NODE_IDS + 1),
        (limits::EPOCH_NODE_IDS, limits::EPOCH_NODE_IDS + 1),
        (limits::EPOCH_NODE_IDS + 1, 2 * limits::EPOCH_NODE_IDS + 1),
    ] {
        cluster.next_node = NodeId(next);
        assert_eq!(first_node_of_next_epoch(&cluster), NodeId(first), "after {next}");
    }
}

/// INVARIANT: P1
#[test]
fn allowances_of_lost_members_are_posted_as_spent() {
    for (cause, reason, still_lent) in [
        (restored("n1"), "unattributed_restart", 0),
        (EpochCause::MajorityLost { node: NodeId(1) }, "node_removed", 30),
    ] {
        let mut books = Books::new(&[budget("b", 100), budget("other", 100)]);
        for node in [1, 2] {
            books.post(node, vec![ask(false, 1, vec![part(account("b"), 30, 30)])]);
        }
        books.post(2, vec![ask(false, 2, vec![part(account("other"), 7, 7)])]);
        assert_eq!(books.account("b").outstanding(), 60);
        assert!(books.world.submit(&local(), begin(2, cause)).outcome.is_ok());
        assert_eq!(
            (books.account("b").posted, books.account("b").outstanding()),
            (60 - still_lent, still_lent)
        );
        assert_eq!((books.account("other").posted, books.account("other").outstanding()), (7, 0));
        let lost: Vec<_> = books.world.events.iter().filter(|event| event.action == "node.lost").collect();
        assert!(lost.iter().all(|event| event.reason == reason));
        let charges = lost.iter().flat_map(|event| &event.details);
        let charges = charges.filter(|(name, _)| name.starts_with("posted in full"));
        let charges: i128 = charges.map(|(_, amount)| amount.parse::<i128>().unwrap()).sum();
        assert_eq!(charges, 67 - still_lent, "the chain lists the whole amount");
        books.world.assert_mirrored();
    }
}

#[test]
fn recovery_keeps_one_survivor_and_bars_the_others() {
    let mut world = World::with_acme();
    let (n2, n3) = (voter(&mut world, "n2"), world.join("n3"));
    let id = world.state.cluster.as_ref().unwrap().id;
    let unknown = world.submit(&local(), begin(2, EpochCause::MajorityLost { node: NodeId(9) })).outcome;
    assert!(matches!(unknown, Err(Rejection::NotFound { .. })));
    // The only surviving node may be a learner.
    assert!(world.submit(&local(), begin(2, EpochCause::MajorityLost { node: n3 })).outcome.is_ok());
    assert_eq!(epoch_begun(world.last_event(), (id, 1)), Some((id, 2)));
    let role = |id| world.state.nodes.get(&id).unwrap().value.role;
    assert_eq!(
        (role(NodeId(1)), role(n2), role(n3)),
        (NodeRole::Removed, NodeRole::Removed, NodeRole::Voter)
    );
    let cluster = world.state.cluster.as_ref().unwrap();
    assert_eq!((cluster.epoch, cluster.id), (2, id));
    assert_eq!(world.last_event().action, "cluster.recover_unsafe");
    world.assert_mirrored();
    let alone = world.submit(&local(), begin(3, EpochCause::MajorityLost { node: n3 })).outcome;
    assert!(alone.is_err(), "no other member is left to remove");
    let barred = world.submit(&local(), begin(3, EpochCause::MajorityLost { node: n2 })).outcome;
    assert_eq!(barred, Err(Rejection::NodeBarred { name: "n2".to_owned() }));
    world.must(Command::CreateJoinToken(token("again")));
    let back = RegisterNode { token: Some(key_id("again")), ..register("n2") };
    let refused = world.submit(&local(), Command::RegisterNode(back)).outcome;
    assert_eq!(refused, Err(Rejection::NodeBarred { name: "n2".to_owned() }));
}

#[test]
fn backup_leaves_an_event() {
    let mut world = World::with_acme();
    assert!(matches!(world.must(Command::NoteBackup(BackupNote { node: NodeId(1) })), Outcome::Done { .. }));
    assert_eq!(world.last_event().kind, EventKind::BackupCreated);
    world.refused(Command::NoteBackup(BackupNote { node: NodeId(7) }));
    let ann = world.submit(&by_key("acme", "ann"), Command::NoteBackup(BackupNote { node: NodeId(1) }));
    assert!(matches!(ann.outcome, Err(Rejection::Forbidden { .. })));
}
