//! Sinks against loopback receivers that behave as their vendors document. `VENDORS.md` has the sources.

use only1mcp_cluster::SinksPort as _;
use only1mcp_domain::model::{Sink, SinkType};
use serde_json::{Value, json};
use tokio::io::AsyncReadExt as _;
use tokio::net::TcpListener;

use crate::memory::Memory;
use crate::node::sink;
use crate::receiver::{Answer, Receiver};

fn sink_to(kind: SinkType, receiver: &Receiver) -> Sink {
    Sink { url: receiver.origin.clone(), secret: "token".into(), ..sink(kind) }
}

/// Returns the bytes of the first connection, and the number of events in it.
async fn syslog_stream(form: &str, framing: &str) -> (String, usize) {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let sink = Sink {
        url: format!("tcp://{}", listener.local_addr().unwrap()),
        filter: [("action".into(), "node.keys".into())].into(),
        form: form.into(),
        framing: framing.into(),
        ..sink(SinkType::Syslog)
    };
    let (memory, count) = (Memory::with_sink(&sink), 100);
    memory.say((0..count).map(|number| format!("event\r\n{number}")));
    memory.assign_job(sink.job(), 1);
    let mut stream = String::new();
    listener.accept().await.unwrap().0.read_to_string(&mut stream).await.unwrap();
    (stream, count)
}

/// Splunk ends an event at a line end, and keeps 10,000 bytes of a line.
#[tokio::test]
async fn syslog_with_newline_framing_survives_a_receiver_that_splits_lines() {
    for form in ["json", "ocsf", "cef"] {
        let (stream, count) = syslog_stream(form, Sink::NEWLINE).await;
        let lines: Vec<&str> = stream.split_terminator(['\r', '\n']).collect();
        assert!(stream.len() > 10_000 && stream.ends_with('\n'), "{form}");
        assert_eq!(lines.len(), count, "{form}");
        for line in lines {
            assert!(line.starts_with('<') && line.len() <= 10_000, "{line}");
            let message = line.splitn(8, ' ').last().unwrap();
            assert!(
                message.starts_with("CEF:0|") || serde_json::from_str::<Value>(message).is_ok(),
                "{line}"
            );
        }
    }
}

#[tokio::test]
async fn syslog_without_a_framing_keeps_octet_counting() {
    for framing in ["", Sink::OCTET_COUNTING] {
        let (stream, count) = syslog_stream("json", framing).await;
        let mut rest = stream.as_str();
        for _ in 0..count {
            let (length, after) = rest.split_once(' ').unwrap();
            let (message, after) = after.split_at(length.parse().unwrap());
            assert!(message.starts_with('<') && message.ends_with('}'), "{message}");
            rest = after;
        }
        assert_eq!(rest, "");
    }
}

fn bulk_documents(body: &str) -> Vec<Value> {
    body.lines().skip(1).step_by(2).map(|line| serde_json::from_str(line).unwrap()).collect()
}

/// A data stream with a failure store answers 201 for a document that does not fit.
async fn data_stream(fits: fn(&Value) -> bool) -> std::sync::Arc<Receiver> {
    Receiver::with(move |request| {
        let item = |document: &Value| match fits(document) {
            true => json!({"create": {"status": 201}}),
            false => json!({"create": {"status": 201, "failure_store": "used"}}),
        };
        let items: Vec<Value> = bulk_documents(&request.body).iter().map(item).collect();
        Answer::text(200, json!({"errors": false, "items": items}))
    })
    .await
}

#[tokio::test]
async fn elastic_document_in_the_failure_store_is_sent_again_as_text() {
    let receiver = data_stream(|document| document["details"]["detail"] != "misfit").await;
    let sink = sink_to(SinkType::Elastic, &receiver);
    let memory = Memory::with_sink(&sink);
    memory.say(["fits", "misfit"]);
    let remark = memory.deliver(&sink).await;
    assert!(remark.contains("stored as text in `message`"), "{remark}");
    let again = bulk_documents(&receiver.received()[1].body);
    assert!(again.len() == 1 && again[0]["message"].as_str().unwrap().contains("misfit"), "{again:?}");

    let sink = sink_to(SinkType::Elastic, &*data_stream(|_| false).await);
    let error = memory.test_sink(&sink).await.unwrap_err();
    assert!(error.contains("failure store"), "{error}");
}

