//! Tests of how one node drops payloads: a segment that comes back is dropped from again, and a fetch that ends too
//! late leaves no file.

use std::sync::Arc;

use only1mcp_domain::State;
use only1mcp_domain::audit::{
    self, AuditEvent, ChainHead, ChainedEvent, DropRule, EventActor, EventKind, EventOutcome, EventResource,
    RetentionClass, Severity,
};
use only1mcp_domain::ids::{AuditIndex, Digest, NodeId, TenantId};
use only1mcp_domain::model::{AppliedDrop, PayloadDrop};
use only1mcp_domain::time::TimestampMs;
use only1mcp_storage::{
    FileKind, MemDisk, MemOptions, SegmentCopy, SegmentDraft, SegmentEntry, SegmentName, SegmentWriter,
    Segments as _,
};

use super::catalog::ChainedSegment;
use super::expire::{PayloadDropper, rewrite};
use super::fetch::remove_if_replaced;
use super::import::StoredHistory;
use super::manifest::Trail;

const EVENTS: u64 = 4;

fn event(number: u64) -> AuditEvent {
    AuditEvent {
        kind: EventKind::AccessGranted,
        severity: Severity::Info,
        tenant: TenantId::new("acme").unwrap(),
        actor: EventActor { tenant: "acme".into(), id: "ann".into(), via: "api_key".into() },
        impersonator: None,
        action: "tools/call".into(),
        resource: EventResource { kind: "tool".into(), id: format!("planted-{number}") },
        outcome: EventOutcome::Success,
        reason: String::new(),
        call: None,
        decision: None,
        revision: None,
        node: NodeId(1),
        observed_at: TimestampMs(number),
        log_time: TimestampMs(number),
        request_id: String::new(),
        session_id: String::new(),
        ip_address: None,
        user_agent: String::new(),
        geo_location: None,
        before_state: None,
        after_state: None,
        diff: None,
        details: Vec::new(),
        personal: Vec::new(),
        signature: None,
    }
}

/// Writes the segment as it was when it was closed.
fn close_segment(disk: &MemDisk) -> SegmentName {
    let mut head = ChainHead::default();
    let events: Vec<ChainedEvent> = (1..=EVENTS).map(|n| head.append(audit::encode(&event(n)))).collect();
    let mut draft = SegmentDraft::after(ChainHead::default(), 4).unwrap();
    events.iter().for_each(|event| draft.add(event).unwrap());
    let plan = draft.finish().unwrap();
    let (name, files) = (plan.name, disk.segments());
    let mut writer = SegmentWriter::begin(&files, plan).unwrap();
    events.iter().for_each(|event| writer.add(event).unwrap());
    writer.finish().unwrap();
    name
}

struct World {
    disk: MemDisk,
    trail: Trail,
    old: ChainedSegment,
    new: SegmentName,
    drops: [Arc<AppliedDrop>; 1],
}

/// A trail of one segment, and an entry that drops all its payloads.
async fn world() -> World {
    let disk = MemDisk::new(MemOptions::default());
    let name = close_segment(&disk);
    let trail =
        Trail::new(Arc::new(disk.engine()), Arc::new(disk.segments()), 4, vec![SegmentEntry::new(name)]);
    let old = ChainedSegment { name, before: Digest::default() };
    let rule = DropRule { classes: vec![RetentionClass::Default], ..DropRule::default() };
    let made = rewrite(&trail, old, &rule, 1).await.unwrap();
    let new = made.name;
    let drop = PayloadDrop {
        first: name.first,
        last: name.last,
        number: 1,
        from: name.address,
        address: new.address,
        bytes: new.bytes,
        rule,
        newest: TimestampMs(EVENTS),
        dropped: made.dropped(),
        digest: made.digest,
        costs: None,
    };
    assert_eq!((u64::from(drop.dropped), drop.address == drop.from), (EVENTS, false));
    World { disk, trail, old, new, drops: [Arc::new(AppliedDrop { drop, record: AuditIndex(9) })] }
}

