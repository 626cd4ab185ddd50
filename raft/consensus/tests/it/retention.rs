//! Tests of retention: every node drops the same expired payloads, and the audit chain across them stays intact,
//! whatever happens meanwhile.

use std::time::Duration;

use futures_util::StreamExt as _;
use only1mcp_consensus::RetentionDue;
use only1mcp_domain::audit::merkle::TreeHead;
use only1mcp_domain::audit::{
    ChainedEvent, DROP_ACTION, Expired, RetentionClass, Verifier, decode, event_digest, stays,
};
use only1mcp_domain::command::{Command, RecordCommand, Via};
use only1mcp_domain::ids::{AuditIndex, Digest, NodeId, PrincipalId, TenantId};
use only1mcp_domain::limits::release_7;
use only1mcp_domain::model::{ClusterSettings, JobId, NodeRole, PayloadDrop, RetentionDays};
use only1mcp_domain::row::Table;
use only1mcp_proto::image::ImageCheck;
use only1mcp_storage::{Engine as _, LogPosition, RaftLog as _, SegmentCheck, SegmentCopy, Segments as _};
use tokio::time::Instant;

use crate::fixture::principal;
use crate::world::{World, name, segment_addresses, soon};

const SEGMENT: usize = 5;
pub const DAYS: u64 = 1_096;

pub async fn until(what: &str, mut done: impl FnMut() -> bool) {
    let deadline = soon();
    while !done() {
        assert!(Instant::now() < deadline, "timed out: {what}");
        tokio::time::sleep(Duration::from_millis(10)).await;
    }
}

/// Starts a cluster whose trail has several segments, mostly of configuration events, and moves its clock on by three
/// years.
async fn expired_cluster(nodes: u64) -> World {
    let mut world = cluster_with_segments(nodes, 30).await;
    pass_retention_days(&mut world, nodes.min(3)).await;
    world
}

pub async fn cluster_with_segments(nodes: u64, snapshot_every: u64) -> World {
    let mut world = World::new(nodes).await;
    world.segment_events = SEGMENT;
    world.snapshot_every = snapshot_every;
    world.keep = 5;
    world.level = release_7::RETENTION;
    world.form().await;
    for id in 2..=nodes.min(3) {
        world.join(id).await;
    }
    for _ in 0..12 {
        world.set(1, |settings: &mut ClusterSettings| settings.cluster_name.push('x')).await;
        let role = Command::SetNodeRole { node: NodeId(1), role: NodeRole::Voter };
        world.command(1, role, Via::Node(NodeId(1))).await;
        add_droppable_event(&mut world).await;
    }
    world
}

pub async fn pass_retention_days(world: &mut World, nodes: u64) {
    world.advance_days(DAYS);
    for id in 1..=nodes {
        world.tick_of(1, id).await;
    }
    wait_until_closed(world, nodes).await;
}

/// Adds a configuration event whose payload may be dropped.
pub async fn add_droppable_event(world: &mut World) {
    let job = JobId::Retention;
    let after = world.handle(1).state().singleton_jobs.get(&job).map_or(0, |job| job.assigned_at);
    world.command(1, Command::AssignJob { job, node: NodeId(1), after }, Via::Node(NodeId(1))).await;
}

pub async fn wait_until_closed(world: &World, nodes: u64) {
    for id in 1..=nodes {
        let handle = world.handle(id);
        until("all segments are sealed and on this node", || {
            let full = usize::try_from(handle.state().chain.index.0).unwrap() / world.segment_events;
            let is_early = |end: &AuditIndex| !end.0.is_multiple_of(world.segment_events as u64);
            handle.audit_segments()
                == (full + handle.state().early_segment_ends().filter(is_early).count(), 0)
        })
        .await;
    }
}

/// Drops all payloads that are due, as the node with the retention job does. Returns what was dropped.
pub async fn drop_due_payloads(world: &mut World) -> Vec<RetentionDue> {
    let (mut done, mut from) = (Vec::new(), AuditIndex(1));
    while let Some(due) = world.handle(1).retention_due(from).await.unwrap() {
        from = AuditIndex(due.drop.last.0 + 1);
        propose(world, due.drop.clone()).await;
        done.push(due);
    }
    done
}

pub async fn propose(world: &mut World, drop: PayloadDrop) {
    let fence = world.handle(1).state().singleton_jobs[&JobId::Retention].assigned_at;
    let command = Command::DropPayloads { fence, drop: Box::new(drop) };
    world.command(1, command, Via::Node(NodeId(1))).await;
}

