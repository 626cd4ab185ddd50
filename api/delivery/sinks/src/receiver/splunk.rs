//! Splunk's HTTP Event Collector, and its search.

use std::collections::BTreeSet;
use std::time::Duration;

use http::Method;
use only1mcp_domain::audit::event_digest;
use only1mcp_domain::backoff::Backoff;
use serde_json::{Value, json};

use super::Connector;
use super::connect::query;
use crate::attempt::{AttemptResult, Failure, Outgoing};
use crate::batch::{Batch, Item};
use crate::form::{Json as _, or, parsed, uuid};

const REQUEST_BYTES_MAX: usize = 1_000_000;
const BUSY_PAUSE: Duration = Duration::from_secs(1);
const ACK_BACKOFF: Backoff = Backoff::new(Duration::from_millis(30), Duration::from_secs(4));
/// After this time what was not acknowledged is sent again.
const ACKNOWLEDGE_MS_MAX: u64 = 5 * 60_000;

#[derive(Clone, Copy)]
pub(super) struct Unacknowledged {
    to: u64,
    id: u64,
    sent_ms: u64,
}

fn source(link: &Connector) -> String {
    format!("only1mcp:{}:{}", link.sink.tenant, link.sink.id)
}

pub(super) async fn send(link: &Connector, batch: &Batch) -> AttemptResult {
    let waiting = link
        .memory()
        .unacknowledged
        .take()
        .filter(|sent| sent.to == batch.to && link.now_ms() < sent.sent_ms + ACKNOWLEDGE_MS_MAX);
    if let Some(sent) = waiting {
        return acknowledged(link, sent).await;
    }
    let shared = json!({"source": source(link), "sourcetype": format!("only1mcp:{}", link.sink.form()), "index": link.sink.index}).tidy();
    let envelope = |item: &Item| {
        let time = Duration::from_millis(item.event.log_time.0).as_secs_f64();
        shared
            .clone()
            .with(Value::from_iter([("time", time.into()), ("event", link.document(item))]))
            .to_string()
    };
    let body: String = batch.items.iter().map(envelope).collect();
    if body.len() > REQUEST_BYTES_MAX {
        return Err(Failure::too_large());
    }
    let answer = post(link, "event", body).await?;
    match answer.at("/code").as_u64() {
        Some(0) => {}
        // Accepted, but its queue of events (24) or of acknowledgments (25) is nearly full.
        Some(24 | 25) => tokio::time::sleep(BUSY_PAUSE).await,
        _ => return Err("does not answer as an HTTP Event Collector: check the address".into()),
    }
    if link.sink.acknowledge != Some(true) {
        return Ok(());
    }
    let id = answer
        .at("/ackId")
        .as_u64()
        .ok_or("acknowledges nothing: switch that on for the token, or leave `acknowledge` out")?;
    acknowledged(link, Unacknowledged { to: batch.to, id, sent_ms: link.now_ms() }).await
}

async fn acknowledged(link: &Connector, sent: Unacknowledged) -> AttemptResult {
    for retry in 0..8 {
        tokio::time::sleep(ACK_BACKOFF.delay(retry)).await;
        if post(link, "ack", json!({"acks": [sent.id]}).to_string()).await?.at(&format!("/acks/{}", sent.id))
            == true
        {
            return Ok(());
        }
    }
    link.memory().unacknowledged = Some(sent);
    Err("has not acknowledged yet; behind a balancer that needs sticky sessions".into())
}

async fn post(link: &Connector, path: &str, body: String) -> AttemptResult<Value> {
    let base = link.sink.url.split("/services/collector").next().unwrap_or_default().trim_end_matches('/');
    let channel = uuid(&event_digest(format!("{} {}", source(link), link.began_ms).as_bytes()).0);
    let request = Outgoing::new(Method::POST, &format!("{base}/services/collector/{path}"))
        .body("application/json", body);
    link.ask(link.authorized(request.header("x-splunk-request-channel", channel), "Splunk")).await.map_err(
        |failure| match parsed(&failure.body).at("/code").as_u64() {
            Some(7) => failure.advise("the token may not write to that index"),
            Some(code) => failure.advise(&format!("code {code}")),
            None => failure,
        },
    )
}

pub(super) async fn hashes(link: &Connector, batch: &Batch) -> AttemptResult<BTreeSet<String>> {
    let sink = &link.sink;
    if sink.query_url.is_empty() || sink.query_secret.is_empty() {
        return Err(
            "can be queried only with query_url (port 8089) and query_secret, a token that may search".into(),
        );
    }
    let (index, hash) = if sink.form() == "ocsf" {
        ("metadata.sequence", "metadata.uid")
    } else {
        ("audit_index", "event_hash")
    };
    let search = format!(
        "search index={} source=\"{}\" | spath output=i path={index} | where i>={} AND i<={} \
         | spath output=h path={hash} | table h",
        or(sink.index.as_str(), "*"),
        source(link),
        batch.after + 1,
        batch.to
    );
    let second =
        |item: Option<&Item>, more| item.map_or(0, |item| item.event.log_time.0 / 1_000 + more).to_string();
    let (earliest, latest) = (second(batch.items.first(), 0), second(batch.items.last(), 1));
    let form = query(&[
        ("search", &search),
        ("output_mode", "json"),
        ("earliest_time", &earliest),
        ("latest_time", &latest),
    ]);
    let request = Outgoing::new(
        Method::POST,
        &format!("{}/services/search/v2/jobs/export", sink.query_url.trim_end_matches('/')),
    );
    let answer = link
        .fetch(
            request
                .body("application/x-www-form-urlencoded", form)
                .header("authorization", format!("Bearer {}", sink.query_secret)),
        )
        .await?;
    let rows: Vec<Value> = answer.split(|byte| *byte == b'\n').map(parsed).filter(Value::is_object).collect();
    if rows.is_empty()
        || rows
            .iter()
            .flat_map(|row| row.list("/messages"))
            .any(|reported| ["ERROR", "FATAL"].contains(&reported.text("/type")))
    {
        return Err(
            "does not finish the search: check query_url, and that the token may read the index".into()
        );
    }
    Ok(rows.iter().map(|row| row.text("/result/h").to_owned()).collect())
}
