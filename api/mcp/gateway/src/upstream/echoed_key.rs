//! Removes a person's key from an upstream's errors, which reach logs, health details and recordings.

use bytes::Bytes;
use bytestring::ByteString;
use http::{HeaderName, HeaderValue};
use only1mcp_domain::redact::REDACTED;

/// Shorter values occur in ordinary text.
const KEY_BYTES_MIN: usize = 8;

/// An extension of a response: the personal key that its request carried.
#[derive(Clone)]
pub(super) struct SentKey {
    pub(super) header: HeaderName,
    pub(super) key: String,
    /// Whether the response's status is an error.
    pub(super) has_failed: bool,
}

impl SentKey {
    pub(super) fn as_secret(&self) -> Option<(HeaderName, HeaderValue)> {
        Some((self.header.clone(), self.key.parse().ok()?))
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
        if !is_error || self.key.len() < KEY_BYTES_MIN {
            return None;
        }
        let in_json = self.key.replace('\\', "\\\\").replace('"', "\\\"");
        let in_form: String = url::form_urlencoded::byte_serialize(self.key.as_bytes()).collect();
        let in_url = in_form.replace('+', "%20").replace("%7E", "~");
        let forms = [
            &in_form,
            &in_url,
            &in_url.replace("%2F", "/"),
            &in_json.replace('/', "\\/"),
            &in_json,
            &self.key,
        ];
        Some(forms.into_iter().fold(text.to_owned(), |text, form| text.replace(form, REDACTED)))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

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
            let sent = SentKey { header: http::header::AUTHORIZATION, key: key.to_owned(), has_failed };
            assert_eq!(!sent.redact_event(body.into()).contains("sample"), is_redacted, "{body}");
        }
    }
}
