//! Compression of segments begins with feature level 19, because older versions cannot read compressed files.

use only1mcp_domain::ids::AuditIndex;
use only1mcp_domain::limits::{RELEASE_17, RELEASE_36};
use only1mcp_storage::blob::BlobKind;
use only1mcp_storage::{SegmentCheck, Segments as _};

use crate::segments::{SEGMENT, events, start_learner, until, wait_for_purge, wait_for_segments};
use crate::world::World;

/// Returns how many of a node's segments an older version can read, and how many it cannot.
fn readable(world: &World, id: u64) -> (usize, usize) {
    let files = world.disks[&id].segments();
    let segments = files.addresses().unwrap().into_iter().filter(|address| BlobKind::of(address).is_none());
    let (old, new): (Vec<_>, Vec<_>) =
        segments.partition(|address| SegmentCheck::of_file(*address).run(&files).is_ok());
    (old.len(), new.len())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn raising_the_feature_level_compresses_old_and_fetched_segments() {
    let mut world = World::new(2).await;
    (world.segment_events, world.snapshot_every, world.keep) = (SEGMENT, 30, 5);
    world.can_compress = true;
    world.form().await;
    events(&mut world, 40).await;
    world.set(1, |settings| settings.feature_level = RELEASE_17).await;
    wait_for_segments(&world, 1).await;
    assert!(matches!(readable(&world, 1), (8.., 0)));
    let before = world.handle(1).audit_events(AuditIndex(1), 40).unwrap();

    world.set(1, |settings| settings.feature_level = RELEASE_36).await;
    until("every segment is compressed", || readable(&world, 1).0 == 0).await;
    assert_eq!(world.handle(1).audit_events(AuditIndex(1), 40).unwrap(), before);

    events(&mut world, 40).await;
    wait_for_purge(&world, 1).await;
    start_learner(&mut world, 2).await;
    world.agree(&[1, 2]).await;
    wait_for_segments(&world, 2).await;
    until("the learner's segments are compressed", || matches!(readable(&world, 2), (0, 16..))).await;
    assert_eq!(world.handle(2).audit_events(AuditIndex(1), 40).unwrap(), before);
}