impl World {
    /// Checks that only the file without payloads is left.
    fn assert_dropped(&self) {
        let files = self.disk.segments();
        assert_eq!(files.addresses().unwrap(), [self.new.address]);
        assert!(files.parts().unwrap().is_empty());
        assert!(self.trail.is_current(&self.new));
        let read = files.read(&self.new.address, SegmentCopy::Whole, 0, usize::MAX).unwrap();
        assert!(!read.windows(7).any(|bytes| bytes == b"planted"));
    }
}

#[tokio::test]
async fn payloads_restored_by_a_snapshot_are_dropped_again() {
    let world = world().await;
    let mut dropper = PayloadDropper::default();
    for _ in 0..2 {
        assert!(dropper.apply_drops(&world.trail, world.drops.iter()).await.unwrap());
        world.assert_dropped();
        // From a member that had not dropped the payloads yet.
        close_segment(&world.disk);
        world.trail.replace(&world.new, world.old.name, TimestampMs(0)).unwrap();
    }
}

#[tokio::test]
async fn partly_fetched_old_files_are_removed() {
    let world = world().await;
    let files = world.disk.segments();
    files.append(&world.old.name.address, 0, b"planted words of a part").unwrap();
    assert!(PayloadDropper::default().apply_drops(&world.trail, world.drops.iter()).await.unwrap());
    world.assert_dropped();
    // A fetch of the old file ends only now.
    close_segment(&world.disk);
    let file = |name| SegmentEntry::new(name).file(FileKind::Events, world.old.before).unwrap();
    remove_if_replaced(&world.trail, &file(world.old.name));
    world.assert_dropped();
    // The current file is not removed.
    remove_if_replaced(&world.trail, &file(world.new));
    world.assert_dropped();
}

#[tokio::test]
async fn a_segment_keeps_its_age_when_its_payloads_are_dropped() {
    let (world, mut state) = (world().await, State::default());
    assert_eq!(world.trail.newest_time(&state, &world.old.name).unwrap(), TimestampMs(EVENTS));
    state.dropped.insert((world.new.first, 1), Arc::clone(&world.drops[0]));
    assert!(PayloadDropper::default().apply_drops(&world.trail, world.drops.iter()).await.unwrap());
    world.assert_dropped();
    assert_eq!(world.trail.newest_time(&state, &world.new).unwrap(), TimestampMs(EVENTS));
}

#[tokio::test]
async fn import_from_an_older_backup_brings_no_payload_back() {
    let (backup, mut state) = (world().await, State::default());
    state.dropped.insert((backup.new.first, 1), Arc::clone(&backup.drops[0]));
    let history = StoredHistory { state, entries: vec![SegmentEntry::new(backup.new)] };
    let (file, node) = (history.files()[0], MemDisk::new(MemOptions::default()).segments());
    assert!(!history.import(&file, &node, &node).unwrap());
    assert!(history.import(&file, &backup.disk.segments(), &node).unwrap());
    assert_eq!(node.addresses().unwrap(), [backup.new.address]);
}

#[tokio::test]
async fn damaged_copy_in_a_backup_replaces_nothing() {
    let (node, backup) = (world().await, MemDisk::new(MemOptions::default()).segments());
    let history = StoredHistory { state: State::default(), entries: vec![SegmentEntry::new(node.old.name)] };
    let (file, files) = (history.files()[0], node.disk.segments());
    let mut content = files.read(&file.address, SegmentCopy::Whole, 0, usize::MAX).unwrap();
    content[200] ^= 1;
    backup.append(&file.address, 0, &content).unwrap();
    backup.finish(&file.address).unwrap();
    assert!(history.import(&file, &backup, &files).is_err());
    file.check(&files, SegmentCopy::Whole).unwrap();
    assert!(files.parts().unwrap().is_empty());
}
