//! Tests of what the Standard Webhooks specification requires of a sender: unique message ids, overlapping secrets,
//! requested pauses, and receivers that want no more requests.

use std::collections::BTreeSet;

use only1mcp_domain::audit::Severity;
use only1mcp_domain::command::Secret32;
use only1mcp_domain::secret::format_webhook_secret;

use crate::memory::{Memory, eventually, webhook_secret};
use crate::receiver::{Answer, Receiver};

/// An event's index cannot be the id, because a restored cluster gives it to another event.
#[tokio::test]
async fn message_id_is_unique_to_event_and_cluster() {
    let mut ids = BTreeSet::new();
    // Both clusters begin alike, as before and after a restore. Only the event differs.
    for first in [75, 76] {
        let memory = Memory::new();
        let _node = memory.node(1);
        let receiver = Receiver::start(&[Answer::Status(500)]).await;
        memory.webhook("w", &receiver.url, 1);
        memory.spend(first);
        let received = receiver.wait(2).await;
        assert_eq!(received[0].id(), received[1].id(), "a repetition keeps the id");
        let body = received[0].json();
        assert_eq!(body["id"], received[0].id());
        assert_eq!(body["event_hash"], received[0].id());
        assert!(body["audit_index"].is_u64() && body["timestamp"] == body["at"], "{body}");
        assert!(!received[0].id().contains('.'), "full stops separate the parts of the signed text");
        ids.insert((received[0].id().to_owned(), body["audit_index"].as_u64()));
    }
    let indexes: BTreeSet<_> = ids.iter().map(|(_, index)| index).collect();
    assert_eq!((ids.len(), indexes.len()), (2, 1), "the same index, and another id: {ids:?}");
}

#[tokio::test]
async fn gone_receiver_disables_webhook_until_enabled_again() {
    let memory = Memory::new();
    let _node = memory.node(1);
    let receiver = Receiver::start(&[Answer::Status(500), Answer::Status(410)]).await;
    memory.webhook("w", &receiver.url, 1);
    memory.spend(75);
    eventually("the webhook is disabled", || !memory.stored("w").enabled).await;
    let disabled = memory.stored("w").disabled.unwrap();
    assert_eq!(disabled.why, "answered HTTP 410: it says that it is gone");
    let event = memory.events_of("w").pop().unwrap();
    assert_eq!((event.action.as_str(), event.severity), ("webhook.disable", Severity::Warning));
    assert_eq!(event.details[0], ("why".to_owned(), disabled.why));
    eventually("no node delivers to the webhook", || memory.runner(0).metrics().held == 0).await;
    memory.spend(15);
    // The delivery to another webhook shows that enough time has passed.
    let other = Receiver::start(&[]).await;
    memory.webhook("other", &other.url, 1);
    memory.spend(10);
    other.wait(1).await;
    assert_eq!(receiver.received().len(), 2);

    memory.change("w", |webhook| webhook.enabled = true);
    assert_eq!(memory.stored("w").disabled, None);
    let received = receiver.wait(5).await;
    assert_eq!(received[2].id(), received[1].id(), "delivery continues with the event that was not accepted");
    let levels: Vec<_> = received[2..].iter().map(|received| received.json()["level"].clone()).collect();
    assert_eq!(levels, ["notice", "warning", "exceeded"]);
}

/// Meanwhile a receiver that asks for no pause gets its third request.
#[tokio::test]
async fn requested_pause_is_respected() {
    for (status, header) in [(429, "retry-after: 600"), (503, "Retry-After: Fri, 15 Jan 2027 08:10:00 GMT")] {
        let memory = Memory::new();
        let _node = memory.node(1);
        let (busy, other) = (Receiver::start(&[]).await, Receiver::start(&[]).await);
        busy.set_default_answer(Answer::With(status, header.to_owned()));
        other.set_default_answer(Answer::Status(status));
        memory.webhook("busy", &busy.url, 1);
        memory.webhook("other", &other.url, 1);
        memory.spend(75);
        busy.wait(1).await;
        other.wait(3).await;
        assert_eq!(busy.received().len(), 1, "{header}");
        let why = format!("answered HTTP {status}: it asks for a pause of 600 s");
        assert_eq!(memory.job("busy").last_error, why);
    }
}

#[tokio::test]
async fn replaced_secret_also_signs_until_it_expires() {
    let memory = Memory::new();
    let _node = memory.node(1);
    let receiver = Receiver::start(&[]).await;
    memory.webhook("w", &receiver.url, 1);
    let new = Secret32([7; 32]);
    let (old_secret, new_secret) = (webhook_secret(), format_webhook_secret(&new));
    memory.replace_key("w", new, 60_000);
    memory.spend(75);
    let both = receiver.wait(1).await.remove(0);
    assert!(both.is_signed_by(&old_secret) && both.is_signed_by(&new_secret), "{both:?}");
    assert_eq!(both.header("webhook-signature").split(' ').count(), 2);
    memory.advance_clock(60_000);
    memory.spend(15);
    let last = receiver.wait(2).await.remove(1);
    assert!(!last.is_signed_by(&old_secret) && last.is_signed_by(&new_secret), "{last:?}");
    assert_eq!(last.header("webhook-signature").split(' ').count(), 1);
}

/// Receivers refuse a request with an old timestamp, because it may be a replay.
#[tokio::test]
async fn each_attempt_has_its_own_timestamp() {
    let memory = Memory::new();
    let _node = memory.node(1);
    let receiver = Receiver::start(&[Answer::Status(500)]).await;
    memory.webhook("w", &receiver.url, 1);
    memory.spend(75);
    receiver.wait(1).await;
    memory.advance_clock(3_600_000);
    let received = receiver.wait(2).await;
    let times: Vec<u64> =
        received.iter().map(|received| received.header("webhook-timestamp").parse().unwrap()).collect();
    assert_eq!(times[1] - times[0], 3_600);
    assert!(received[1].is_signed_by(&webhook_secret()));
}
