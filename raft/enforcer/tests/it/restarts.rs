//! Tests of what a node finds of its earlier runs after a restart, and of answers from a far cluster.

use std::time::Duration;

use only1mcp_domain::activity::{CallOutcome, NoticeKind, Record};
use only1mcp_domain::ids::CallId;
use only1mcp_domain::model::Constraints;

use crate::world::{World, grant};

/// Returns how many admissions and how many completions of the call were sent to the cluster.
pub fn count_records(world: &World, call: CallId) -> (usize, usize) {
    let records = world.cluster.records.lock();
    let admitted = records.iter().filter(|record| matches!(record, Record::Admission(a) if a.call == call));
    let ended = records.iter().filter(|record| matches!(record, Record::Completion(c) if c.call == call));
    (admitted.count(), ended.count())
}

/// Returns for each restart that the cluster was notified of, in order, whether the journal was complete.
pub async fn restarts(world: &World, count: usize) -> Vec<bool> {
    let restarts = |world: &World| -> Vec<bool> {
        let records = world.cluster.records.lock();
        let complete = |record: &Record| match record {
            Record::Restarted { complete } => Some(*complete),
            _ => None,
        };
        records.iter().filter_map(complete).collect()
    };
    world.wait_until("the node has restarted", |_| restarts(world).len() >= count).await;
    restarts(world)
}

/// Once each batch waited for a round of its own. An answer then came after everything that had been journaled in small
/// pieces meanwhile, which took forty seconds. The same happened with many batches sent at a time when one was lost:
/// the others were sent again one a round, while more were made than arrived (seed 40084).
#[tokio::test(start_paused = true)]
async fn answers_from_a_far_cluster_take_few_rounds() {
    let world = World::new(|state| grant(state, "a", Constraints::default())).await;
    let digest = only1mcp_domain::ids::Digest([6; 32]);
    world.admit().await.unwrap().complete(CallOutcome::Success, digest, 1).await.unwrap();
    world.set_round_trip_ms(200);
    for number in 0..200 {
        if number == 20 {
            world.lose_next_batch();
        }
        let call = world.admit().await.unwrap();
        call.complete(CallOutcome::Success, digest, 1).await.unwrap();
        tokio::time::sleep(Duration::from_millis(10)).await;
    }
    let asked = tokio::time::Instant::now();
    world.admit().await.unwrap().sealed().await.unwrap();
    // Measured on the paused clock, which advances only while all tasks wait.
    let rounds = asked.elapsed().as_millis() / 200;
    assert!(rounds <= 5, "{rounds} rounds");
}

/// An older copy of the journal holds batches that a later incarnation has already sent. If they were sent again under
/// a new incarnation, the cluster could not recognize them.
#[tokio::test]
async fn old_journal_copy_sends_nothing_twice() {
    let mut world = World::new(|state| grant(state, "a", Constraints::default())).await;
    // After this call the node has permits in hand, and needs no cluster for the next one.
    let first = world.admit().await.unwrap();
    first.complete(CallOutcome::Success, only1mcp_domain::ids::Digest([6; 32]), 1).await.unwrap();
    world.cut_off();
    let open = world.admit().await.unwrap();
    let call = open.call();
    let copy = world.copy_journal();
    assert_eq!(count_records(&world, call), (0, 0), "it is only in the journal");

    world.crash().await;
    assert_eq!(restarts(&world, 2).await, [true, true]);
    assert_eq!(count_records(&world, call), (1, 1), "the restarted node sends it, with an unknown end");

    world.crash_with_journal(Some(copy)).await;
    assert_eq!(restarts(&world, 3).await, [true, true, false]);
    assert_eq!(count_records(&world, call), (1, 1));
}

/// A volume snapshot of a running node has open calls that the same incarnation completed later.
#[tokio::test]
async fn copy_of_a_running_journal_completes_no_call_twice() {
    let mut world = World::new(|state| grant(state, "a", Constraints::default())).await;
    let open = world.admit().await.unwrap();
    let (call, copy) = (open.call(), world.copy_journal());
    open.complete(CallOutcome::Success, only1mcp_domain::ids::Digest([6; 32]), 1).await.unwrap();
    world.wait_until("the call has ended", |_| count_records(&world, call) == (1, 1)).await;

    world.crash_with_journal(Some(copy)).await;
    assert_eq!(restarts(&world, 2).await, [true, false]);
    assert_eq!(count_records(&world, call), (1, 1));
}

#[tokio::test]
async fn key_notices_are_recorded() {
    let world = World::new(|state| grant(state, "a", Constraints::default())).await;
    world.enforcer.notice(NoticeKind::Keys, "a new one".to_owned());
    world.enforcer.notice(NoticeKind::Alarm, "then".to_owned());
    let is_recorded = |kind: NoticeKind| {
        let records = world.cluster.records.lock();
        records.iter().any(|record| matches!(record, Record::NodeNotice { kind: of, .. } if *of == kind))
    };
    world.wait_until("the second notice is recorded", |_| is_recorded(NoticeKind::Alarm)).await;
    assert!(is_recorded(NoticeKind::Keys));
}
