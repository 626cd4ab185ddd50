//! Sends events to a custom URL, signed like budget webhooks.

use base64::prelude::{BASE64_STANDARD, Engine as _};
use only1mcp_domain::command::Secret32;
use serde_json::json;

use super::Connector;
use crate::attempt::AttemptResult;
use crate::batch::Item;
use crate::form::time;
use crate::sign::signed;

pub(super) async fn send(link: &Connector, items: &[Item]) -> AttemptResult {
    let key = BASE64_STANDARD
        .decode(link.sink.secret.trim_start_matches("whsec_"))
        .ok()
        .and_then(|key| key.try_into().ok());
    let keys = [Secret32(key.ok_or("has a secret that is not `whsec_` and 32 bytes in base64")?)];
    for item in items {
        let body = json!({"type": item.event.action, "timestamp": time(item.event.log_time.0), "data": link.document(item)});
        link.fetch(signed(&link.sink.url, keys.iter(), &item.sealed.hash.to_string(), &body, link.now_ms()))
            .await?;
    }
    Ok(())
}
