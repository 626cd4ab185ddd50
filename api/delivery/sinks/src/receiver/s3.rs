//! Objects in S3. Each object of events is named after its contents and never overwritten, so retries are idempotent.

use std::collections::BTreeMap;

use http::Method;
use only1mcp_domain::time::DAY_MS;

use super::Connector;
use super::bucket::Bucket;
use super::connect::query;
use super::xml::elements;
use crate::attempt::{AttemptResult, Outgoing};
use crate::batch::{Batch, SPAN_MAX};
use crate::form::{costs, cut, dated, export, ocsf, or, parquet};

/// After a restore, the same indexes refer to different events.
fn history(link: &Connector) -> String {
    link.shared
        .port
        .state()
        .cluster
        .as_ref()
        .map(|cluster| format!("{}-{}", cut(&cluster.id.to_string(), 12), cluster.epoch))
        .unwrap_or_default()
}

pub(super) async fn send(link: &Connector, batch: &Batch) -> AttemptResult {
    let bucket = Bucket::of(link).await?;
    if link.memory().maintained_ms + DAY_MS < link.now_ms() {
        bucket.maintain().await?;
        link.memory().maintained_ms = link.now_ms();
    }
    let (history, first_ms) = (history(link), batch.items.first().map(|item| item.event.log_time.0));
    match link.sink.form() {
        "export" => {
            let whole = link.read((batch.after, batch.to), usize::MAX).await?;
            link.check_export(&whole)?;
            let day = first_ms.map_or_else(|| "places".to_owned(), |ms| dated(ms, "%Y%m%d"));
            let key = format!("{history}/{:020}-{:020}-{day}.jsonl", whole.after + 1, whole.to);
            put(link, &bucket, &key, export::file(link, &whole).await?.into()).await
        }
        "costs" => {
            // An incomplete day would take the object name of the complete one.
            let Some(at_ms) =
                first_ms.filter(|ms| link.gathered_ms(*ms) <= link.shared.port.state().log_time.0)
            else {
                return Ok(());
            };
            put(link, &bucket, &dated(at_ms, "%F.csv"), costs::file(link, at_ms).await?.into()).await
        }
        _ => {
            let mut sources: BTreeMap<_, (u64, Vec<_>)> = BTreeMap::new();
            for item in &batch.items {
                let source = (ocsf::class(&item.event).0, dated(item.event.log_time.0, "%Y%m%d"));
                sources
                    .entry(source)
                    .or_insert((item.sealed.index.0, Vec::new()))
                    .1
                    .push(link.document(item));
                tokio::task::consume_budget().await;
            }
            for ((class, day), (first, rows)) in sources {
                let (sink, region) = (&link.sink, bucket.region);
                let directory = format!(
                    "{class}/region={region}/accountId={}/eventDay={day}",
                    or(sink.account.as_str(), "external")
                );
                let key =
                    format!("{directory}/{}.{}.{history}-{first}-{}.parquet", sink.tenant, sink.id, batch.to);
                let file = tokio::task::spawn_blocking(move || parquet::file(&rows))
                    .await
                    .map_err(|_| "the node is stopping")?;
                put(
                    link,
                    &bucket.for_class(&class.to_string()).await?,
                    &key,
                    file.map_err(|error| error.to_string())?,
                )
                .await?;
            }
            Ok(())
        }
    }
}

fn encrypted(link: &Connector, bucket: &Bucket<'_>, key: &str, body: Vec<u8>) -> Outgoing {
    const HEADER: &str = "x-amz-server-side-encryption";
    let request = bucket
        .request(Method::PUT, &format!("{}{key}", bucket.prefix))
        .body("application/octet-stream", body);
    match (link.sink.encryption.as_str(), link.sink.kms_key.as_str()) {
        ("s3", _) => request.header(HEADER, "AES256"),
        ("kms", "") => request.header(HEADER, "aws:kms"),
        ("kms", key) => request.header(HEADER, "aws:kms").header(&format!("{HEADER}-aws-kms-key-id"), key),
        _ => request,
    }
}

