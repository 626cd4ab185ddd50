//! Tests of one node's deliveries: what is sent, and what happens when a receiver fails, hangs or redirects.

use std::collections::BTreeSet;
use std::sync::atomic::Ordering;

use only1mcp_domain::command::{Command, RecordCommand};
use only1mcp_domain::limits::{WEBHOOK_REQUESTS_MAX, WEBHOOK_REQUESTS_PER_TENANT_MAX};
use only1mcp_domain::model::{Budget, WebhookEvent};
use serde_json::json;

use crate::memory::{Memory, budget, eventually, other_tenant, tenant, webhook_secret};
use crate::receiver::{Answer, Receiver};

#[tokio::test]
async fn budget_levels_arrive_signed_in_order_and_once() {
    let memory = Memory::new();
    let node = memory.node(1);
    let receiver = Receiver::start(&[]).await;
    memory.webhook("w", &receiver.url, 1);
    for calls in [74, 1, 15, 9, 1, 5] {
        memory.spend(calls);
    }
    let received = receiver.wait(3).await;
    let levels: Vec<_> = received
        .iter()
        .map(|received| (received.json()["level"].clone(), received.json()["posted"].clone()))
        .collect();
    let expected = [("notice", "75"), ("warning", "90"), ("exceeded", "100")];
    assert_eq!(levels, expected.map(|(level, posted)| (json!(level), json!(posted))));
    for received in &received {
        assert!(received.is_signed_by(&webhook_secret()), "{received:?}");
        assert!(!received.is_signed_by("whsec_AAAA"));
        assert_eq!(received.header("content-type"), "application/json");
        let body = received.json();
        assert_eq!(body["id"], received.id());
        assert_eq!(body["event_hash"], received.id());
        assert_eq!((&body["tenant"], &body["kind"]), (&json!("acme"), &json!("budget_level")));
        assert_eq!((&body["limit"], &body["measure"]), (&json!("budget/b"), &json!("calls")));
        assert_eq!((&body["amount"], &body["period_end"]), (&json!("100"), &json!(null)));
        assert_eq!(body["event_hash"].as_str().unwrap().len(), 64);
    }
    let last = received[2].index();
    eventually("the log has the cursor", || memory.job("w").cursor.0 == last).await;
    assert_eq!(receiver.received().len(), 3, "no other event was sent");
    let metrics = memory.runner(0).metrics();
    assert_eq!((metrics.delivered, metrics.failed, metrics.held, metrics.failing), (3, 0, 1, 0));
    drop(node);
}

/// A budget level can also be reached without a call, when the limit is lowered.
#[tokio::test]
async fn lowering_a_limit_to_its_usage_sends_levels() {
    let memory = Memory::new();
    let _node = memory.node(1);
    let receiver = Receiver::start(&[]).await;
    memory.webhook("w", &receiver.url, 1);
    memory.spend(50);
    let lower = Budget { amount: 50, ..budget(tenant()) };
    memory.by_root(Command::Record(RecordCommand::PutBudget { budget: Box::new(lower), if_revision: None }));
    let received = receiver.wait(3).await;
    let bodies: Vec<_> = received.iter().map(|received| received.json()).collect();
    for (body, level) in bodies.iter().zip(["notice", "warning", "exceeded"]) {
        assert_eq!((&body["level"], &body["call"]), (&json!(level), &json!(null)));
        assert_eq!((&body["posted"], &body["amount"]), (&json!("50"), &json!("50")));
    }
}

