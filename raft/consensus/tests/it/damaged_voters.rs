//! P6 with a voter whose log was truncated or rolled back.

use std::sync::Arc;
use std::time::Duration;

use only1mcp_consensus::{Consensus, LostEvents, OVERWRITTEN, StartError};
use only1mcp_domain::ids::{AuditIndex, NodeId};
use only1mcp_proto::{log, peer};
use only1mcp_storage::{LogDamage, MemDisk, MemOptions, RaftLog as _, SavedVote};
use tokio::time::{Instant, sleep, timeout_at};

use crate::peers::{channel, vote_request};
use crate::spender::Spender;
use crate::world::{PlainConnector, World, name, soon};

async fn form(mut world: World) -> World {
    let ids: Vec<u64> = world.disks.keys().copied().collect();
    world.form().await;
    for id in &ids[1..] {
        world.join(*id).await;
    }
    world.agree(&ids).await;
    world
}

async fn until(what: &str, holds: impl Fn() -> bool) {
    let deadline = soon();
    while !holds() {
        assert!(Instant::now() < deadline, "timed out waiting until {what}");
        sleep(Duration::from_millis(20)).await;
    }
}

/// Commits one entry with one audit event.
async fn write(world: &mut World, at: u64) {
    world.set(at, |settings| settings.stable_ms += 1).await;
}

/// Waits until `id` has surveyed the others without an answer from `absent`.
async fn waits_for(world: &World, id: u64, absent: u64) {
    let text = format!("heard from {};", name(absent));
    until(&text, || world.handle(id).log_problem().is_some_and(|problem| problem.contains(&text))).await;
}

async fn recovers(world: &World, id: u64) {
    until("the log is whole", || world.handle(id).log_damage().is_none()).await;
}

