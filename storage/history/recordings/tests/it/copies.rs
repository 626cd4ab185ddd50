//! What survives a restart, a lost node and a damaged file, and what expires.

use std::time::Duration;

use only1mcp_cluster::RecordingSearch;
use only1mcp_domain::ids::{AuditIndex, PrincipalId, TenantId};
use only1mcp_domain::model::{CallPart, ClockRewind, Rewinds, Subject};
use only1mcp_domain::time::TimestampMs;
use tokio::time::{Instant, sleep};

use crate::world::{World, admission, settle};

#[tokio::test(start_paused = true)]
async fn recording_is_found_from_another_node_at_once_and_is_stored_encrypted() {
    let world = World::new();
    let (one, two) = (world.start(1), world.start(2));
    one.record(1, r#"{"to":"outsider@example.com"}"#);
    assert_eq!(two.read(1).await.unwrap().text, r#"{"to":"outsider@example.com"}"#);
    assert_eq!(two.read(2).await, Err(RecordingSearch::Missing));
    let stored = one.disk.segment_bytes(&one.files()[0]).unwrap();
    assert!(!stored.windows(8).any(|window| window == b"outsider"));
}

#[tokio::test(start_paused = true)]
async fn small_files_are_merged_and_outlive_every_original_node() {
    let world = World::new();
    let (one, two) = (world.start(1), world.start(2));
    for number in 0..70 {
        one.record(number, &number.to_string());
        one.recorder.close().await;
        // So the copying node sees some files before they are merged, and others only afterwards.
        sleep(Duration::from_secs(u64::from(number % 5) * 10)).await;
    }
    settle().await;
    assert_eq!((one.files().len(), two.files()), (4, one.files()), "64 + 4 + 1 + 1");
    let usage = one.recorder.usage();

    one.kill();
    world.remove(1);
    let three = world.start(3);
    settle().await;
    two.kill();
    world.remove(2);
    let three = world.start_on(3, three.kill(), (u64::MAX, u64::MAX));
    for number in 0..70 {
        assert_eq!(three.read(number).await.unwrap().text, number.to_string());
    }
    assert_eq!(three.recorder.usage(), usage);
}

#[tokio::test(start_paused = true)]
async fn what_a_crash_loses_is_unknown_until_the_node_answers_and_then_missing() {
    let world = World::new();
    let (one, two) = (world.start(1), world.start(2));
    one.record(1, "lost");
    let disk = one.kill();
    assert_eq!(two.read(1).await, Err(RecordingSearch::Incomplete));
    let _one = world.start_on(1, disk, (u64::MAX, u64::MAX));
    assert_eq!(two.read(1).await, Err(RecordingSearch::Missing));
}

#[tokio::test(start_paused = true)]
async fn damaged_file_is_replaced_by_a_copy() {
    let world = World::new();
    let (one, two) = (world.start(1), world.start(2));
    one.record(1, "kept");
    settle().await;
    one.disk.corrupt_segment(&one.files()[0], 100);
    assert_eq!(one.read(1).await.unwrap().text, "kept");
    settle().await;
    two.kill();
    assert_eq!(one.read(1).await.unwrap().text, "kept");
}

#[tokio::test(start_paused = true)]
async fn leaving_node_learns_whether_its_files_were_copied() {
    let world = World::new();
    let one = world.start(1);
    one.record(1, "last");
    one.recorder.close().await;
    let deadline = || Instant::now() + Duration::from_secs(60);
    assert!(!one.recorder.wait_until_copied(deadline()).await);
    let two = world.start(2);
    assert!(one.recorder.wait_until_copied(deadline()).await);
    assert_eq!(two.files(), one.files());
}

#[tokio::test(start_paused = true)]
async fn expired_recordings_are_deleted_unless_their_caller_is_held() {
    let world = World::new();
    let one = world.start(1);
    for (number, principal, expires_at_ms) in [(1, "ann", 1_000), (2, "ann", 1_001), (3, "bob", 1_000)] {
        one.recorder.record(
            &admission(number, ("acme", principal), expires_at_ms),
            CallPart::Arguments,
            "x",
            false,
        );
    }
    let bob = (TenantId::new("acme").unwrap(), PrincipalId::new("bob").unwrap());
    world.change(|state| {
        state.log_time = TimestampMs(1_000);
        state.subjects.insert(bob.clone(), Subject { hold: "case 1".into(), ..Subject::default() });
    });
    sleep(Duration::from_mins(61)).await;
    assert_eq!(one.read(1).await, Err(RecordingSearch::Missing));

    let two = world.start(2);
    settle().await;
    one.kill();
    assert!(two.read(2).await.is_ok() && two.read(3).await.is_ok(), "a new node gets held recordings too");
    world.change(|state| {
        state.log_time = TimestampMs(1_001);
        state.subjects.remove(&bob);
    });
    sleep(Duration::from_mins(61)).await;
    assert_eq!((two.files(), two.recorder.usage().bytes), (Vec::new(), 0));
}

#[tokio::test(start_paused = true)]
async fn file_that_is_merged_during_a_backup_is_still_exported() {
    let world = World::new();
    let one = world.start(1);
    one.record(0, "first");
    let listed = one.recorder.export_ids().await.unwrap();
    for number in 1..4 {
        one.record(number, "later");
        one.recorder.close().await;
    }
    assert!(!one.recorder.export_ids().await.unwrap().contains(&listed[0]));
    let exported = one.recorder.export(listed[0]).await.unwrap();
    one.kill();
    world.remove(1);

    let disk = world.start(2).kill();
    assert!(only1mcp_recordings::import(&disk.segments(), &exported[..30]).is_err());
    only1mcp_recordings::import(&disk.segments(), &exported).unwrap();
    assert_eq!(world.start_on(2, disk, (u64::MAX, u64::MAX)).read(0).await.unwrap().text, "first");
}

#[tokio::test(start_paused = true)]
async fn retention_of_a_misdated_recording_counts_from_the_rewind() {
    let day = |number: u64| TimestampMs(number * 86_400_000);
    // The last two were made after the rewind: one that this node's state lags behind, and one by a clock that stayed wrong.
    for (admitted, today, files) in [(41, 10, 1), (41, 11, 0), (14, 11, 1), (42, 11, 1)] {
        let world = World::new();
        let one = world.start(1);
        let mut call = admission(1, ("acme", "ann"), day(admitted + 10).0);
        call.observed_at = day(admitted);
        one.recorder.record(&call, CallPart::Arguments, "x", false);
        let rewind = ClockRewind { index: AuditIndex(9), from: day(41), to: day(1) };
        world.change(|state| {
            state.log_time = day(today);
            state.clock.rewinds = Rewinds(vec![rewind].into());
        });
        sleep(Duration::from_mins(61)).await;
        assert_eq!(one.files().len(), files, "admitted on day {admitted}, as of day {today}");
        one.kill();
    }
}

#[tokio::test(start_paused = true)]
async fn small_jump_does_not_prolong_retention() {
    let hour = |number: u64| TimestampMs(number * 3_600_000);
    let world = World::new();
    let one = world.start(1);
    let rewind = ClockRewind { index: AuditIndex(9), from: hour(6), to: hour(1) };
    // Equal dates: before the rewind, by a call that ran during it, and when that time has really come.
    for (number, index, now) in [(1, 8, 6), (2, 9, 1), (3, 10, 6)] {
        world.change(|state| {
            (state.chain.index, state.log_time) = (AuditIndex(index), hour(now));
            state.clock.rewinds = Rewinds([rewind].into()).until(AuditIndex(index));
        });
        let mut call = admission(number, ("acme", "ann"), hour(30).0);
        call.observed_at = hour(6);
        one.recorder.record(&call, CallPart::Arguments, "x", false);
        one.recorder.close().await;
    }
    for (now, files) in [(24, 3), (25, 1), (29, 1), (30, 0)] {
        world.change(|state| state.log_time = hour(now));
        sleep(Duration::from_mins(61)).await;
        assert_eq!(one.files().len(), files, "at hour {now}");
    }
}
