//! Keeps a sink's own rule in a bucket's lifecycle configuration, and leaves all else in it unchanged.

use http::Method;
use only1mcp_domain::model::Sink;

use super::bucket::Bucket;
use super::xml::{elements, values};
use crate::attempt::AttemptResult;

/// A setting of the whole configuration. A write without it resets it.
const MINIMUM_SIZE: &str = "x-amz-transition-default-minimum-object-size";

fn actions(sink: &Sink) -> String {
    let mut actions = String::new();
    for (days, class) in [(sink.infrequent_after_days, "STANDARD_IA"), (sink.glacier_after_days, "GLACIER")] {
        if days > 0 {
            actions +=
                &format!("<Transition><Days>{days}</Days><StorageClass>{class}</StorageClass></Transition>");
        }
    }
    if sink.retention_days > 0 {
        actions += &format!("<Expiration><Days>{}</Days></Expiration>", sink.retention_days);
        // In a versioned bucket, expiration alone deletes nothing.
        actions +=
            "<NoncurrentVersionExpiration><NoncurrentDays>1</NoncurrentDays></NoncurrentVersionExpiration>";
    }
    actions
}

pub(super) async fn apply(sink: &Sink, bucket: &Bucket<'_>) -> AttemptResult {
    let (actions, id) = (actions(sink), format!("only1mcp.{}.{}", sink.tenant, sink.id));
    let (headers, present) = match bucket.setting_with_headers("lifecycle").await {
        // A sink without a rule does not need permission to read the rules.
        Err(_) if actions.is_empty() => return Ok(()),
        present => present?,
    };
    // Writing back a part would delete the other rules.
    values(&present).ok_or("the store's lifecycle configuration cannot be read")?;
    let (old, mut rules): (Vec<_>, Vec<_>) =
        elements(&present, "Rule").into_iter().partition(|rule| elements(rule, "ID") == [&id]);
    // Without a size in the filter, objects under 128 KB would never move.
    let filter =
        format!("<Prefix>{}</Prefix><ObjectSizeGreaterThan>1</ObjectSizeGreaterThan>", bucket.prefix);
    let own = format!("<ID>{id}</ID><Filter><And>{filter}</And></Filter><Status>Enabled</Status>{actions}");
    match (actions.is_empty(), &*old) {
        (true, []) => return Ok(()),
        (true, _) if rules.is_empty() => {
            return bucket.send(bucket.request(Method::DELETE, "?lifecycle")).await.map(drop);
        }
        (true, _) => {}
        (false, [old]) if values(old) == values(&own) => return Ok(()),
        (false, _) => rules.push(&own),
    }
    let xml = format!(
        "<LifecycleConfiguration><Rule>{}</Rule></LifecycleConfiguration>",
        rules.join("</Rule><Rule>")
    );
    let mut request = bucket.request(Method::PUT, "?lifecycle").body("application/xml", xml);
    if let Some(size) = headers.get(MINIMUM_SIZE).and_then(|size| size.to_str().ok()) {
        request = request.header(MINIMUM_SIZE, size);
    }
    bucket.send(request).await?;
    // Some stores respond with 200 and drop unsupported settings.
    let has_transition = |xml: &str| !elements(xml, "Transition").is_empty();
    let is_kept = !has_transition(&actions) || has_transition(&bucket.setting("lifecycle").await?);
    if is_kept { Ok(()) } else { Err("the store does not show its transitions, or not yet".into()) }
}