/// Node 1 is down with three entries that node 2 has lost and node 3 never had. Returns the last shared audit index.
async fn lose_committed_entries(world: &mut World) -> u64 {
    let shared = world.handle(3).state().chain.index.0;
    world.kill(3).await;
    for _ in 0..3 {
        write(world, 1).await;
    }
    world.kill(1).await;
    world.kill(2).await;
    world.disks[&2].drop_log_end(3, true);
    world.start(2).await;
    world.start(3).await;
    shared
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn extended_truncated_voter_elects_nobody_until_all_voters_answer() {
    let mut world = form(World::new(3).await).await;
    let shared = lose_committed_entries(&mut world).await;
    for id in [2, 3] {
        world.kill(id).await;
        world.start(id).await;
    }
    waits_for(&world, 2, 1).await;
    until("both lease waits are over", || !world.handle(3).status().votes_withheld).await;
    let last = Some(log::LogId { term: 999, node: 3, index: 999 });
    let request = peer::VoteRequest { last, leadership_transfer: true, ..vote_request(3, 2) };
    assert!(!channel(&world, 2, &name(3)).vote(request).await.unwrap().into_inner().granted);
    world.start(1).await;
    assert_eq!(world.agree(&[1, 2, 3]).await.chain.index.0, shared + 3);
    recovers(&world, 2).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn extended_torn_writes_on_all_voters_need_no_operator() {
    let cluster_of = async |voters: u64| {
        let (mut world, ids) = (form(World::new(voters).await).await, Vec::from_iter(1..=voters));
        write(&mut world, 1).await;
        write(&mut world, 1).await;
        let before = world.agree(&ids).await.chain;
        for id in &ids {
            world.kill(*id).await;
            world.disks[id].drop_log_end((voters - id) as usize, true);
        }
        for id in &ids {
            world.start(*id).await;
        }
        assert_eq!(world.agree(&ids).await.chain, before);
        for id in ids {
            recovers(&world, id).await;
        }
    };
    futures_util::future::join_all([1, 2, 3].map(|voters| Box::pin(cluster_of(voters)))).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn extended_leader_alone_refills_a_truncated_voter_but_not_one_that_lost_its_vote() {
    let mut world = form(World::new(3).await).await;
    let old = world.disks[&2].copy().unwrap();
    world.kill(3).await;
    write(&mut world, 1).await;
    world.kill(2).await;
    world.disks[&2].drop_log_end(1, true);
    world.start(2).await;
    recovers(&world, 2).await;
    write(&mut world, 1).await;

    world.kill(2).await;
    world.disks[&2].put_back(old);
    world.start(2).await;
    waits_for(&world, 2, 3).await;
    assert_eq!(world.handle(2).log_damage(), Some(LogDamage::RolledBack));
    assert!(world.handle(2).status().last_log < world.handle(1).status().last_log);
    // Node 2 may have granted this vote.
    world.disks[&3].log().save_vote(SavedVote { term: 50, node: 3, committed: false }).unwrap();
    world.start(3).await;
    until("it has a vote again", || world.handle(2).log_damage() != Some(LogDamage::RolledBack)).await;
    assert!(world.disks[&2].log_state().unwrap().vote.unwrap().term >= 50);
    recovers(&world, 2).await;
    world.agree(&[1, 2, 3]).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn extended_rows_journal_and_peers_each_reveal_a_rollback() {
    let mut world = form(World::new(3).await).await;
    let before_opening = world.disks[&1].copy().unwrap();
    let mut spender = Spender::start(&mut world).await;
    let incarnation = world.handle(1).state().activity[&NodeId(1)].incarnation.0;
    let before_batches = world.disks[&1].copy().unwrap();
    spender.spend(&mut world, 2).await;
    world.agree(&[1, 2, 3]).await;
    world.kill(3).await;
    world.kill(1).await;

    world.journal_ends.insert(1, (incarnation, 2));
    world.start(1).await;
    assert_eq!(world.handle(1).log_damage(), None);
    world.kill(1).await;

    let opening = world.disks[&1].log().read(incarnation, incarnation + 1).unwrap();
    world.disks[&1].drop_log_end(1, false);
    world.start(1).await;
    assert_eq!(world.handle(1).log_damage(), Some(LogDamage::RolledBack), "the rows are ahead");
    world.kill(1).await;

    world.disks[&1].put_back(before_opening);
    world.start(1).await;
    assert_eq!(world.handle(1).log_damage(), Some(LogDamage::RolledBack), "the journal is ahead");
    world.kill(1).await;

    let log = world.disks[&1].log();
    log.append(opening, Box::new(Result::unwrap)).unwrap();
    log.set_damage(None).unwrap();
    world.start(1).await;
    assert_eq!(world.handle(1).log_damage(), None, "only the commit index is behind");
    world.kill(1).await;

    // The directory is consistent, and no leader runs. Only node 2 remembers more.
    world.disks[&1].put_back(before_batches);
    world.journal_ends.insert(1, (incarnation, 0));
    world.start(1).await;
    waits_for(&world, 1, 3).await;
    world.start(3).await;
    recovers(&world, 1).await;
}

/// The others continue for `later_entries` without three entries of node 1, which then returns.
async fn assert_overwritten_node_stops(world: World, later_entries: usize) {
    let mut world = form(world).await;
    let shared = lose_committed_entries(&mut world).await;
    assert!(!world.handle(3).accept_log_loss().await.unwrap());
    assert!(world.handle(2).accept_log_loss().await.unwrap());
    let leader = world.wait_leader(&[2, 3]).await;
    world.advance_days(1);
    for _ in 0..later_entries {
        write(&mut world, leader).await;
    }
    let log = world.disks[&1].log_state().unwrap();
    if later_entries as u64 > world.snapshot_every {
        until("the leader has purged", || world.handle(leader).status().purged > log.last.unwrap().index)
            .await;
    }
    world.start(1).await;
    let why = timeout_at(soon(), world.handle(1).stopped()).await.unwrap();
    assert!(why.contains(OVERWRITTEN), "{why}");
    assert_eq!(world.handle(leader).overwritten_members(), [NodeId(1)]);
    world.kill(1).await;
    let connector = Arc::new(PlainConnector { name: name(1) });
    let started = Consensus::start(world.options(1), world.stores(1), connector).await;
    assert!(matches!(started, Err(StartError::Overwritten { .. })));
    assert_eq!(world.disks[&1].log_state().unwrap().last, log.last);
    let damage = LogDamage::Overwritten { committed: log.last.unwrap().index, first_event: Some(shared + 1) };
    assert_eq!(world.stores(1).log.damage(), Some(damage));

    let expected = [shared + 1, shared + 2, shared + 3];
    assert_eq!(lost_events(&world, shared + 1), expected);
    world.row_disks.insert(1, MemDisk::new(MemOptions::default()));
    assert_eq!(lost_events(&world, shared + 1), expected, "from the log alone");
    world.remove_node(leader, 1).await;
    assert!(world.handle(leader).overwritten_members().is_empty());
}

fn lost_events(world: &World, first: u64) -> Vec<u64> {
    let mut reader = LostEvents::open(&world.stores(1), AuditIndex(first)).unwrap();
    std::iter::from_fn(|| reader.read().unwrap())
        .flat_map(|(events, _)| events)
        .map(|event| event.index.0)
        .collect()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn extended_overwritten_node_stops_and_keeps_its_events() {
    Box::pin(assert_overwritten_node_stops(World::new(3).await, 10)).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn extended_overwritten_node_refuses_a_snapshot() {
    let mut world = World::new(3).await;
    (world.snapshot_every, world.keep) = (40, 2);
    Box::pin(assert_overwritten_node_stops(world, 90)).await;
}
