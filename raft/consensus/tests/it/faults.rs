//! Tests of a node whose own disk or memory cannot be trusted.

use std::sync::Arc;
use std::time::Duration;

use only1mcp_consensus::{Consensus, ProposeError, Role, StartError};
use only1mcp_domain::command::{Command, Via};
use only1mcp_domain::ids::NodeId;
use only1mcp_proto::peer;
use only1mcp_storage::{Fault, MemDisk, MemOptions};
use tokio::time::Instant;

use crate::peers::{channel, vote_request};
use crate::world::{PlainConnector, World, name, soon, timing};

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn extended_lost_rows_are_rebuilt_from_log_or_member() {
    let mut world = World::new(2).await;
    world.snapshot_every = 30;
    world.keep = 5;
    world.form().await;
    world.join(2).await;
    world.agree(&[1, 2]).await;

    // The log still reaches back to the beginning, so the node needs no help.
    world.kill(2).await;
    world.row_disks.insert(2, MemDisk::new(MemOptions::default()));
    world.start(2).await;
    world.tick(1).await;
    world.agree(&[1, 2]).await;

    // It needs no configured members either: its own log names them.
    world.handle(1).transfer_leader(NodeId(2), soon()).await.unwrap();
    world.kill(1).await;
    world.row_disks.insert(1, MemDisk::new(MemOptions::default()));
    world.start(1).await;
    world.wait_leader(&[1, 2]).await;
    world.agree(&[1, 2]).await;

    // The log was purged, so a member is asked for a snapshot.
    for _ in 0..80 {
        world.tick(1).await;
    }
    world.agree(&[1, 2]).await;
    let deadline = soon();
    while world.handle(2).status().purged == 0 {
        assert!(Instant::now() < deadline, "nothing was purged");
        tokio::time::sleep(Duration::from_millis(20)).await;
    }
    world.kill(2).await;
    world.row_disks.insert(2, MemDisk::new(MemOptions::default()));
    world.start(2).await;
    world.tick(1).await;
    world.agree(&[1, 2]).await;

    // With no member to ask, the node does not start on an incomplete state.
    world.kill(2).await;
    world.row_disks.insert(2, MemDisk::new(MemOptions::default()));
    let mut options = world.options(2);
    options.seeds.clear();
    let connector = Arc::new(PlainConnector { name: name(2) });
    let started = Consensus::start(options, world.stores(2), connector).await;
    assert!(matches!(started, Err(StartError::NoSnapshot { .. })));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_restarted_voter_refuses_votes_until_promises_expire() {
    let mut world = World::new(3).await;
    world.form().await;
    world.join(2).await;
    world.join(3).await;
    world.agree(&[1, 2, 3]).await;
    world.kill(1).await;
    world.kill(3).await;
    world.kill(2).await;
    let started = Instant::now();
    world.start(2).await;
    let mut asker = channel(&world, 2, &name(3));
    let last = Some(only1mcp_proto::log::LogId { term: 1_000, node: 3, index: 1_000 });
    let wait = Duration::from_millis(timing().election_ms_max * 11 / 10);
    loop {
        let request = peer::VoteRequest { last, ..vote_request(3, 2) };
        let (asked, answer) = (Instant::now(), asker.pre_vote(request).await.unwrap().into_inner());
        if answer.granted {
            assert!(started.elapsed() >= wait, "granted after {:?}", started.elapsed());
            break;
        }
        assert!(asked < started + wait + Duration::from_secs(5), "never granted");
        // It does not stand for election itself either, or take over leadership.
        assert_ne!(world.handle(2).status().role, Role::Candidate);
        let vote = Some(only1mcp_proto::log::Vote { term: 1_000, node: 3, committed: true });
        let transfer = peer::TransferLeaderRequest { from: 3, to: 2, vote, successor: 2, last: None };
        if started.elapsed() + Duration::from_millis(200) < wait {
            let refused = asker.transfer_leader(transfer).await.unwrap().into_inner();
            assert!(!refused.refusal.is_empty());
            assert!(!asker.vote(request).await.unwrap().into_inner().granted);
        }
        tokio::time::sleep(Duration::from_millis(50)).await;
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_failing_disk_stops_the_node() {
    let mut world = World::new(1).await;
    world.form().await;
    world.tick(1).await;
    let handle = world.handle(1);
    world.disks[&1].fail_after(0, Fault::Io);
    let entry = world.entry(Command::Tick { node: NodeId(1) }, Via::Node(NodeId(1)));
    match handle.propose(entry, Instant::now() + Duration::from_secs(5)).await {
        Err(ProposeError::Stopped { .. } | ProposeError::Unknown { .. }) => {}
        other => panic!("{other:?}"),
    }
    let why = tokio::time::timeout(Duration::from_secs(10), handle.stopped()).await.unwrap();
    assert!(!why.is_empty());
    assert_eq!(handle.status().role, Role::Stopped);
    assert_eq!(handle.status().fatal, Some(why));
}

/// With two voters only the leader has all entries, so it sends them again.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_follower_with_a_cut_log_is_sent_it_again() {
    let mut world = World::new(2).await;
    world.form().await;
    world.join(2).await;
    for _ in 0..5 {
        world.tick(1).await;
    }
    let before = world.agree(&[1, 2]).await;
    let term = world.handle(1).status().term;
    for lost in [1, 4] {
        world.kill(2).await;
        world.disks[&2].drop_log_end(lost, true);
        world.start(2).await;
        // A commit needs both nodes.
        world.tick(1).await;
        let after = world.agree(&[1, 2]).await;
        assert!(after.chain.index >= before.chain.index && after.nodes == before.nodes);
        let status = world.handle(1).status();
        assert_eq!((status.fatal, status.role, status.term), (None, Role::Leader, term));
    }
}