#[tokio::test]
async fn splunk_has_accepted_a_batch_when_it_reports_a_nearly_full_queue() {
    let memory = &Memory::with_two_nodes();
    let test = |code: u32| async move {
        let receiver = Receiver::start(&[Answer::text(200, json!({"text": "", "code": code}))]).await;
        memory.test_sink(&sink_to(SinkType::Splunk, &receiver)).await
    };
    let (events, acknowledgements, unknown) = tokio::join!(test(24), test(25), test(26));
    assert_eq!((events, acknowledgements), (Ok(()), Ok(())));
    assert!(unknown.unwrap_err().contains("check the address"));
}

/// Jira serves an expired token as an anonymous caller, whose search succeeds and finds nothing.
#[tokio::test]
async fn jira_empty_search_with_an_expired_token_is_an_error() {
    let memory = Memory::with_two_nodes();
    for (reason, status) in
        [("AUTHENTICATED_FAILED", 200), ("AUTHENTICATION_DENIED", 200), ("AUTHENTICATED_FAILED", 404)]
    {
        let header = format!("X-Seraph-LoginReason: {reason}\r\n");
        let receiver =
            Receiver::with(move |_| Answer::Body(status, header.clone(), json!({"issues": []}).to_string()))
                .await;
        let sink = Sink { project: "OPS".into(), ..sink_to(SinkType::Jira, &receiver) };
        let error = memory.test_sink(&sink).await.unwrap_err();
        assert!(error.contains("whether the token has expired"), "{error}");
        assert_eq!(receiver.received().len(), 1, "the empty result is not acted on");
    }
    let done = json!({"issues": [{"id": "1"}], "fields": {"status": {"statusCategory": {"key": "done"}}}});
    let receiver =
        Receiver::with(move |_| Answer::Body(200, "X-Seraph-LoginReason: OK\r\n".into(), done.to_string()))
            .await;
    memory.test_sink(&Sink { project: "OPS".into(), ..sink_to(SinkType::Jira, &receiver) }).await.unwrap();
}

#[tokio::test]
async fn servicenow_that_restricts_passwords_takes_a_token() {
    let receiver = Receiver::with(|request| {
        if request.header("authorization") != "Bearer token" && request.header("x-sn-apikey") != "token" {
            Answer::text(401, json!({"error": {"message": "User is not authenticated"}}))
        } else if request.route.contains("sysparm_query") {
            Answer::text(200, json!({"result": []}))
        } else {
            Answer::text(200, json!({"result": {"sys_id": "1", "state": "1"}}))
        }
    })
    .await;
    let by_token = sink_to(SinkType::ServiceNow, &receiver);
    for sink in [&by_token, &Sink { header: "x-sn-apikey".into(), ..by_token.clone() }] {
        Memory::with_sink(sink).test_sink(sink).await.unwrap();
        assert_eq!(receiver.received().pop().unwrap().json()["state"], "6");
    }
    let memory = Memory::with_two_nodes();
    let error = memory.test_sink(&Sink { user: "gate".into(), ..by_token.clone() }).await.unwrap_err();
    assert!(error.contains("web-service-only") && error.contains("snc_basic_auth_api_access"), "{error}");
    let error = memory.test_sink(&Sink { secret: "wrong".into(), ..by_token }).await.unwrap_err();
    assert!(error.ends_with("check the secret and its rights"), "{error}");
}

#[tokio::test]
async fn slack_shows_no_previews() {
    let receiver = Receiver::start(&[Answer::text(200, "ok")]).await;
    let sink = Sink { secret: receiver.url.clone(), ..sink(SinkType::Slack) };
    Memory::with_sink(&sink).test_sink(&sink).await.unwrap();
    let message = receiver.received()[0].json();
    assert_eq!(
        ["mrkdwn", "unfurl_links", "unfurl_media"].map(|flag| message[flag].as_bool()),
        [Some(false); 3]
    );
}

#[tokio::test]
async fn pagerduty_guarantee_mentions_incidents_resolved_by_hand() {
    let guarantee = Memory::with_two_nodes().runner(0).guarantee(&sink(SinkType::PagerDuty));
    assert!(guarantee.contains("resolved by hand, the next repeat opens another"), "{guarantee}");
}
