//! Tests of a singleton job that moves from one node to another: every event arrives, and only the present holder advances the
//! cursor.

use std::collections::BTreeSet;
use std::sync::atomic::Ordering;

use crate::memory::{Memory, eventually};
use crate::receiver::{Answer, Receiver};

#[tokio::test]
async fn delivery_under_an_old_assignment_does_not_advance_cursor() {
    let memory = Memory::new();
    let (_first, _second) = (memory.node(1), memory.node(2));
    let receiver = Receiver::start(&[Answer::Gated]).await;
    memory.webhook("w", &receiver.url, 1);
    memory.spend(75);
    let start = memory.job("w").cursor;
    let id = receiver.wait(1).await[0].id().to_owned();
    // The leader has not heard from node 1 for a long time, and reassigns the singleton job while node 1 waits for the answer.
    let fence = memory.assign("w", 2);
    let received = receiver.wait(2).await;
    assert_eq!(received[1].id(), id, "node 2 begins at the cursor and repeats the event");
    receiver.open_gate();
    eventually("node 2 advances the cursor", || memory.job("w").cursor.0 == received[1].index()).await;
    assert!(memory.job("w").cursor > start && memory.job("w").assigned_at == fence);
    memory.spend(15);
    assert_eq!(receiver.wait(3).await.len(), 3);
    eventually("node 1 has ended its worker", || memory.runner(0).metrics().held == 0).await;
}

#[tokio::test]
async fn next_holder_repeats_deliveries_missing_in_the_log() {
    let memory = Memory::new();
    let (first, _second) = (memory.node(1), memory.node(2));
    let receiver = Receiver::start(&[]).await;
    memory.webhook("w", &receiver.url, 1);
    first.cut_off.store(true, Ordering::SeqCst);
    memory.spend(75);
    receiver.wait(1).await;
    memory.spend(15);
    memory.assign("w", 2);
    let received = receiver.wait(3).await;
    let ids: BTreeSet<&str> = received.iter().map(|received| received.id()).collect();
    assert_eq!(
        (received[0].id() == received[1].id(), ids.len()),
        (true, 2),
        "the first event came twice, with the same id"
    );
    eventually("the log has the cursor", || memory.job("w").cursor.0 == received[2].index()).await;
}

#[tokio::test]
async fn extended_delivery_that_panics_is_restarted() {
    let (memory, supervisor) = (Memory::new(), only1mcp_cluster::Supervisor::default());
    supervisor.inject_panic("webhook");
    let _node = memory.supervised_node(1, supervisor.clone());
    let receiver = Receiver::start(&[]).await;
    memory.webhook("w", &receiver.url, 1);
    memory.spend(75);
    receiver.wait(1).await;
    assert_eq!(supervisor.health()["webhook"].restarts, 1);
}