/// Waits until the node's segment files match the drops in the log.
async fn wait_until_dropped(world: &World, id: u64) {
    let handle = world.handle(id);
    let files = world.disks[&id].segments();
    until("the payloads are dropped on this node", || {
        handle.state().dropped.values().map(|dropped| &dropped.drop).all(|drop| {
            let there = |address: &Digest| files.size(address, SegmentCopy::Whole).unwrap().is_some();
            let last = handle.state().drops_of(drop.first).next_back().unwrap().drop.number;
            there(&drop.address) == (drop.number == last) && (drop.from == drop.address || !there(&drop.from))
        })
    })
    .await;
}

fn events(world: &World, id: u64) -> Vec<ChainedEvent> {
    world.handle(id).audit_events(AuditIndex(1), 10_000).unwrap()
}

fn files(world: &World, id: u64) -> Vec<(Digest, Vec<u8>)> {
    let files = world.disks[&id].segments();
    let read = |address| files.read(&address, SegmentCopy::Whole, 0, usize::MAX).unwrap();
    let sound = |address: &Digest| {
        let _ = SegmentCheck::of_file(*address).run(&files).unwrap();
    };
    segment_addresses(&files).into_iter().inspect(sound).map(|address| (address, read(address))).collect()
}

async fn tree(world: &World, id: u64, size: u64) -> TreeHead {
    let tree = world.handle(id).tree();
    let mut have = tree.size();
    have.wait_for(|have| *have >= size).await.unwrap();
    tree.at(size).unwrap().0
}

/// Checks that the events differ only in dropped payloads, and returns how many were dropped.
fn assert_only_payloads_dropped(before: &[ChainedEvent], after: &[ChainedEvent]) -> usize {
    let mut dropped = 0;
    for (was, is) in before.iter().zip(after) {
        assert_eq!((was.index, was.digest, was.hash), (is.index, is.digest, is.hash));
        match Expired::parse(&is.bytes) {
            None => assert_eq!(was.bytes, is.bytes),
            Some(mark) => {
                dropped += 1;
                assert_eq!(mark.class, RetentionClass::Configuration);
                let event = decode(&was.bytes).unwrap();
                assert!(RetentionClass::of(event.kind) == mark.class && !stays(&event), "{}", event.action);
            }
        }
    }
    dropped
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn expired_payloads_are_dropped_on_every_node() {
    let mut world = expired_cluster(4).await;
    world.agree(&[1, 2, 3]).await;
    let before = events(&world, 1);
    let head = world.handle(1).state().chain;
    let root = tree(&world, 1, head.index.0).await;
    let files_before = files(&world, 1);

    let done = drop_due_payloads(&mut world).await;
    assert!(done.len() > 3, "{done:?}");
    world.agree(&[1, 2, 3]).await;
    for id in 1..=3 {
        wait_until_dropped(&world, id).await;
    }
    wait_until_closed(&world, 3).await;
    assert_ne!(files(&world, 1), files_before);
    assert_eq!(files(&world, 1), files(&world, 2));
    assert_eq!(files(&world, 1), files(&world, 3));
    let after = events(&world, 1);
    assert_eq!(after, events(&world, 2));
    let dropped = assert_only_payloads_dropped(&before, &after);
    let expected: u32 = done.iter().map(|due| due.drop.dropped).sum();
    assert_eq!(dropped, usize::try_from(expected).unwrap());
    assert!(dropped >= 10, "{dropped}");
    assert_eq!(world.handle(1).payloads_dropped(), u64::from(expected));
    // Nothing that may be dropped is left, so another run drops nothing.
    assert!(world.handle(1).retention_due(AuditIndex(1)).await.unwrap().is_none());

    // A node that joins now fetches the same files, computes the same tree, and finds no damage.
    assert_eq!(tree(&world, 2, head.index.0).await, root);
    world.scrub = 1 << 30;
    world.register(4).await;
    world.start(4).await;
    world.handle(1).add_learner(NodeId(4), soon()).await.unwrap();
    world.agree(&[1, 4]).await;
    let handle = world.handle(4);
    until("all segments are on this node", || {
        let full = usize::try_from(handle.state().chain.index.0).unwrap() / SEGMENT;
        handle.audit_segments() == (full, 0)
    })
    .await;
    wait_until_dropped(&world, 4).await;
    wait_until_closed(&world, 3).await;
    assert_eq!(files(&world, 4), files(&world, 1), "{}", name(4));
    assert_eq!(events(&world, 4), events(&world, 1));
    assert_eq!(tree(&world, 4, head.index.0).await, root);
    until("a round of the scrubber", || handle.scrubbed().rounds > 0).await;
    assert_eq!(handle.scrubbed().faults, 0);
}

/// Power fails on each node in turn, at any stage of the work, and one node loses its files.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn extended_drops_interrupted_by_a_crash_are_repeated() {
    let mut world = expired_cluster(2).await;
    let before = events(&world, 1);
    let first = world.handle(1).retention_due(AuditIndex(1)).await.unwrap().unwrap();
    // Node 2 is stopped, and loses a segment that payloads are dropped from meanwhile.
    world.agree(&[1, 2]).await;
    for seed in 0..4 {
        let done = world.handle(1).retention_due(AuditIndex(1)).await.unwrap();
        if let Some(due) = done {
            propose(&mut world, due.drop).await;
        }
        world.power_loss(2, seed).await;
        if seed == 1 {
            // Both files are lost, and a part of the new one is left.
            let disk = world.disks[&2].segments();
            for address in [first.drop.from, first.drop.address] {
                disk.remove(&address, SegmentCopy::Whole).unwrap();
            }
            disk.append(&first.drop.address, 0, &[7; 40]).unwrap();
        }
        world.start(2).await;
        world.wait_leader(&[1, 2]).await;
        world.power_loss(1, 100 + seed).await;
        world.start(1).await;
        world.wait_leader(&[1, 2]).await;
        world.agree(&[1, 2]).await;
    }
    drop_due_payloads(&mut world).await;
    world.agree(&[1, 2]).await;
    wait_until_closed(&world, 2).await;
    for id in 1..=2 {
        wait_until_dropped(&world, id).await;
    }
    assert_eq!(files(&world, 1), files(&world, 2));
    assert!(assert_only_payloads_dropped(&before, &events(&world, 2)) >= 10);
    assert_eq!(events(&world, 1), events(&world, 2));
}

