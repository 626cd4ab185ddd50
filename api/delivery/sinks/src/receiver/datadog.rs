//! Datadog log intake and search. The event is nested under `audit` to avoid Datadog's reserved attributes.

use std::collections::BTreeSet;

use serde_json::{Value, json};

use super::Connector;
use crate::attempt::{AttemptResult, Failure, Outgoing};
use crate::batch::{Batch, Item};
use crate::form::{Json as _, or, own, time};

const INTAKE: &str = "https://http-intake.logs.datadoghq.com";
const REQUEST_BYTES_MAX: usize = 5_000_000;
/// Datadog silently drops logs older than 18 hours.
const AGE_MS_MAX: u64 = 17 * 3_600_000;

pub(super) async fn send(link: &Connector, items: &[Item]) -> AttemptResult {
    let entry = |item: &Item| {
        let (own, at_ms) = (own::document(link, item), item.event.log_time.0);
        let is_late = at_ms + AGE_MS_MAX < link.now_ms();
        json!({
            "ddsource": "only1mcp",
            "service": "only1mcp",
            "ddtags": format!("tenant:{}", item.event.tenant),
            "status": item.event.severity.name(),
            "message": own::summary(&own),
            "timestamp": if is_late { link.now_ms() } else { at_ms },
            "late": is_late,
            "true_time": time(at_ms),
            "audit_index": item.sealed.index.0,
            "event_hash": item.sealed.hash.to_string(),
            "audit": link.formed(item, own),
        })
    };
    let request = Outgoing::post(&link.url(INTAKE, "/api/v2/logs"), &items.iter().map(entry).collect());
    if request.body.len() > REQUEST_BYTES_MAX {
        return Err(Failure::too_large());
    }
    link.fetch(request.header("dd-api-key", &link.sink.secret)).await.map(drop)
}

pub(super) async fn hashes(link: &Connector, batch: &Batch) -> AttemptResult<BTreeSet<String>> {
    let sink = &link.sink;
    if sink.query_secret.is_empty() {
        return Err("can be queried only with query_secret, an application key".into());
    }
    let url =
        or(sink.url.as_str(), INTAKE).replace("://http-intake.logs.", "://api.").replace("/api/v2/logs", "");
    let url = format!("{}/api/v2/logs/events/search", url.trim_end_matches('/'));
    let filter = json!({
        "query": format!("service:only1mcp @audit_index:[{} TO {}]", batch.after + 1, batch.to),
        "from": time(batch.items.first().map_or(0, |item| item.event.log_time.0)),
        // Older events get the send time as their timestamp.
        "to": time(link.now_ms() + 60_000),
    });
    let (mut found, mut cursor) = (BTreeSet::new(), Value::Null);
    let asked: BTreeSet<String> = batch.items.iter().map(|item| item.sealed.hash.to_string()).collect();
    loop {
        let request = Outgoing::post(
            &url,
            &json!({"filter": filter, "page": {"limit": 1_000, "cursor": cursor}}).tidy(),
        );
        let answer = link
            .ask(request.header("dd-api-key", &sink.secret).header("dd-application-key", &sink.query_secret))
            .await?;
        let entries = answer.at("/data").as_array().ok_or("does not answer as Datadog's search")?;
        found.extend(
            entries
                .iter()
                .filter_map(|entry| asked.get(entry.text("/attributes/attributes/event_hash")))
                .cloned(),
        );
        cursor = answer.at("/meta/page/after").clone();
        if cursor.is_null() || entries.is_empty() {
            return Ok(found);
        }
    }
}
