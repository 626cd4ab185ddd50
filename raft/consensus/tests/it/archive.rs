//! Old segments move to the archive. Everything can still be read, and nothing leaves a disk before the archive has it.

use std::sync::Arc;
use std::time::Duration;

use only1mcp_consensus::{ArchiveOptions, Handle};
use only1mcp_domain::audit::{ChainedEvent, Expired};
use only1mcp_domain::command::{Command, Secret32, Via};
use only1mcp_domain::ids::{AuditIndex, NodeId, TenantId};
use only1mcp_domain::limits::RELEASE_36;
use only1mcp_domain::time::TimestampMs;
use only1mcp_storage::Fault;
use only1mcp_storage::archive::MemArchive;
use only1mcp_storage::blob::BlobKind;

use crate::retention::{
    add_droppable_event, drop_due_payloads, pass_retention_days, until, wait_until_closed,
};
use crate::spender::{Spender, files_of_kind, read_costs};
use crate::world::{World, soon};

const DAY_MS: u64 = 24 * 3_600_000;
const AFTER_DAYS: u64 = 30;
const KEEP_REPLACED_DAYS: u64 = 2;
/// With a cache of no bytes, this many files are kept.
const CACHED_FILES_MIN: usize = 4;

struct Archived {
    world: World,
    spender: Spender,
    archive: Arc<MemArchive>,
}

impl Archived {
    async fn start(nodes: u64, segment_events: usize, batches: u64) -> Self {
        let (mut world, archive) = (World::new(nodes).await, Arc::new(MemArchive::default()));
        (world.segment_events, world.snapshot_every, world.keep) = (segment_events, 10, 2);
        world.level = RELEASE_36;
        world.archive = Some(ArchiveOptions {
            store: archive.clone(),
            after_ms: AFTER_DAYS * DAY_MS,
            keep_replaced_ms: KEEP_REPLACED_DAYS * DAY_MS,
            cache_bytes: 0,
            interval: Duration::from_millis(10),
        });
        world.form().await;
        let mut spender = Spender::start(&mut world).await;
        spender.spend(&mut world, batches).await;
        wait_until_closed(&world, 1).await;
        Self { world, spender, archive }
    }

    async fn age(&mut self, days: u64) {
        self.world.pass_days(days).await;
    }

    /// Waits until only the newest segment and its cost file are left on the node's disk.
    async fn wait_until_archived(&self, id: u64) {
        let (world, handle) = (&self.world, self.world.handle(id));
        wait_until_closed(world, id).await;
        until("all segments but the newest are archived", || {
            let costs = files_of_kind(world, id, Some(BlobKind::Costs));
            handle.history().archived + 1 == handle.audit_segments().0
                && (files_of_kind(world, id, None).len(), costs.len().max(1)) == (1, 1)
        })
        .await;
    }
}