fn locked(link: &Connector, bucket: &Bucket<'_>, key: &str, body: Vec<u8>) -> Outgoing {
    let mut request = encrypted(link, bucket, key, body);
    if !link.sink.lock.is_empty() {
        // Uses log time: a lock set by one wrong clock could never be shortened.
        let until = dated(
            link.shared.port.state().log_time.0 + u64::from(link.sink.retention_days) * DAY_MS,
            "%FT%TZ",
        );
        request = request
            .header("x-amz-object-lock-mode", link.sink.lock.to_uppercase())
            .header("x-amz-object-lock-retain-until-date", until);
    }
    request
}

/// Writes the file of a report, which replaces that of an earlier run for the same period.
pub(super) async fn replace(
    link: &Connector,
    bucket: &Bucket<'_>,
    key: &str,
    body: Vec<u8>,
) -> AttemptResult {
    bucket.send(locked(link, bucket, key, body)).await.map(drop)
}

/// Deletes the objects whose keys begin with `start`, except for those in `kept`. Both are below the sink's prefix.
pub(super) async fn remove_except(bucket: &Bucket<'_>, start: &str, kept: &[String]) -> AttemptResult {
    let start = format!("{}{start}", bucket.prefix);
    let asked = query(&[("list-type", "2"), ("prefix", &start)]);
    let listed = bucket.send(bucket.request(Method::GET, &format!("?{asked}"))).await?;
    for key in elements(&listed, "Key").into_iter().filter(|key| key.starts_with(&start)) {
        if !kept.iter().any(|kept| key.strip_prefix(&bucket.prefix) == Some(kept)) {
            bucket.send(bucket.request(Method::DELETE, key)).await?;
        }
    }
    Ok(())
}

async fn put(link: &Connector, bucket: &Bucket<'_>, key: &str, body: Vec<u8>) -> AttemptResult {
    match bucket.send(locked(link, bucket, key, body).header("if-none-match", "*")).await {
        Err(failure) if failure.status == 412 => Ok(()),
        answer => answer.map(drop),
    }
}

/// Table readers skip names that start with `_`.
pub(super) async fn test(link: &Connector) -> AttemptResult {
    let bucket = Bucket::of(link).await?;
    bucket.maintain().await?;
    let mut classes: Vec<&str> = link.sink.roles.keys().map(String::as_str).collect();
    if classes.is_empty() {
        classes.push("6003");
    }
    for class in classes {
        let key = if link.sink.form() == "parquet" { format!("{class}/_test") } else { "_test".to_owned() };
        let bucket = bucket.for_class(class).await?;
        bucket.send(encrypted(link, &bucket, &key, b"A test of Only1MCP.\n".to_vec())).await?;
    }
    Ok(())
}

/// Narrows the batch to the range with missing objects.
pub(super) async fn keep_missing(link: &Connector, batch: &mut Batch) -> AttemptResult {
    let bucket = Bucket::of(link).await?;
    let directory = format!("{}{}/", bucket.prefix, history(link));
    let (mut after, end) = (
        format!("{directory}{:020}", batch.after.saturating_sub(SPAN_MAX)),
        format!("{directory}{:020}", batch.to + 1),
    );
    let mut lacking: Vec<u64> = (batch.after + 1..=batch.to).collect();
    while after < end {
        let asked = query(&[("list-type", "2"), ("prefix", &directory), ("start-after", &after)]);
        let listed = bucket.send(bucket.request(Method::GET, &format!("?{asked}"))).await?;
        let keys = elements(&listed, "Key");
        for key in &keys {
            let mut numbers = key.trim_start_matches(&directory).split('-').map(str::parse);
            if let (Some(Ok(first)), Some(Ok(last))) = (numbers.next(), numbers.next()) {
                lacking.retain(|index: &u64| !(first..=last).contains(index));
            }
        }
        let Some(last) = keys.last().filter(|last| ***last > *after) else { break };
        (*last).clone_into(&mut after);
    }
    batch.items.retain(|item| lacking.binary_search(&item.sealed.index.0).is_ok());
    if let (Some(first), Some(last)) = (lacking.first(), lacking.last()) {
        (batch.after, batch.to) = (first - 1, *last);
    }
    Ok(())
}
