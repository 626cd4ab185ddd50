//! Sinks over many events and many days. The kinds of receivers are tested with real nodes, in `node/tests/it/peers/sinks`.

use std::sync::Arc;
use std::sync::atomic::Ordering;

use only1mcp_domain::command::{Command, JobProgress};
use only1mcp_domain::ids::{RecordId, TenantId};
use only1mcp_domain::model::{Sink, SinkType, TenantStatus};
use serde_json::Value;
use tokio::io::{AsyncBufReadExt as _, AsyncReadExt as _, AsyncWriteExt as _, BufReader};
use tokio::net::TcpListener;

use crate::memory::{Memory, NOW_MS, eventually, tenant};
use crate::node::HOUR_MS;

async fn start(
    kind: SinkType,
    finish: impl FnOnce(Sink, String) -> Sink,
) -> (Arc<Memory>, Sink, TcpListener) {
    let (memory, listener) = (Memory::with_two_nodes(), TcpListener::bind("127.0.0.1:0").await.unwrap());
    let sink = finish(
        Sink::new(TenantId::system(), RecordId::new("s").unwrap(), kind),
        listener.local_addr().unwrap().to_string(),
    );
    memory.keep(sink.clone());
    (memory, sink, listener)
}

/// Answers one request, and returns its head and body.
async fn take(listener: &TcpListener, status: u16) -> (String, String) {
    let (mut stream, mut head) = (BufReader::new(listener.accept().await.unwrap().0), String::new());
    while stream.read_line(&mut head).await.unwrap() > 2 {}
    let mut body =
        vec![
            0;
            head.lines().find_map(|line| line.strip_prefix("content-length: ")?.parse().ok()).unwrap_or(0)
        ];
    stream.read_exact(&mut body).await.unwrap();
    stream.write_all(format!("HTTP/1.1 {status} \r\nconnection: close\r\n\r\n").as_bytes()).await.unwrap();
    (head, String::from_utf8(body).unwrap())
}

#[tokio::test]
async fn events_arrive_in_order_across_broken_connections_and_a_takeover() {
    deliver_through_faults(10_000).await;
}

#[tokio::test]
async fn extended_hundred_thousand_events_arrive_in_order_across_broken_connections_and_a_takeover() {
    deliver_through_faults(100_000).await;
}

async fn deliver_through_faults(events: u64) {
    let (memory, sink, listener) =
        start(SinkType::Syslog, |sink, at| Sink { url: format!("tcp://{at}"), from_start: true, ..sink })
            .await;
    memory.say(0..events);
    memory.assign_job(sink.job(), 1);
    let (mut hashes, mut repeated, mut connections) = (Vec::new(), 0, 0);
    while (hashes.len() as u64) < memory.state().chain.index.0 {
        let (stream, mut text) = (listener.accept().await.unwrap().0, String::new());
        connections += 1;
        stream
            .take(if connections % (7 * events / 10_000) == 0 { 20_000 } else { u64::MAX })
            .read_to_string(&mut text)
            .await
            .unwrap();
        if connections == events / 1_000 {
            memory.assign_job(sink.job(), 2);
        }
        let mut rest = text.as_str();
        while let Some((message, after)) =
            rest.split_once(' ').and_then(|(length, rest)| rest.split_at_checked(length.parse().unwrap()))
        {
            let parts: Vec<&str> = message.splitn(7, '"').collect();
            let (index, hash) = (parts[2].trim_matches([':', ',']).parse::<usize>().unwrap(), parts[5]);
            if index == hashes.len() + 1 {
                hashes.push(hash.to_owned())
            } else {
                repeated += 1
            }
            assert_eq!(hashes[index - 1], hash);
            rest = after;
        }
    }
    assert!(repeated > 0 && hashes.len() as u64 > events);
    assert_eq!(hashes.pop(), Some(memory.state().chain.hash.to_string()));
}

#[tokio::test]
async fn a_sink_skips_segments_without_its_events() {
    let (memory, sink, listener) = start(SinkType::Datadog, |sink, at| Sink {
        url: format!("http://{at}"),
        secret: "key".into(),
        from_start: true,
        filter: [("item".to_owned(), "wanted".to_owned())].into(),
        ..sink
    })
    .await;
    memory.say(0..2_000);
    memory.keep(Sink { id: RecordId::new("wanted").unwrap(), ..sink.clone() });
    memory.say(0..2_000);
    memory.assign_job(sink.job(), 1);
    let sent: Vec<Value> = serde_json::from_str(&take(&listener, 202).await.1).unwrap();
    assert_eq!(sent.len(), memory.events_of("wanted").len());
    let read = memory.events_read.load(Ordering::SeqCst);
    assert!(read < 20, "{read} events were read");
}

#[tokio::test]
async fn datadog_gets_what_waited_for_days_with_its_true_time() {
    let (memory, sink, listener) = start(SinkType::Datadog, |sink, at| Sink {
        url: format!("http://{at}"),
        secret: "key".into(),
        ..sink
    })
    .await;
    memory.assign_job(sink.job(), 1);
    for (status, hours) in [(503, 0), (202, 72)] {
        memory.advance_clock(hours * HOUR_MS);
        let sent: Value = serde_json::from_str(&take(&listener, status).await.1).unwrap();
        assert_eq!(
            (&sent[0]["timestamp"], &sent[0]["late"]),
            (&(NOW_MS + hours * HOUR_MS).into(), &(hours > 0).into())
        );
        assert_eq!(sent[0]["true_time"], "2027-01-15T08:00:00.000Z");
    }
}

#[tokio::test]
async fn costs_of_a_day_are_written_once_it_is_over() {
    let (memory, sink, listener) = start(SinkType::S3, |sink, at| Sink {
        url: "s3://costs".into(),
        endpoint: format!("http://{at}"),
        form: "costs".into(),
        node_identity: true,
        ..sink
    })
    .await;
    memory.assign_job(sink.job(), 1);
    let last = memory.state().chain.index;
    memory.advance_clock(24 * HOUR_MS);
    memory.say(["next day"]);
    assert!(take(&listener, 404).await.0.starts_with("GET /costs?lifecycle "));
    let (head, body) = take(&listener, 200).await;
    assert!(
        head.starts_with("PUT /costs/audit/system/s/2027-01-15.csv ") && head.contains("Credential=NODE/"),
        "{head}"
    );
    assert!(body.ends_with("cost_usd\n2027-01-15,system,force_closed,,,,,,2,0.5\n"), "{body}");
    eventually("the cursor is at the day's end", || {
        memory.state().singleton_jobs[&sink.job()].cursor == last
    })
    .await;
}

#[tokio::test]
async fn late_report_of_an_earlier_worker_stops_nothing_and_closing_the_tenant_does() {
    let (memory, sink, listener) =
        start(SinkType::Otlp, |sink, at| Sink { tenant: tenant(), url: format!("http://{at}"), ..sink })
            .await;
    let fence = memory.assign_job(sink.job(), 1);
    take(&listener, 503).await;
    memory.say(["beyond the worker's head"]);
    let late = JobProgress {
        job: sink.job(),
        fence,
        cursor: memory.state().chain.index,
        attempts: 0,
        last_error: String::new(),
    };
    memory.submit(1, Command::AdvanceJob(late)).unwrap();
    take(&listener, 200).await;
    memory.spend(1);
    assert!(take(&listener, 200).await.1.contains("call.complete"));
    memory.by_root(Command::SetTenantStatus {
        tenant: tenant(),
        status: TenantStatus::Closed,
        if_revision: None,
    });
    eventually("the sink rests", || memory.runner(0).sink_metrics().held == 0).await;
}