#[tokio::test]
async fn failed_delivery_is_repeated_with_same_id_in_order() {
    let memory = Memory::new();
    let _node = memory.node(1);
    let receiver = Receiver::start(&[Answer::Status(500), Answer::Break]).await;
    memory.webhook("w", &receiver.url, 1);
    memory.spend(75);
    memory.spend(15);
    receiver.wait(1).await;
    eventually("the log has the reason of the failure", || memory.job("w").last_error == "answered HTTP 500")
        .await;
    assert_eq!(memory.job("w").attempts, 1);
    let received = receiver.wait(4).await;
    let ids: Vec<&str> = received.iter().map(|received| received.id()).collect();
    assert!(ids[0] == ids[1] && ids[1] == ids[2] && ids[2] != ids[3], "{ids:?}");
    assert!(
        received[0].body == received[1].body && received[1].body == received[2].body,
        "a repetition has the same body"
    );
    eventually("both events are delivered", || memory.job("w").cursor.0 == received[3].index()).await;
    assert_eq!((memory.job("w").attempts, memory.job("w").last_error.as_str()), (0, ""));
    let metrics = memory.runner(0).metrics();
    assert_eq!((metrics.delivered, metrics.failed, metrics.failing), (2, 2, 0));
}

#[tokio::test]
async fn extended_slow_answer_counts_and_missing_answer_times_out() {
    let memory = Memory::new();
    let _node = memory.node(1);
    let receiver = Receiver::start(&[Answer::Late(1_500, 200), Answer::Hang]).await;
    memory.webhook("w", &receiver.url, 1);
    memory.spend(75);
    let slow = receiver.wait(1).await[0].index();
    eventually("the slow answer counts", || memory.job("w").cursor.0 == slow).await;
    assert_eq!(receiver.received().len(), 1);
    memory.spend(15);
    let received = receiver.wait(3).await;
    assert_eq!(received[1].id(), received[2].id());
    assert_eq!(memory.job("w").last_error, "did not answer within 15 s");
}

#[tokio::test]
async fn redirect_counts_as_a_failure() {
    let memory = Memory::new();
    let _node = memory.node(1);
    let elsewhere = Receiver::start(&[]).await;
    let receiver = Receiver::start(&[Answer::Redirect(elsewhere.url.clone()), Answer::Status(404)]).await;
    memory.webhook("w", &receiver.url, 1);
    memory.spend(75);
    receiver.wait(3).await;
    eventually("the event is accepted in the end", || {
        memory.job("w").attempts == 0 && memory.job("w").cursor.0 > 3
    })
    .await;
    assert!(elsewhere.received().is_empty());
    assert_eq!(memory.runner(0).metrics().failed, 2);
}

/// No more than `limits::WEBHOOK_ANSWER_BYTES_MAX` is read of an endless answer. The second answer is empty, and so
/// below the limit.
#[tokio::test]
async fn webhook_answer_bytes_max() {
    let memory = Memory::new();
    let _node = memory.node(1);
    let receiver = Receiver::start(&[Answer::MissingExpiry]).await;
    memory.webhook("w", &receiver.url, 1);
    memory.spend(75);
    let index = receiver.wait(1).await[0].index();
    eventually("the event is accepted", || memory.job("w").cursor.0 == index).await;
    memory.spend(25);
    receiver.wait(2).await;
}

#[tokio::test]
async fn unavailable_receiver_delays_no_other_and_loses_nothing() {
    let memory = Memory::new();
    let _node = memory.node(1);
    let (down, up) = (Receiver::start(&[]).await, Receiver::start(&[]).await);
    down.set_default_answer(Answer::Status(503));
    memory.webhook("down", &down.url, 1);
    memory.webhook("up", &up.url, 1);
    for calls in [75, 15, 10] {
        memory.spend(calls);
    }
    up.wait(3).await;
    eventually("the metrics count the failing webhook", || memory.runner(0).metrics().failing == 1).await;
    assert!(memory.runner(0).metrics().lag > 0);
    down.set_default_answer(Answer::Status(200));
    let last = up.received()[2].index();
    eventually("all events arrive", || memory.job("down").cursor.0 == last).await;
    let ids: BTreeSet<String> = down.received().iter().map(|received| received.id().to_owned()).collect();
    assert_eq!(ids, up.received().iter().map(|received| received.id().to_owned()).collect());
}