/// Entries whose statements do not match the events are not carried out by any node.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_drop_that_does_not_match_the_events_is_ignored() {
    let mut world = expired_cluster(2).await;
    world.agree(&[1, 2]).await;
    let (before, old) = (events(&world, 1), files(&world, 1));
    let mut from = AuditIndex(1);
    let mut wrong: Vec<fn(&mut PayloadDrop)> = vec![
        |drop| drop.address = Digest([9; 32]),
        |drop| drop.digest = Digest([9; 32]),
        |drop| drop.dropped -= 1,
        |drop| drop.bytes += 1,
    ];
    while let Some(falsify) = wrong.pop() {
        let Some(due) = world.handle(1).retention_due(from).await.unwrap() else { break };
        from = AuditIndex(due.drop.last.0 + 1);
        if due.drop.dropped < 2 {
            wrong.push(falsify);
            continue;
        }
        let mut drop = due.drop;
        falsify(&mut drop);
        propose(&mut world, drop).await;
    }
    assert!(wrong.is_empty(), "too few segments");
    world.agree(&[1, 2]).await;
    world.tick(1).await;
    world.agree(&[1, 2]).await;
    tokio::time::sleep(Duration::from_millis(200)).await;
    for id in 1..=2 {
        assert_eq!(events(&world, id)[..before.len()], before);
        assert!(old.iter().all(|file| files(&world, id).contains(file)));
        assert_eq!(world.handle(id).payloads_dropped(), 0);
    }
    assert!(before.iter().all(|event| event_digest(&event.bytes) == event.digest));
}

/// Returns everything a node has stored: rows, log, segments, and partly fetched segments.
fn stored(world: &World, id: u64) -> Vec<Vec<u8>> {
    let disk = &world.disks[&id];
    let (engine, log, segments) = (disk.engine(), disk.log(), disk.segments());
    let rows = engine.scan(&[], &[0xff; 64], usize::MAX).unwrap();
    let mut all: Vec<Vec<u8>> = rows.into_iter().flat_map(|(key, value)| [key, value]).collect();
    let state = log.state().unwrap();
    let index = |position: Option<LogPosition>| position.map_or(0, |position| position.index);
    let records = log.read(index(state.purged) + 1, index(state.last) + 1).unwrap();
    all.extend(records.into_iter().map(|record| record.payload.to_vec()));
    let read = |copy| move |address| (address, copy);
    let whole = segments.addresses().unwrap().into_iter().map(read(SegmentCopy::Whole));
    let parts = segments.parts().unwrap().into_iter().map(read(SegmentCopy::Part));
    let files = whole.chain(parts);
    // A file may be finished or removed meanwhile.
    all.extend(files.filter_map(|(address, copy)| segments.read(&address, copy, 0, usize::MAX).ok()));
    all
}

fn stores_text(world: &World, id: u64, text: &str) -> bool {
    stored(world, id).iter().any(|bytes| bytes.windows(text.len()).any(|part| part == text.as_bytes()))
}

