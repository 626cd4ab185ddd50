//! Notices that a receiver refuses, and the names of people in notices.

use std::sync::Arc;

use only1mcp_domain::ids::{PrincipalId, RecordId, TenantId};
use only1mcp_domain::model::{Incident, Principal, Sink, SinkType};
use parking_lot::Mutex;
use serde_json::json;

use crate::memory::{Memory, eventually};
use crate::node::{HOUR_MS, sink};
use crate::receiver::{Answer, Receiver};

/// PagerDuty, where status 400 is final.
struct Pager {
    memory: Arc<Memory>,
    sink: Sink,
    accepted: Arc<Mutex<Vec<String>>>,
}

impl Pager {
    /// `status` gets the summary of each request.
    async fn start(mut status: impl FnMut(&str) -> u16 + Send + 'static) -> Self {
        let accepted = Arc::<Mutex<Vec<String>>>::default();
        let log = accepted.clone();
        let receiver = Receiver::with(move |request| {
            let summary = request.json()["payload"]["summary"].as_str().unwrap().to_owned();
            let status = status(&summary);
            log.lock().extend((status == 202).then_some(summary));
            Answer::Status(status)
        })
        .await;
        let sink = Sink { url: receiver.origin.clone(), secret: "key".into(), ..sink(SinkType::PagerDuty) };
        Self { memory: Memory::with_sink(&sink), sink, accepted }
    }

    fn accepted(&self) -> Vec<String> {
        self.accepted.lock().clone()
    }

    /// Returns the sink's last error.
    async fn deliver(&self, titles: &[&str]) -> String {
        self.memory.fire(titles).await;
        self.memory.deliver(&self.sink).await
    }
}

#[tokio::test]
async fn refused_notices_do_not_block_later_ones() {
    let pager = Pager::start(|summary| if summary.ends_with("bad") { 400 } else { 202 }).await;
    let remark = pager.deliver(&["a bad", "b bad", "c", "d bad", "e", "f"]).await;
    assert_eq!(pager.accepted(), ["c", "e", "f"]);
    assert!(remark.starts_with("dropped the notice in event") && remark.contains("HTTP 400"), "{remark}");
}

#[tokio::test]
async fn notice_that_arrives_after_a_refusal_is_delivered() {
    let pager = Pager::start(|summary| if summary == "bad" { 400 } else { 202 }).await;
    pager.memory.fire(&["bad"]).await;
    pager.memory.assign_job(pager.sink.job(), 1);
    eventually("the refusal is reported", || {
        pager.memory.state().singleton_jobs[&pager.sink.job()].attempts > 0
    })
    .await;
    pager.memory.say(["later"]);
    eventually("the later notice arrives", || pager.accepted() == ["later"]).await;
}

#[tokio::test]
async fn receiver_that_refuses_all_gets_all_in_order_once_it_recovers() {
    let mut rounds = 0;
    let pager = Pager::start(move |summary| {
        rounds += u32::from(summary == "a");
        if rounds > 1 { 202 } else { 400 }
    })
    .await;
    assert_eq!(pager.deliver(&["a", "b", "c"]).await, "");
    assert_eq!(pager.accepted(), ["a", "b", "c"]);
}

#[tokio::test]
async fn receiver_that_recovers_at_a_later_notice_loses_none() {
    let mut has_recovered = false;
    let pager = Pager::start(move |summary| {
        has_recovered |= summary == "c";
        if has_recovered { 202 } else { 400 }
    })
    .await;
    assert_eq!(pager.deliver(&["a", "b", "c", "d"]).await, "");
    assert_eq!(pager.accepted(), ["c", "a", "b", "d"]);
}

#[tokio::test]
async fn bad_notice_does_not_block_one_that_was_refused_during_an_outage() {
    let mut rounds = 0;
    let pager = Pager::start(move |summary| {
        rounds += u32::from(summary == "bad");
        if rounds > 1 && summary != "bad" { 202 } else { 400 }
    })
    .await;
    pager.deliver(&["bad", "first", "second"]).await;
    assert_eq!(pager.accepted(), ["second", "first"]);
}

