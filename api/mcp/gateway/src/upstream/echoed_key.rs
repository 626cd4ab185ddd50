//! Removes a request's credentials from an upstream's errors, which reach callers, logs, health details and recordings.

use std::sync::Arc;

use bytes::Bytes;
use bytestring::ByteString;
use http::{HeaderName, HeaderValue};
use only1mcp_domain::model::HeaderSecret;
use only1mcp_domain::redact::REDACTED;
use serde_json::Value;

/// Shorter values occur in ordinary text.
const KEY_BYTES_MIN: usize = 8;
/// Longer words and numbers count as secrets under any header name.
const ORDINARY_LENGTH: usize = 15;

/// An extension of a response: the credentials that its request carried.
#[derive(Clone, Default)]
pub(super) struct SentKey {
    pub(super) personal: Option<(HeaderName, String)>,
    /// See [`configured_keys`].
    pub(super) configured: Arc<[String]>,
    /// Whether the response's status is an error.
    pub(super) has_failed: bool,
}

impl SentKey {
    pub(super) fn as_secret(&self) -> Option<(HeaderName, HeaderValue)> {
        let (header, key) = self.personal.as_ref()?;
        Some((header.clone(), key.parse().ok()?))
    }

    pub(super) fn redact_body(&self, body: Bytes) -> Bytes {
        str::from_utf8(&body).ok().and_then(|text| self.redacted(text)).map_or(body, Bytes::from)
    }

    pub(super) fn redact_event(&self, data: ByteString) -> ByteString {
        self.redacted(&data).map_or(data, ByteString::from)
    }

    fn redacted(&self, text: &str) -> Option<String> {
        let is_true = |rest: &str| rest.trim_start_matches([':', ' ']).starts_with("true");
        let is_error =
            self.has_failed || text.contains("\"error\"") || text.split("\"isError\"").skip(1).any(is_true);
        if !is_error {
            return None;
        }
        let personal = self.personal.iter().map(|(_, key)| key).filter(|key| key.len() >= KEY_BYTES_MIN);
        let kept = personal.fold(text.to_owned(), |text, key| without(text, key));
        let redacted = self.configured.iter().fold(kept.clone(), |text, key| without(text, key));
        // Not every header is a secret, so a result that merely mentions an error stays whole.
        let applies = redacted != kept && (self.has_failed || is_failure(text));
        Some(if applies { redacted } else { kept })
    }
}

/// Returns the values of headers and their parts, such as the token after `Bearer`, longest first. Words, dates and
/// media types are left out, unless the header is named like a credential.
pub(super) fn configured_keys(headers: &[HeaderSecret]) -> Arc<[String]> {
    let mut keys = Vec::new();
    for header in headers {
        let name = header.name.to_ascii_lowercase();
        if ["accept", "content-type", "host", "user-agent"].contains(&name.as_str()) {
            continue;
        }
        let is_credential =
            ["auth", "cookie", "key", "pass", "secret", "token"].iter().any(|word| name.contains(word));
        let parts = header.value.split([' ', ',', ';', '=', ':', '"']).chain([header.value.as_str()]);
        let parts = parts.filter(|part| part.len() >= KEY_BYTES_MIN && (is_credential || !is_ordinary(part)));
        keys.extend(parts.map(str::to_owned));
    }
    keys.sort_by_key(|key| std::cmp::Reverse(key.len()));
    keys.dedup();
    keys.into()
}

fn is_ordinary(text: &str) -> bool {
    text.len() <= ORDINARY_LENGTH
        && (text.bytes().all(|byte| byte.is_ascii_lowercase()) || !text.contains(char::is_alphabetic))
}

/// Whether a message, or one of a batch, reports a failure. Text that is not JSON counts as one.
fn is_failure(text: &str) -> bool {
    let has_failed = |message: &Value| {
        ["/error", "/result/isError", "/result/error", "/result/result/isError"]
            .iter()
            .filter_map(|path| message.pointer(path))
            .any(|value| !matches!(value, Value::Null | Value::Bool(false)))
    };
    match serde_json::from_str::<Value>(text) {
        Ok(Value::Array(batch)) => batch.iter().any(has_failed),
        Ok(message) => has_failed(&message),
        Err(_) => true,
    }
}

fn without(text: String, key: &str) -> String {
    let in_json = key.replace('\\', "\\\\").replace('"', "\\\"");
    let in_form: String = url::form_urlencoded::byte_serialize(key.as_bytes()).collect();
    let in_url = in_form.replace('+', "%20").replace("%7E", "~");
    let forms: [&str; 6] =
        [&in_form, &in_url, &in_url.replace("%2F", "/"), &in_json.replace('/', "\\/"), &in_json, key];
    forms
        .into_iter()
        .fold(text, |text, form| if text.contains(form) { text.replace(form, REDACTED) } else { text })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn configured_secrets_are_removed_only_from_errors() {
        let headers =
            [("Authorization", "Bearer sampleone"), ("x", "k=1;sample-2"), ("version", "2025-06-18")]
                .map(|(name, value)| HeaderSecret { name: name.to_owned(), value: value.to_owned() });
        let sent = SentKey { configured: configured_keys(&headers), ..SentKey::default() };
        for (body, is_redacted) in [
            (r#"{"error":{"message":"sampleone sample-2 2025-06-18"}}"#, true),
            (r#"[{"result":{"isError":true,"text":"sampleone 2025-06-18"}}]"#, true),
            (r#"{"result":{"structuredContent":{"error":"sample-2 2025-06-18"}}}"#, false),
        ] {
            let shown = sent.redact_event(body.into());
            assert_eq!(!shown.contains("sample"), is_redacted, "{body}");
            assert!(shown.contains("2025-06-18"));
        }
    }

    #[test]
    fn key_is_removed_from_errors() {
        for (key, has_failed, body, is_redacted) in [
            ("sample/1", true, "bad sample/1", true),
            ("sample/1=", true, "bad sample%2F1%3D or sample/1%3D", true),
            ("sample/", true, "bad sample/", false),
            ("sample/1", false, r#"{"error":{"message":"bad sample\/1"}}"#, true),
            ("sample/1", false, r#"{"result":{"isError": true,"text":"sample/1"}}"#, true),
            ("sample/1", false, r#"{"result":{"isError":false,"text":"sample/1"}}"#, false),
        ] {
            let sent = SentKey {
                personal: Some((http::header::AUTHORIZATION, key.to_owned())),
                has_failed,
                ..SentKey::default()
            };
            assert_eq!(!sent.redact_event(body.into()).contains("sample"), is_redacted, "{body}");
        }
    }
}
