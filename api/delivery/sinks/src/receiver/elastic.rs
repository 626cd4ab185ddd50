//! The Elasticsearch bulk API. The document id is the event's index and hash, so a duplicate causes a conflict.

use std::collections::BTreeSet;

use http::Method;
use serde_json::{Value, json};

use super::Connector;
use super::connect::word;
use crate::attempt::{AttemptResult, Outgoing};
use crate::batch::{Batch, Item};
use crate::form::{Json as _, or, time};

fn id(item: &Item) -> String {
    format!("{}-{}", item.sealed.index, item.sealed.hash)
}

fn url(link: &Connector, path: &str) -> String {
    link.url("", &format!("/{}/{path}", or(link.sink.index.as_str(), "logs-only1mcp.audit-default")))
}

pub(super) fn stamped(item: &Item, document: Value) -> Value {
    document.with(json!({"@timestamp": time(item.event.log_time.0)}))
}

pub(super) async fn send(link: &Connector, items: &[Item]) -> AttemptResult {
    let unfit = create(link, items.iter().collect(), |item| link.document(item)).await?;
    let Some(first) = unfit.first().map(|item| item.sealed.index) else { return Ok(()) };
    // The first value of a field fixes its mapping. One event with a mapping conflict must not block the others.
    link.remark(format!(
        "event {first} does not fit the index's mapping, and is stored as text in `message`"
    ));
    let left = create(link, unfit, |item| json!({"message": link.document(item).to_string()})).await?;
    if left.is_empty() {
        Ok(())
    } else {
        Err("refuses documents with status 400, or keeps them in its failure store: check the index and its mapping".into())
    }
}

/// Returns the items that are refused for their content.
async fn create<'i>(
    link: &Connector,
    items: Vec<&'i Item>,
    document: impl Fn(&Item) -> Value,
) -> AttemptResult<Vec<&'i Item>> {
    let body: String = items
        .iter()
        .map(|item| format!("{}\n{}\n", json!({"create": {"_id": id(item)}}), stamped(item, document(item))))
        .collect();
    let request = Outgoing::new(Method::POST, &url(link, "_bulk")).body("application/x-ndjson", body);
    let answer = link.ask(link.authorized(request, "ApiKey")).await?;
    if answer.list("/items").len() != items.len() {
        return Err("does not answer for each document: check the address".into());
    }
    let mut unfit = Vec::new();
    for (item, reported) in items.into_iter().zip(answer.list("/items")) {
        match reported.at("/create/status").as_u64().unwrap_or_default() {
            // Since 9.2 a document that does not fit goes to a failure store, which searches skip.
            200 | 201 if reported.text("/create/failure_store") == "used" => unfit.push(item),
            200 | 201 | 409 => {}
            400 => unfit.push(item),
            status => {
                return Err(format!(
                    "refuses documents with status {status} {}",
                    word(reported.text("/create/error/type"))
                )
                .into());
            }
        }
    }
    Ok(unfit)
}

pub(super) async fn hashes(link: &Connector, batch: &Batch) -> AttemptResult<BTreeSet<String>> {
    let ids: Vec<String> = batch.items.iter().map(id).collect();
    let search = json!({"query": {"ids": {"values": ids}}, "size": 2 * ids.len(), "_source": false});
    let answer =
        match link.ask(link.authorized(Outgoing::post(&url(link, "_search"), &search), "ApiKey")).await {
            Err(failure) if failure.status == 404 => return Ok(BTreeSet::new()),
            answer => answer?,
        };
    let hits = answer.at("/hits/hits").as_array().ok_or("does not answer as Elasticsearch")?;
    Ok(hits.iter().filter_map(|hit| Some(hit.text("/_id").split_once('-')?.1.to_owned())).collect())
}