#[tokio::test]
async fn trigger_is_not_sent_after_its_resolution() {
    let mut has_recovered = false;
    let pager = Pager::start(move |summary| {
        has_recovered |= summary == "Resolved: a";
        if has_recovered { 202 } else { 400 }
    })
    .await;
    pager.memory.fire(&["a"]).await;
    pager.memory.advance_clock(HOUR_MS);
    pager.memory.wait_for_notices(2).await;
    let remark = pager.memory.deliver(&pager.sink).await;
    assert_eq!(pager.accepted(), ["Resolved: a"]);
    assert!(remark.contains("a later notice of its alert was delivered first"), "{remark}");
}

#[tokio::test]
async fn temporary_failure_keeps_the_order() {
    let mut statuses = [503].into_iter();
    let pager = Pager::start(move |_| statuses.next().unwrap_or(202)).await;
    pager.deliver(&["a", "b"]).await;
    assert_eq!(pager.accepted(), ["a", "b"]);
}

#[tokio::test]
async fn incident_opens_updates_and_closes_one_ticket() {
    let receiver = Receiver::with(|_| Answer::Status(202)).await;
    let sink = Sink { url: receiver.origin.clone(), secret: "key".into(), ..sink(SinkType::PagerDuty) };
    let memory = Memory::with_sink(&sink);
    let open = Incident {
        upstream: "crm".into(),
        sinks: vec![sink.id.to_string()],
        ..Incident::new(TenantId::system(), RecordId::new("leak").unwrap(), HOUR_MS)
    };
    memory.keep(open.clone());
    memory.keep(Incident { notified_at_ms: 2 * HOUR_MS, ..open.clone() });
    memory.keep(Incident { closed_at_ms: memory.state().log_time.0, ..open });
    assert_eq!(memory.deliver(&sink).await, "");
    let sent: Vec<_> = receiver.received().into_iter().map(|request| request.json()).collect();
    let actions: Vec<_> = sent.iter().map(|body| body["event_action"].as_str().unwrap()).collect();
    assert_eq!(actions, ["trigger", "trigger", "resolve"]);
    assert!(sent.iter().all(|body| body["dedup_key"] == sent[0]["dedup_key"]));
    assert_eq!(sent[0]["payload"]["summary"], "Incident: leak");
    let text = sent[0]["payload"]["custom_details"]["text"].as_str().unwrap();
    assert!(text.contains("upstream crm") && text.contains("72-hour deadline: 1970-01-04 01:00"), "{text}");
}

/// A webhook gets one event in each request, as a sink of notices does.
#[tokio::test]
async fn audit_trail_is_never_reordered() {
    let receiver = Receiver::start(&[Answer::Status(400), Answer::Status(422)]).await;
    let sink = Sink {
        url: receiver.url.clone(),
        secret: crate::memory::webhook_secret(),
        filter: [("action".into(), "node.keys".into())].into(),
        ..sink(SinkType::Webhook)
    };
    let memory = Memory::with_sink(&sink);
    memory.say(["a", "b"]);
    memory.deliver(&sink).await;
    let sent =
        receiver.received().into_iter().map(|request| request.json()["data"]["details"]["detail"].clone());
    assert_eq!(sent.collect::<Vec<_>>(), ["a", "a", "a", "b"]);
}

#[tokio::test]
async fn names_follow_generated_ids_only_with_personal_clear() {
    const ID: &str = "person-0123456789ab";
    let title = format!("{ID}: root, person-ffffffffffff, https://hr.example/{ID}");
    let named = title.replacen(ID, &format!("{ID} (Ada Example)"), 1);
    for (personal, expected) in [("clear", &named), ("omit", &title), ("", &title)] {
        let receiver = Receiver::start(&[Answer::text(202, json!({"status": "success"}))]).await;
        let sink = Sink {
            url: receiver.origin.clone(),
            secret: "key".into(),
            personal: personal.into(),
            ..sink(SinkType::PagerDuty)
        };
        let memory = Memory::with_sink(&sink);
        let root = memory.state().principals.values().next().unwrap().value.clone();
        memory.keep(Principal {
            id: PrincipalId::new(ID).unwrap(),
            display_name: "Ada Example".into(),
            ..root
        });
        memory.fire(&[&title]).await;
        memory.deliver(&sink).await;
        assert_eq!(receiver.received()[0].json()["payload"]["summary"], **expected);
        assert!(!format!("{:?}", memory.events_of("a")).contains("Ada"), "the trail holds only the id");
    }
}