async fn events(handle: &Handle) -> Vec<ChainedEvent> {
    handle.load_audit_events(AuditIndex(1), usize::MAX).await.unwrap()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn archived_events_and_costs_are_read_through_a_bounded_cache() {
    let mut cluster = Archived::start(1, 8, 30).await;
    let handle = cluster.world.handle(1);
    let before = events(&handle).await;
    cluster.age(AFTER_DAYS - 1).await;
    tokio::time::sleep(Duration::from_millis(100)).await;
    assert!(cluster.archive.content().objects.is_empty(), "the segments are too young");
    cluster.age(2).await;
    cluster.wait_until_archived(1).await;

    assert_eq!(events(&handle).await[..before.len()], before);
    cluster.spender.assert_complete(&handle).await;
    until("the cache is within its bound", || {
        let files = [None, Some(BlobKind::Costs)].map(|kind| files_of_kind(&cluster.world, 1, kind).len());
        files.iter().sum::<usize>() <= 2 + CACHED_FILES_MIN
    })
    .await;
    let is_plain = |object: &bytes::Bytes| object.windows(4).any(|bytes| bytes == b"acme");
    assert!(!cluster.archive.content().objects.values().any(is_plain));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_state_from_before_a_key_rotation_opens_exactly_its_own_segments() {
    let mut cluster = Archived::start(2, 8, 12).await;
    let handle = cluster.world.handle(1);
    let key = only1mcp_consensus::offline::archive_key(
        handle.state().cluster.as_ref().unwrap(),
        AuditIndex(u64::MAX),
    );
    let older = files_of_kind(&cluster.world, 1, None);
    let rotation = Command::RotateArchiveKey { number: 2, key: Secret32([3; 32]) };
    cluster.world.command(1, rotation, Via::Node(NodeId(1))).await;
    cluster.spender.spend(&mut cluster.world, 12).await;
    wait_until_closed(&cluster.world, 1).await;
    let (all, before) = (files_of_kind(&cluster.world, 1, None), events(&handle).await);
    cluster.age(AFTER_DAYS + 1).await;
    cluster.wait_until_archived(1).await;

    let mut segments = cluster.archive.content().objects.clone();
    segments.retain(|address, _| all.contains(address));
    assert!(!older.is_empty() && segments.len() > older.len());
    for (address, object) in &segments {
        assert_eq!(only1mcp_storage::object::unpack(&key, address, object).is_ok(), older.contains(address));
    }
    cluster.world.start_learner(2).await;
    cluster.world.agree(&[1, 2]).await;
    for id in [1, 2] {
        assert!(events(&cluster.world.handle(id)).await.starts_with(&before));
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn extended_a_new_node_downloads_only_indexes_and_can_prove_old_events() {
    let mut cluster = Archived::start(2, 512, 700).await;
    cluster.age(AFTER_DAYS + 1).await;
    cluster.wait_until_archived(1).await;
    cluster.spender.spend(&mut cluster.world, 170).await;
    cluster.wait_until_archived(1).await;
    let (first, downloads) = (cluster.world.handle(1), cluster.archive.content().downloads);
    assert_eq!(first.history().archived, 4);

    cluster.world.start_learner(2).await;
    let size = cluster.world.agree(&[1, 2]).await.chain.index.0;
    let second = cluster.world.handle(2);
    for handle in [&first, &second] {
        until("the tree covers the chain", || *handle.tree().size().borrow() >= size).await;
    }
    let indexes = || files_of_kind(&cluster.world, 2, Some(BlobKind::Index)).len();
    until("every segment has its index", || indexes() == 5).await;
    assert_eq!(cluster.archive.content().downloads, downloads + 4);
    assert_eq!(files_of_kind(&cluster.world, 2, None).len(), 1);
    assert_eq!(second.tree().at(size).unwrap(), first.tree().at(size).unwrap());
    let proof = second.prove(|tree| tree.inclusion(AuditIndex(5), size)).await.unwrap();
    assert_eq!(proof, first.tree().inclusion(AuditIndex(5), size).unwrap());
    cluster.spender.assert_complete(&second).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_tree_and_proofs_can_read_more_segments_than_the_cache_holds() {
    let mut cluster = Archived::start(1, 32, 450).await;
    let size = cluster.world.agree(&[1]).await.chain.index.0;
    assert!(size > 1_024 + 256, "a complete tile, and an open one of many segments: {size}");
    let tree = cluster.world.handle(1).tree();
    until("the tree covers the chain", || *tree.size().borrow() >= size).await;
    let expected = tree.inclusion(AuditIndex(5), size).unwrap();
    drop(tree);
    cluster.age(AFTER_DAYS + 1).await;
    cluster.wait_until_archived(1).await;

    cluster.world.kill(1).await;
    cluster.world.start(1).await;
    let handle = cluster.world.handle(1);
    until("the tree covers the chain again", || *handle.tree().size().borrow() >= size).await;
    assert_eq!(handle.prove(|tree| tree.inclusion(AuditIndex(5), size)).await.unwrap(), expected);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_failing_archive_keeps_files_on_disk_and_fails_reads_clearly() {
    let mut cluster = Archived::start(1, 8, 10).await;
    let (handle, archive) = (cluster.world.handle(1), cluster.archive.clone());
    archive.content().truncates = true;
    cluster.age(AFTER_DAYS + 1).await;
    until("an upload fails", || handle.history().archive_failures > 1).await;
    assert_eq!(handle.history().archived, 0, "an upload that does not read back does not count");
    archive.content().truncates = false;
    cluster.wait_until_archived(1).await;

    let first_event = async || handle.load_audit_events(AuditIndex(1), 1).await.unwrap_err().code();
    let objects = std::mem::take(&mut archive.content().objects);
    assert_eq!(first_event().await, "ARCHIVE_OBJECT_MISSING");
    // Each object is valid, but belongs to another address.
    archive.content().objects =
        objects.keys().copied().zip(objects.values().cloned().cycle().skip(1)).collect();
    assert_eq!(first_event().await, "ARCHIVE_OBJECT_DAMAGED");
    archive.content().unreachable = true;
    assert_eq!(first_event().await, "ARCHIVE_UNREACHABLE");
    let costs =
        read_costs(&handle, &TenantId::new("acme").unwrap(), TimestampMs(0), TimestampMs(u64::MAX)).await;
    assert_eq!(costs.unwrap_err().code(), "ARCHIVE_UNREACHABLE");
    cluster.spender.spend(&mut cluster.world, 10).await;
    wait_until_closed(&cluster.world, 1).await;

    cluster.world.kill(1).await;
    cluster.world.archive = None;
    cluster.world.start(1).await;
    let unconfigured = cluster.world.handle(1).load_audit_events(AuditIndex(1), 1).await;
    assert_eq!(unconfigured.unwrap_err().code(), "ARCHIVE_NOT_CONFIGURED");
}

/// The disk fails at the first write after the segments have become old, then at the second, and so on. Power is lost
/// each time.
// INVARIANT: P3, P6
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn extended_archiving_survives_a_crash_at_every_write() {
    let mut cluster = Archived::start(1, 8, 8).await;
    let before = events(&cluster.world.handle(1)).await;
    cluster.archive.content().unreachable = true;
    cluster.age(AFTER_DAYS + 1).await;
    cluster.world.handle(1).snapshot_now().await.unwrap();
    let disk = cluster.world.disks[&1].clone();
    let unarchived = disk.copy().unwrap();
    for writes in 0.. {
        cluster.world.power_loss(1, writes).await;
        disk.put_back(unarchived.clone());
        cluster.archive.content().objects.clear();
        cluster.archive.content().unreachable = true;
        cluster.world.start(1).await;
        cluster.world.tick(1).await;
        disk.fail_after(writes, Fault::Io);
        cluster.archive.content().unreachable = false;
        let (world, handle) = (&cluster.world, cluster.world.handle(1));
        let is_done = || handle.history().archived + 1 == handle.audit_segments().0;
        until("archiving ends or the disk fails", || disk.has_failed() || is_done()).await;
        if !world.disks[&1].has_failed() {
            assert!(writes >= 3, "{writes}");
            break;
        }
        cluster.world.power_loss(1, writes).await;
        disk.heal();
        cluster.world.start(1).await;
        cluster.world.tick(1).await;
        assert_eq!(events(&cluster.world.handle(1)).await[..before.len()], before);
        cluster.spender.assert_complete(&cluster.world.handle(1)).await;
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn retention_rewrites_archived_segments_and_deletes_the_old_objects_later() {
    let mut cluster = Archived::start(2, 5, 4).await;
    let key = cluster.world.handle(1).signer().unwrap().public();
    cluster.world.command(1, Command::SetSigningKey { node: NodeId(1), key }, Via::Node(NodeId(1))).await;
    cluster.world.start_learner(2).await;
    for _ in 0..12 {
        add_droppable_event(&mut cluster.world).await;
    }
    let before = events(&cluster.world.handle(1)).await;
    cluster.world.confirm_days(crate::retention::DAYS).await;
    pass_retention_days(&mut cluster.world, 1).await;
    cluster.wait_until_archived(1).await;

    let drops = drop_due_payloads(&mut cluster.world).await;
    let replaced: Vec<_> =
        drops.iter().map(|due| &due.drop).filter(|drop| drop.from != drop.address).collect();
    assert!(replaced.len() > 2, "{drops:?}");
    let has = |address| cluster.archive.content().objects.contains_key(address);
    until("the rewritten segments are archived", || replaced.iter().all(|drop| has(&drop.address))).await;
    assert!(has(&replaced[0].from), "backups may still refer to it");

    cluster.world.agree(&[1, 2]).await;
    let dropped: u64 = replaced.iter().map(|drop| u64::from(drop.dropped)).sum();
    for id in [1, 2] {
        let handle = cluster.world.handle(id);
        let deadline = soon();
        loop {
            let after = handle.load_audit_events(AuditIndex(1), usize::MAX).await.unwrap_or_default();
            if after.iter().filter(|event| Expired::parse(&event.bytes).is_some()).count() as u64 == dropped {
                assert!(before.iter().zip(&after).all(|(old, new)| old.hash == new.hash));
                break;
            }
            assert!(tokio::time::Instant::now() < deadline, "{} keeps the payloads", NodeId(id));
            tokio::time::sleep(Duration::from_millis(10)).await;
        }
    }
    // Later segments are archived even while deletions fail.
    cluster.archive.content().denies_deletion = true;
    let handle = cluster.world.handle(1);
    let earlier = handle.audit_segments().0;
    for _ in 0..12 {
        add_droppable_event(&mut cluster.world).await;
    }
    cluster.age(KEEP_REPLACED_DAYS.max(AFTER_DAYS) + 1).await;
    until("a later segment is archived", || handle.history().archived > earlier).await;
    let has = |address| cluster.archive.content().objects.contains_key(address);
    assert!(has(&replaced[0].from));
    cluster.archive.content().denies_deletion = false;
    until("the old objects are deleted", || replaced.iter().all(|drop| !has(&drop.from))).await;
    cluster.spender.assert_complete(&cluster.world.handle(2)).await;
}
