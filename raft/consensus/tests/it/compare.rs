//! Tests that nodes whose states differ are detected, and that the scrubber finds damage on a disk before the data is
//! needed.

use std::time::Duration;

use only1mcp_consensus::Handle;
use only1mcp_domain::ids::{AuditIndex, Digest, PrincipalId, TenantId};
use only1mcp_domain::row::RowValue;
use only1mcp_proto::codec;
use only1mcp_storage::{Engine as _, SegmentCopy, Segments as _};
use tokio::time::Instant;

use crate::world::{World, segment_addresses, soon};

async fn until(what: &str, done: impl FnMut() -> bool) {
    until_or(what, done, String::new).await;
}

async fn until_or(what: &str, mut done: impl FnMut() -> bool, details: impl Fn() -> String) {
    let (began, deadline) = (Instant::now(), soon() + Duration::from_secs(30));
    while !done() {
        assert!(Instant::now() < deadline, "timed out after {:?}: {what}; {}", began.elapsed(), details());
        tokio::time::sleep(Duration::from_millis(10)).await;
    }
}

/// Describes a node's audit trail, for the message of a wait that timed out.
fn describe_trail(handle: &Handle) -> String {
    let (size, events) = (*handle.tree().size().borrow(), handle.audit_events(AuditIndex(1), usize::MAX));
    let (segments, scrubbed, status) = (handle.audit_segments(), handle.scrubbed(), handle.status());
    format!(
        "tree of {size}, chain of {}, {} readable; segments {segments:?}; {scrubbed:?}; {status:?}",
        handle.state().chain.index.0,
        events.map_or_else(|error| error.to_string(), |events| events.len().to_string()),
    )
}

/// Changes one row of a stopped node as a defect would: the row itself stays valid.
fn change_one_row(world: &World, id: u64) {
    let engine = world.disks[&id].engine();
    let root = (TenantId::system(), PrincipalId::new("root").unwrap());
    // The state is the same on every node, and the first one runs.
    let mut record = world.handle(1).state().principals[&root].clone();
    let key = RowValue::from(record.clone()).key();
    record.value.display_name = "somebody else".to_owned();
    engine.write(vec![(key.0, Some(codec::encode_row(&RowValue::from(record))))], true).unwrap();
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_node_that_differs_from_the_majority_stops() {
    let mut world = World::new(3).await;
    world.digest_every = 8;
    world.form().await;
    world.join(2).await;
    world.join(3).await;
    for _ in 0..16 {
        world.tick(1).await;
    }
    for id in 1..=3 {
        let handle = world.handle(id);
        until("all agree", || handle.agreed_index() > 0).await;
    }
    world.agree(&[1, 2, 3]).await;
    // Node 3 may be the leader or a follower.
    world.kill(3).await;
    change_one_row(&world, 3);
    world.start(3).await;
    let differing = world.handle(3);
    // Reach one index to compare at, then wait. If many came quickly, each node would compare at other ones.
    let noticed = || differing.status().fatal.is_some();
    while !noticed() {
        assert!(world.handle(1).status().applied < 500, "the difference was not noticed");
        for _ in 0..8 {
            world.tick(1).await;
        }
        for _ in 0..100 {
            if noticed() {
                break;
            }
            tokio::time::sleep(Duration::from_millis(20)).await;
        }
    }
    let why = differing.status().fatal.unwrap();
    assert!(why.contains("STATE_DIVERGED"), "{why}");
    let before = world.handle(1).agreed_index();
    for _ in 0..24 {
        world.tick(1).await;
    }
    for id in [1, 2] {
        let handle = world.handle(id);
        until("the two that agree are a majority", || handle.agreed_index() > before).await;
        assert_eq!(handle.status().fatal, None);
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn two_nodes_that_differ_both_continue() {
    let mut world = World::new(2).await;
    world.digest_every = 8;
    world.form().await;
    world.join(2).await;
    world.agree(&[1, 2]).await;
    world.kill(2).await;
    change_one_row(&world, 2);
    world.start(2).await;
    for _ in 0..24 {
        world.tick(1).await;
    }
    for id in [1, 2] {
        assert_eq!(world.handle(id).status().fatal, None, "without a majority neither may stop");
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_scrubber_finds_damaged_segments_and_fetches_them() {
    let mut world = World::new(3).await;
    // So slow that the last segment is not read within a second after the start.
    world.scrub = 3_000;
    world.segment_events = 3;
    world.form().await;
    world.join(2).await;
    world.join(3).await;
    for id in [1, 2] {
        let handle = world.handle(id);
        let sealed = || handle.audit_segments().0 >= 2 && handle.audit_segments().1 == 0;
        until_or("segments are sealed", sealed, || describe_trail(&handle)).await;
    }
    world.kill(2).await;
    world.start(2).await;
    let handle = world.handle(2);
    // The Merkle tree reads all segments once when the node starts.
    let size = handle.tree().size();
    let whole = || *size.borrow() == handle.state().chain.index.0;
    until_or("the tree is whole", whole, || describe_trail(&handle)).await;
    let files = world.disks[&2].segments();
    let read = |address: &Digest| files.read(address, SegmentCopy::Whole, 0, usize::MAX).unwrap();
    let good: Vec<_> = segment_addresses(&files).into_iter().map(|a| (a, read(&a))).collect();
    assert!(good.len() >= 2);
    for (address, content) in &good {
        let mut bad = content.clone();
        let at = bad.len() / 2;
        bad[at] ^= 1;
        files.remove(address, SegmentCopy::Part).unwrap();
        files.append(address, 0, &bad).unwrap();
        files.finish(address).unwrap();
    }
    // All but the one that was being read at that moment.
    let whole = || good.iter().filter(|(address, content)| read(address) == *content).count();
    until("the damage is found", || handle.scrubbed().faults + 1 >= good.len() as u64).await;
    until("the segments are restored", || handle.audit_segments().1 == 0 && whole() + 1 >= good.len()).await;
    until("a round is finished", || handle.scrubbed().rounds > 0).await;
    assert!(handle.scrubbed().bytes > 0);
    assert_eq!(handle.status().fatal, None);
}
