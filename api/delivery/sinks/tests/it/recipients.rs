//! Each recipient of a mail or an SMS is retried alone.

use only1mcp_domain::model::{Sender, Sink, SinkType};
use serde_json::json;

use crate::mail::{Exchange, oauth_sender, sender};
use crate::memory::{Memory, eventually};
use crate::node::{HOUR_MS, MINUTE_MS, sink};
use crate::receiver::{Answer, Receiver};
use crate::schedules::{chat, cluster, delivery, reaches, schedule};

const REPORT: &str = "daily: 2027-01-15";

fn mail_sink() -> Sink {
    Sink {
        to: ["ada", "full", "gone"].map(|name| format!("{name}@example.com")).into(),
        ..sink(SinkType::Mail)
    }
}

fn verdict(to: &str, _subject: &str) -> u16 {
    match to {
        "full@example.com" => 452,
        "gone@example.com" => 550,
        _ => 250,
    }
}

fn assert_one_id(ids: &[String]) {
    assert!(ids.len() > 1 && ids.iter().all(|id| !id.is_empty() && *id == ids[0]), "{ids:?}");
}

#[tokio::test]
async fn full_mailbox_delays_nobody_else_and_loses_nothing_in_a_takeover() {
    let (server, sink) = (Exchange::start(verdict).await, mail_sink());
    let memory = Memory::with_sink(&sink);
    let job = || memory.state().singleton_jobs[&sink.job()].clone();
    memory.keep(oauth_sender(&server).await);
    memory.fire(&["a", "b"]).await;
    memory.assign_job(sink.job(), 2);
    eventually("only one is retried", || server.inbox("ada").len() == 2 && server.ids("a", "full").len() > 1)
        .await;
    assert_eq!(
        (server.ids("a", "ada").len(), server.ids("a", "gone").len(), server.ids("b", "full").len()),
        (1, 1, 0)
    );
    assert!(job().attempts > 0 && job().last_error.starts_with("recipients 2, 3 "), "{:?}", job());
    memory.assign_job(sink.job(), 1);
    eventually("the other node has taken over", || server.inbox("ada").len() == 4).await;
    server.set_verdict(|_, _| 250);
    eventually("the backlog is empty", || job().attempts == 0).await;
    assert_eq!(server.inbox("full"), ["a", "b"]);
    assert_one_id(&server.ids("a", "full"));
    assert_one_id(&server.ids("a", "ada"));
    assert_ne!(server.ids("a", "ada"), server.ids("b", "ada"));
}

#[tokio::test]
async fn sms_to_one_number_is_given_up_after_an_hour() {
    let numbers = ["+12025550123", "+12025550124"];
    let twilio = Receiver::with(move |request| {
        Answer::text(if request.field("To") == numbers[0] { 201 } else { 429 }, json!({}))
    })
    .await;
    let sink = Sink { to: numbers.map(String::from).into(), ..sink(SinkType::Sms) };
    let memory = Memory::with_sink(&sink);
    let job = || memory.state().singleton_jobs[&sink.job()].clone();
    memory.keep(sender(Sender::SMS, &twilio.origin, "AC1", "Initech"));
    memory.fire(&["a"]).await;
    memory.assign_job(sink.job(), 1);
    eventually("one number is retried", || twilio.received().len() > 2).await;
    let held = job().cursor;
    memory.advance_clock(HOUR_MS);
    eventually("the cursor moves on", || job().cursor > held).await;
    let first = twilio.received().into_iter().filter(|request| request.field("Body") == "a");
    assert_eq!(first.filter(|request| request.field("To") == numbers[0]).count(), 1);
    assert!(job().last_error.starts_with("recipient 2: "), "{:?}", job());
}

#[tokio::test]
async fn late_report_is_retried_for_those_who_lack_it() {
    let (server, (memory, _nodes)) = (Exchange::start(verdict).await, cluster());
    memory.keep(oauth_sender(&server).await);
    memory.keep(mail_sink());
    memory.keep(schedule(&["s"]));
    memory.advance_clock(24 * HOUR_MS);
    // The second node starts over.
    for (node, copies) in [(1, 1), (2, 2)] {
        memory.assign_job(schedule(&[]).job(), node);
        eventually("the attempt has failed", || delivery(&memory, 0).attempts == copies).await;
    }
    server.set_verdict(|_, _| 250);
    memory.advance_clock(MINUTE_MS);
    reaches(&memory, 0, 1).await;
    assert_eq!(["ada", "full", "gone"].map(|name| server.inbox(name).len()), [2, 1, 0]);
    assert_one_id(&server.ids(REPORT, "ada"));
    assert_one_id(&server.ids(REPORT, "full"));
    let error = delivery(&memory, 0).last_error;
    assert!(error.starts_with("recipient 3: ") && error.contains("550"), "{error}");
}

#[tokio::test]
async fn silent_mail_server_does_not_hold_up_the_other_sinks_of_a_schedule() {
    let (silent, (memory, _nodes)) = (std::net::TcpListener::bind("127.0.0.1:0").unwrap(), cluster());
    let url = format!("smtp://{}", silent.local_addr().unwrap());
    memory.keep(sender(Sender::MAIL, &url, "gate", "gate@example.com"));
    memory.keep(mail_sink());
    let _chat = chat(&memory, "chat").await;
    memory.keep(schedule(&["chat", "s"]));
    memory.advance_clock(48 * HOUR_MS);
    memory.assign_job(schedule(&[]).job(), 1);
    reaches(&memory, 0, 2).await;
    assert_eq!((delivery(&memory, 1).attempts, delivery(&memory, 1).until_ms), (0, 0));
}
