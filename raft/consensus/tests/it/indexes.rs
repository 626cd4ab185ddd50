//! Tests of the indexes of audit segments: building, repair, and removal after retention.

use only1mcp_domain::audit::decode;
use only1mcp_domain::command::Via;
use only1mcp_domain::ids::{AuditIndex, Digest};
use only1mcp_index::{Probe, Selector, Span};
use only1mcp_storage::blob::{BlobKind, write_blob};
use only1mcp_storage::{SegmentCopy, Segments};

use crate::fixture::principal;
use crate::retention::{
    add_droppable_event, cluster_with_segments, drop_due_payloads, pass_retention_days, until,
    wait_until_closed,
};
use crate::world::{World, segment_addresses};

fn index_addresses(files: &dyn Segments) -> Vec<Digest> {
    let is_index = |address: &Digest| matches!(BlobKind::of(address), Some((BlobKind::Index, _)));
    files.addresses().unwrap().into_iter().filter(is_index).collect()
}

/// Waits until node `id` has one index for each of its segments, and no other.
pub async fn wait_until_indexed(world: &World, id: u64) {
    let (handle, files) = (world.handle(id), world.disks[&id].segments());
    until("all segments are indexed", || {
        let segments = segment_addresses(&files);
        let wanted: Vec<_> = segments.iter().map(|address| BlobKind::Index.address_for(address)).collect();
        handle.audit_segments() == (wanted.len(), 0)
            && index_addresses(&files) == wanted
            && handle.audit_segments_unindexed() == 0
    })
    .await;
}

/// Returns the events in closed segments that the indexes of node `id` do not rule out.
pub fn candidates(world: &World, id: u64, probe: &Probe) -> Vec<u64> {
    let handle = world.handle(id);
    let mut left = Span { from: 1, to: (handle.audit_segments().0 * world.segment_events) as u64 };
    let mut found = Vec::new();
    while !left.is_empty() {
        let step = handle.audit_seek(probe, left, false);
        found.extend(step.read.from..=step.read.to);
        left = step.left.after(step.read.to, false);
    }
    found
}

/// Starts a cluster with one event about `rare` in a closed segment. Returns the index of that event.
async fn cluster(nodes: u64) -> (World, u64) {
    let mut world = cluster_with_segments(nodes, 30).await;
    world.command(1, principal("rare"), Via::ApiKey).await;
    let events = world.handle(1).audit_events(AuditIndex(1), 1_000).unwrap();
    let rare =
        events.iter().find(|event| decode(&event.bytes).unwrap().resource.id == "rare").unwrap().index.0;
    for _ in 0..world.segment_events {
        add_droppable_event(&mut world).await;
    }
    world.agree(&Vec::from_iter(1..=nodes)).await;
    wait_until_closed(&world, nodes).await;
    (world, rare)
}

fn about_rare() -> Probe {
    Selector::all_tenants().field("item", "rare").into()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn closed_and_fetched_segments_are_indexed() {
    let (mut world, rare) = cluster(1).await;
    let handle = world.handle(1);
    until("a purge", || handle.status().purged > 0).await;
    world.add_node(2);
    world.start_learner(2).await;
    world.agree(&[1, 2]).await;
    wait_until_closed(&world, 2).await;
    for id in 1..=2 {
        wait_until_indexed(&world, id).await;
        assert_eq!(candidates(&world, id, &about_rare()), [rare], "node {id}");
    }
}

/// A directory that an earlier version wrote has no indexes at all.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn missing_and_unusable_indexes_rule_nothing_out_and_are_rebuilt() {
    let (mut world, rare) = cluster(1).await;
    wait_until_indexed(&world, 1).await;
    let disk = world.disks[&1].clone();
    let (files, addresses) = (disk.segments(), index_addresses(&disk.segments()));
    let content = || Vec::from_iter(addresses.iter().map(|address| disk.segment_bytes(address)));
    let good = content();

    world.kill(1).await;
    addresses.iter().for_each(|address| files.remove(address, SegmentCopy::Whole).unwrap());
    files.append(&addresses[0], 0, b"the beginning of an interrupted write").unwrap();
    world.start(1).await;
    until("the indexes are built", || content() == good).await;
    wait_until_indexed(&world, 1).await;

    for (place, address) in addresses.iter().enumerate() {
        match place % 3 {
            0 => disk.corrupt_segment(address, 3),
            1 => write_blob(&files, address, &[200, 1, 2]).unwrap(),
            _ => files.remove(address, SegmentCopy::Whole).unwrap(),
        }
    }
    assert_eq!(candidates(&world, 1, &about_rare()).len(), addresses.len() * world.segment_events);
    until("the indexes are rebuilt", || content() == good).await;
    assert_eq!(candidates(&world, 1, &about_rare()), [rare]);
    assert_eq!(files.parts().unwrap(), []);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn retention_removes_the_index_of_dropped_payloads() {
    let (mut world, _) = cluster(1).await;
    pass_retention_days(&mut world, 1).await;
    wait_until_indexed(&world, 1).await;
    let assignments = Probe::from(Selector::all_tenants().field("kind", "ConfigurationChange"));
    let (before, files) = (candidates(&world, 1, &assignments), world.disks[&1].segments());
    let old = index_addresses(&files);
    let old_content =
        Vec::from_iter(old.iter().map(|address| world.disks[&1].segment_bytes(address).unwrap()));
    let drops = drop_due_payloads(&mut world).await;
    let rewritten = Vec::from_iter(drops.iter().map(|due| &due.drop).filter(|drop| drop.dropped > 0));
    let outdated = Vec::from_iter(rewritten.iter().map(|drop| BlobKind::Index.address_for(&drop.from)));
    let is_removed = || index_addresses(&files).iter().all(|address| !outdated.contains(address));
    until("the old indexes are removed", is_removed).await;
    wait_until_closed(&world, 1).await;
    wait_until_indexed(&world, 1).await;
    let after = candidates(&world, 1, &assignments);
    let gone = before.iter().filter(|index| !after.contains(index)).count();
    assert!(gone >= 10, "{before:?} {after:?}");

    // A crash may leave an outdated index, whole or in part.
    world.kill(1).await;
    for (place, (address, bytes)) in
        old.iter().zip(&old_content).filter(|(old, _)| outdated.contains(old)).enumerate()
    {
        files.append(address, 0, bytes).unwrap();
        if place % 2 == 0 {
            files.finish(address).unwrap();
        }
    }
    world.start(1).await;
    until("they are removed again", || is_removed() && files.parts().unwrap().is_empty()).await;
}