/// Verifies a node's chain, and that each dropped payload is covered by its record. Returns the number of dropped
/// payloads.
fn assert_recorded(world: &World, id: u64) -> usize {
    let (all, state) = (events(world, id), world.handle(id).state());
    let mut verifier = Verifier::default();
    let mut dropped = 0;
    for event in &all {
        verifier.push_without_content(event.index, event.digest, event.hash).unwrap();
        match Expired::parse(&event.bytes) {
            None => assert_eq!(event_digest(&event.bytes), event.digest),
            Some(_) => {
                dropped += 1;
                let (_, record) = state.expired(event).unwrap();
                let place = usize::try_from(record.0).unwrap() - 1;
                let record = decode(&all[place].bytes).unwrap();
                assert!(record.action == DROP_ACTION && stays(&record), "{record:?}");
            }
        }
    }
    assert_eq!(verifier.head(), state.chain);
    dropped
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn dropped_text_is_erased_except_for_held_persons() {
    const DROPPED: &str = "words-that-go";
    const HELD: &str = "words-of-a-held-person";
    let mut world = cluster_with_segments(3, 30).await;
    let mut days = RetentionDays::default();
    days.set(RetentionClass::DataAccess, 365);
    world.command(1, Command::SetRetention { days, if_revision: None }, Via::ApiKey).await;
    for id in [DROPPED, HELD] {
        world.command(1, principal(id), Via::ApiKey).await;
    }
    let tenant = TenantId::system();
    let one = |id: &str| PrincipalId::new(id).unwrap();
    let (principal, hold) = (one(HELD), "a case".to_owned());
    let held = Command::HoldSubject { tenant: tenant.clone(), principal, hold };
    world.command(1, held, Via::ApiKey).await;
    let delete = Command::Record(RecordCommand::DeletePrincipal {
        tenant,
        principal: one(DROPPED),
        if_revision: None,
    });
    world.command(1, delete, Via::ApiKey).await;
    for _ in 0..SEGMENT {
        add_droppable_event(&mut world).await;
    }
    pass_retention_days(&mut world, 3).await;
    for id in 1..=3 {
        assert!(stores_text(&world, id, DROPPED) && stores_text(&world, id, HELD), "node {id}");
    }
    let expected: u32 = drop_due_payloads(&mut world).await.iter().map(|due| due.drop.dropped).sum();
    // Write until the log is purged, because it still holds the old entries.
    for _ in 0..40 {
        world.tick(1).await;
    }
    world.agree(&[1, 2, 3]).await;
    for id in 1..=3 {
        wait_until_dropped(&world, id).await;
        until("the text is gone", || !stores_text(&world, id, DROPPED)).await;
        assert!(stores_text(&world, id, HELD), "node {id}");
        let kept = |event: &ChainedEvent| event.bytes.windows(HELD.len()).any(|part| part == HELD.as_bytes());
        assert!(events(&world, id).iter().filter(|event| kept(event)).count() >= 2);
        assert_eq!(assert_recorded(&world, id), usize::try_from(expected).unwrap());
    }
}

/// A snapshot whose state has no record of a drop must not name the files without payloads: restored, its chain would
/// have gaps.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_snapshot_names_the_segments_of_its_own_state() {
    let mut world = cluster_with_segments(4, 20_000).await;
    pass_retention_days(&mut world, 3).await;
    let handle = world.handle(1);
    let applied = *handle.applied().borrow();
    let point = handle.state_image(applied, soon()).await.unwrap().log_index;
    let done = drop_due_payloads(&mut world).await;
    assert!(done.len() > 3, "{done:?}");
    wait_until_dropped(&world, 1).await;
    let mut image = handle.state_image(point, soon()).await.unwrap();
    assert_eq!(image.log_index, point, "the image is of a newer snapshot point");
    let mut check = ImageCheck::new(Table::is_outside_state);
    while let Some(frame) = image.frames.next().await {
        check.take(&frame.unwrap()).unwrap();
    }
    let image = check.finish().unwrap();
    assert!(image.state.dropped.is_empty());
    for due in done.iter().filter(|due| due.drop.dropped > 0) {
        let named = image.segments.iter().find(|segment| segment.first == due.drop.first.0).unwrap();
        assert_eq!(named.address.as_ref(), due.drop.from.0);
        // That file was removed, so a backup would need a newer image.
        assert_eq!(handle.segment_chunk(due.drop.first, due.drop.from, 0).await.unwrap(), None);
    }
    // A node that joins with this snapshot lacks those segments until it has applied the drops.
    world.register(4).await;
    world.start(4).await;
    handle.add_learner(NodeId(4), soon()).await.unwrap();
    world.agree(&[1, 4]).await;
    wait_until_closed(&world, 1).await;
    let joiner = world.handle(4);
    until("all segments are on this node", || joiner.audit_segments() == handle.audit_segments()).await;
    wait_until_dropped(&world, 4).await;
    assert_eq!(files(&world, 4), files(&world, 1));
    assert_recorded(&world, 4);
}
