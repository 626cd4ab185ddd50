//! Signs a request as the Standard Webhooks specification defines it: with HMAC-SHA256 over id, time and body, once
//! under each key that is shared with the receiver.

use aws_lc_rs::hmac;
use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use only1mcp_domain::command::Secret32;

use crate::attempt::Outgoing;

pub(crate) fn signed<'a>(
    url: &str,
    keys: impl Iterator<Item = &'a Secret32>,
    id: &str,
    body: &serde_json::Value,
    now_ms: u64,
) -> Outgoing {
    let (request, timestamp_s) = (Outgoing::post(url, body), now_ms / 1_000);
    let signatures = signatures(keys, id, timestamp_s, &request.body);
    request
        .header("webhook-id", id)
        .header("webhook-timestamp", timestamp_s)
        .header("webhook-signature", signatures)
}

/// Returns the value of the header `webhook-signature`, with one signature for each key. So a receiver that still has a
/// replaced secret can verify the request too.
fn signatures<'a>(
    keys: impl Iterator<Item = &'a Secret32>,
    id: &str,
    timestamp_s: u64,
    body: &[u8],
) -> String {
    keys.map(|key| signature(key, id, timestamp_s, body)).collect::<Vec<_>>().join(" ")
}

fn signature(key: &Secret32, id: &str, timestamp_s: u64, body: &[u8]) -> String {
    let key = hmac::Key::new(hmac::HMAC_SHA256, &key.0);
    let mut context = hmac::Context::with_key(&key);
    context.update(format!("{id}.{timestamp_s}.").as_bytes());
    context.update(body);
    format!("v1,{}", STANDARD.encode(context.sign()))
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Source: Python's `hmac.new(bytes(range(32)), b"41.1800000000.{}", "sha256")`.
    #[test]
    fn signature_equals_pythons() {
        let key = Secret32(std::array::from_fn(|at| u8::try_from(at).unwrap()));
        assert_eq!(
            signature(&key, "41", 1_800_000_000, b"{}"),
            "v1,jXO9RyIHkz1fEsaJ+Vu3hTYMZMVLwBeOeoFCc2teiUM="
        );
    }
}