#[tokio::test]
async fn webhook_filters_events_and_keeps_cursor_while_disabled() {
    let memory = Memory::new();
    let _node = memory.node(1);
    let (overruns, levels) = (Receiver::start(&[]).await, Receiver::start(&[]).await);
    memory.webhook("overruns", &overruns.url, 1);
    memory.change("overruns", |webhook| webhook.events = vec![WebhookEvent::Overrun]);
    memory.webhook("levels", &levels.url, 1);
    memory.change("levels", |webhook| webhook.enabled = false);
    for calls in [75, 15, 10] {
        memory.spend(calls);
    }
    memory.change("levels", |webhook| webhook.enabled = true);
    levels.wait(3).await;
    assert!(overruns.received().is_empty());
}

/// A node with a stale state may have lost the singleton job without noticing.
#[tokio::test]
async fn a_stale_node_sends_nothing() {
    let memory = Memory::new();
    let node = memory.node(1);
    node.fresh.store(false, Ordering::SeqCst);
    let (receiver, other) = (Receiver::start(&[]).await, Receiver::start(&[]).await);
    memory.webhook("w", &receiver.url, 1);
    memory.spend(75);
    // The delivery by another node shows that enough time has passed.
    let _second = memory.node(2);
    memory.webhook("other", &other.url, 2);
    memory.spend(15);
    other.wait(1).await;
    assert!(receiver.received().is_empty());
    node.fresh.store(true, Ordering::SeqCst);
    receiver.wait(2).await;
}

/// The singleton job may be another node's by the time a request slot is free.
#[tokio::test]
async fn node_that_becomes_stale_while_it_waits_for_a_slot_sends_nothing() {
    let memory = Memory::new();
    let node = memory.node(1);
    let (slow, other) = (Receiver::start(&[]).await, Receiver::start(&[]).await);
    slow.set_default_answer(Answer::Gated);
    for number in 0..2 * WEBHOOK_REQUESTS_PER_TENANT_MAX {
        memory.webhook(&format!("w{number}"), &slow.url, 1);
    }
    memory.spend(75);
    slow.wait(WEBHOOK_REQUESTS_PER_TENANT_MAX).await;
    node.fresh.store(false, Ordering::SeqCst);
    slow.open_gate();
    // The delivery by another node shows that enough time has passed.
    let _second = memory.node(2);
    memory.webhook("other", &other.url, 2);
    memory.spend(15);
    other.wait(1).await;
    assert_eq!(slow.received().len(), WEBHOOK_REQUESTS_PER_TENANT_MAX);
    node.fresh.store(true, Ordering::SeqCst);
    slow.wait(2 * WEBHOOK_REQUESTS_PER_TENANT_MAX).await;
}

/// Without a slot of its own for each tenant, receivers that never answer could occupy all slots of the node.
/// INVARIANT: P7
#[tokio::test]
async fn slow_receivers_delay_only_their_own_tenant() {
    let memory = Memory::new();
    let _node = memory.node(1);
    let (slow, quick) = (Receiver::start(&[]).await, Receiver::start(&[]).await);
    slow.set_default_answer(Answer::Gated);
    for number in 0..2 * WEBHOOK_REQUESTS_MAX {
        memory.webhook(&format!("w{number}"), &slow.url, 1);
    }
    memory.spend(75);
    assert_eq!(slow.wait(WEBHOOK_REQUESTS_PER_TENANT_MAX).await.len(), WEBHOOK_REQUESTS_PER_TENANT_MAX);
    memory.webhook_of(other_tenant(), "w", &quick.url, 1);
    for calls in [75, 15, 10] {
        memory.spend_of(other_tenant(), calls);
    }
    quick.wait(3).await;
    assert_eq!(
        slow.received().len(),
        WEBHOOK_REQUESTS_PER_TENANT_MAX,
        "the tenant's other requests wait for a slot"
    );
    slow.open_gate();
    slow.wait(2 * WEBHOOK_REQUESTS_MAX).await;
}
