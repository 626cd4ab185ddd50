//! Objects in S3. Each is named by what it holds and never replaced, so a repetition changes nothing.

use std::collections::BTreeMap;

use http::Method;

use super::Link;
use super::bucket::Bucket;
use super::connect::query;
use super::xml::elements;
use crate::attempt::{Outgoing, Tried};
use crate::batch::{Batch, DAY_MS, SPAN_MAX};
use crate::form::{costs, cut, dated, export, ocsf, or, parquet};

/// After a restore the same indexes are other events.
fn history(link: &Link) -> String {
    link.shared
        .port
        .state()
        .cluster
        .as_ref()
        .map(|cluster| format!("{}-{}", cut(&cluster.id.to_string(), 12), cluster.epoch))
        .unwrap_or_default()
}

pub(super) async fn send(link: &Link, batch: &Batch) -> Tried {
    let bucket = Bucket::of(link).await?;
    if link.memory().tended_ms + DAY_MS < link.now_ms() {
        bucket.tend().await?;
        link.memory().tended_ms = link.now_ms();
    }
    let (history, first_ms) = (history(link), batch.items.first().map(|item| item.event.log_time.0));
    match link.sink.form() {
        "export" => {
            let whole = link.read((batch.after, batch.to), usize::MAX).await?;
            let day = first_ms.map_or_else(|| "places".to_owned(), |ms| dated(ms, "%Y%m%d"));
            let key = format!("{history}/{:020}-{:020}-{day}.jsonl", whole.after + 1, whole.to);
            put(link, &bucket, &key, export::file(link, &whole).await?.into()).await
        }
        "costs" => {
            // A day that is not over would take the name of the whole.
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
                let folder = format!(
                    "{class}/region={region}/accountId={}/eventDay={day}",
                    or(sink.account.as_str(), "external")
                );
                let key =
                    format!("{folder}/{}.{}.{history}-{first}-{}.parquet", sink.tenant, sink.id, batch.to);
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

fn encrypted(link: &Link, bucket: &Bucket<'_>, key: &str, body: Vec<u8>) -> Outgoing {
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

async fn put(link: &Link, bucket: &Bucket<'_>, key: &str, body: Vec<u8>) -> Tried {
    let mut request = encrypted(link, bucket, key, body).header("if-none-match", "*");
    if !link.sink.lock.is_empty() {
        // By log time: a lock that one wrong clock set could never be shortened.
        let until = dated(
            link.shared.port.state().log_time.0 + u64::from(link.sink.retention_days) * DAY_MS,
            "%FT%TZ",
        );
        request = request
            .header("x-amz-object-lock-mode", link.sink.lock.to_uppercase())
            .header("x-amz-object-lock-retain-until-date", until);
    }
    match bucket.send(request).await {
        Err(failure) if failure.status == 412 => Ok(()),
        answer => answer.map(drop),
    }
}

/// Readers of tables pass over names that begin with `_`.
pub(super) async fn test(link: &Link) -> Tried {
    let bucket = Bucket::of(link).await?;
    bucket.tend().await?;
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

/// Narrows the batch to the range that objects are missing in.
pub(super) async fn keep_missing(link: &Link, batch: &mut Batch) -> Tried {
    let bucket = Bucket::of(link).await?;
    let folder = format!("{}{}/", bucket.prefix, history(link));
    let (mut after, end) = (
        format!("{folder}{:020}", batch.after.saturating_sub(SPAN_MAX)),
        format!("{folder}{:020}", batch.to + 1),
    );
    let mut lacking: Vec<u64> = (batch.after + 1..=batch.to).collect();
    while after < end {
        let asked = query(&[("list-type", "2"), ("prefix", &folder), ("start-after", &after)]);
        let listed = bucket.send(bucket.request(Method::GET, &format!("?{asked}"))).await?;
        let keys = elements(&listed, "Key");
        for key in &keys {
            let mut numbers = key.trim_start_matches(&folder).split('-').map(str::parse);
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
