//! What is not recorded, and how that is reported.

use std::sync::atomic::Ordering;

use only1mcp_cluster::RecordingSearch;
use only1mcp_domain::model::CallPart;
use only1mcp_recordings::{Gap, QUEUE_BYTES_MAX};
use only1mcp_storage::{Fault, MemDisk, MemOptions};

use crate::world::{KEYLESS, Member, World, admission, settle};

fn gaps(member: &Member) -> Vec<(Gap, u64)> {
    member.recorder.gaps().into_iter().filter(|(_, count)| *count > 0).collect()
}

#[tokio::test(start_paused = true)]
async fn only_planned_parts_are_recorded_up_to_their_size() {
    let one = World::new().start(1);
    let fits = "x".repeat(1 << 20);
    one.record(1, &fits);
    one.record(2, &format!("{}é", &fits[1..]));
    one.recorder.record(&admission(3, ("acme", "ann"), u64::MAX), CallPart::Result, "{}", false);
    assert!(!one.read(1).await.unwrap().is_truncated());
    let cut = one.read(2).await.unwrap();
    assert_eq!((cut.is_truncated(), cut.text.len(), cut.bytes), (true, (1 << 20) - 1, (1 << 20) + 1));
    assert_eq!((one.recorder.stored(), gaps(&one)), (2, Vec::new()));
}

#[tokio::test(start_paused = true)]
async fn large_burst_is_split_into_files_that_fit_a_message() {
    let one = World::new().start(1);
    (0..5).for_each(|number| one.record(number, &"x".repeat(1 << 20)));
    one.recorder.close().await;
    let sizes: Vec<usize> =
        one.files().iter().map(|file| one.disk.segment_bytes(file).unwrap().len() >> 20).collect();
    assert_eq!(sizes, [3, 2]);
}

#[tokio::test(start_paused = true)]
async fn full_queue_drops_recordings_instead_of_waiting() {
    let one = World::new().start(1);
    // Each waiting recording counts 512 bytes more.
    let text = "x".repeat((1 << 20) - 512);
    (0..QUEUE_BYTES_MAX >> 20).for_each(|_| one.record(1, &text));
    assert!(gaps(&one).is_empty());
    one.record(2, "");
    assert_eq!(gaps(&one), [(Gap::QueueFull, 1)]);
    one.kill();
}

/// INVARIANT: P7
#[tokio::test(start_paused = true)]
async fn full_tenant_does_not_stop_others_and_nothing_is_evicted() {
    let world = World::new();
    let one = world.start_on(1, MemDisk::new(MemOptions::default()), (3_000, 1_500));
    let text = "x".repeat(1_000);
    for (number, tenant) in [(1, "acme"), (2, "acme"), (3, "acme"), (4, "globex"), (5, "globex")] {
        one.recorder.record(&admission(number, (tenant, "ann"), u64::MAX), CallPart::Arguments, &text, false);
    }
    settle().await;
    for (number, is_stored) in [(1, true), (2, true), (3, false), (4, true), (5, false)] {
        assert_eq!(one.read(number).await.is_ok(), is_stored, "{number}");
    }
    assert_eq!(*world.alarms.lock(), ["recordings were not stored: 1 store_full, 1 tenant_full"]);

    let two = world.start(2);
    two.record(6, "{}");
    settle().await;
    assert_eq!((one.files().len(), two.files().len()), (1, 2), "a full node copies nothing");
}

#[tokio::test(start_paused = true)]
async fn each_failure_is_counted_and_alarms_are_combined() {
    let world = World::new();
    let one = world.start(1);
    world.is_disk_low.store(true, Ordering::Relaxed);
    one.record(1, "{}");
    settle().await;
    world.is_disk_low.store(false, Ordering::Relaxed);
    assert_eq!(one.read(1).await, Err(RecordingSearch::Missing));

    one.recorder.record(&admission(2, ("acme", KEYLESS), u64::MAX), CallPart::Arguments, "{}", false);
    one.disk.fail_after(0, Fault::Full);
    one.record(3, "{}");
    settle().await;
    assert_eq!(gaps(&one), [(Gap::DiskLow, 1), (Gap::NoKey, 1), (Gap::WriteFailed, 1)]);
    assert_eq!(world.alarms.lock().len(), 1);
    one.recorder.close().await;
    assert_eq!(world.alarms.lock()[1], "recordings were not stored: 1 no_key, 1 write_failed");
}
