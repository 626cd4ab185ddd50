//! Removes a request's credentials from an upstream's errors, which reach callers, logs, health details and recordings.

use std::borrow::Cow;
use std::sync::{Arc, LazyLock};

use bytes::Bytes;
use bytestring::ByteString;
use http::{HeaderName, HeaderValue};
use memchr::memmem::Finder;
use only1mcp_domain::model::HeaderSecret;
use only1mcp_domain::redact::REDACTED;
use parking_lot::{Mutex, MutexGuard};
use serde_json::Value;

/// Shorter values occur in ordinary text.
const KEY_BYTES_MIN: usize = 8;
/// Longer words and numbers count as secrets under any header name.
const ORDINARY_LENGTH: usize = 15;
/// Up to this length, a key in one case and without digits is a placeholder, such as `sk-no-key-required`.
const PLACEHOLDER_BYTES_MAX: usize = 23;
const RECENT_TOKENS_MAX: usize = 4;

/// The end of `"error"` and of `"isError"`.
static ERROR_END: LazyLock<Finder<'static>> = LazyLock::new(|| Finder::new("rror\""));

/// The last tokens that a connection sent, newest first. An error may arrive on a stream that was opened with another
/// token than its request, as with HTTP+SSE after a refresh.
#[derive(Default)]
pub(super) struct RecentTokens(Mutex<Vec<String>>);

impl RecentTokens {
    pub(super) fn record(&self, token: &str) {
        let mut tokens = self.lock();
        if !tokens.iter().any(|known| known == token) {
            tokens.insert(0, token.to_owned());
            tokens.truncate(RECENT_TOKENS_MAX);
        }
    }

    fn lock(&self) -> MutexGuard<'_, Vec<String>> {
        self.0.lock()
    }
}

/// An extension of a response: the credentials that its request carried.
#[derive(Clone, Default)]
pub struct SentKey {
    /// An OAuth access token or a personal key.
    pub(super) token: Option<(HeaderName, String)>,
    pub(super) recent: Option<Arc<RecentTokens>>,
    /// See [`configured_keys`].
    pub(super) configured: Arc<[String]>,
    /// Whether the response's status is an error.
    pub(super) has_failed: bool,
}

impl SentKey {
    /// For an error of an upstream that was sent these secrets.
    pub fn of_failure(headers: &[HeaderSecret]) -> Self {
        Self { configured: configured_keys(headers), has_failed: true, ..Self::default() }
    }

    pub(super) fn as_secret(&self) -> Option<(HeaderName, HeaderValue)> {
        let (header, key) = self.token.as_ref()?;
        Some((header.clone(), key.parse().ok()?))
    }

    pub fn redact_body(&self, body: Bytes) -> Bytes {
        // Spares a large result the validation below.
        if !self.has_failed && !mentions_error(&body) {
            return body;
        }
        let redacted = match str::from_utf8(&body) {
            Ok(text) => self.redacted(text),
            Err(_) => self.redacted(&String::from_utf8_lossy(&body)),
        };
        redacted.map_or(body, Bytes::from)
    }

    pub(super) fn redact_event(&self, data: ByteString) -> ByteString {
        self.redacted(&data).map_or(data, ByteString::from)
    }

    /// Returns `None` if there is nothing to remove.
    pub(super) fn redacted(&self, text: &str) -> Option<String> {
        if !self.has_failed && !mentions_error(text.as_bytes()) {
            return None;
        }
        let mut tokens = self.recent.as_ref().map(|recent| recent.lock().clone()).unwrap_or_default();
        tokens.extend(self.token.iter().map(|(_, token)| token.clone()));
        tokens.retain(|token| token.len() >= KEY_BYTES_MIN);
        let kept = without(text, &tokens);
        // Not every header is a secret, so a result that merely mentions an error stays whole.
        let redacted = without(kept.as_deref().unwrap_or(text), &self.configured);
        redacted.filter(|_| self.has_failed || is_failure(text)).or(kept)
    }
}

/// Removes a model provider's keys from any output. It ignores placeholders, which ordinary text can contain.
pub struct KeyFinder(Vec<Finder<'static>>);

impl KeyFinder {
    pub fn new(headers: &[HeaderSecret]) -> Self {
        let mut finders = Vec::new();
        for header in headers.iter().filter(|header| names_credential(&header.name.to_ascii_lowercase())) {
            let keys = configured_keys(std::slice::from_ref(header));
            for key in keys.iter().filter(|key| !key.contains(' ') && !is_placeholder(key)) {
                finders.extend(encodings(key).iter().map(|form| Finder::new(form).into_owned()));
            }
        }
        Self(finders)
    }

    /// Copies only output that has a key.
    pub fn redact(&self, mut output: Bytes) -> Bytes {
        for finder in &self.0 {
            if finder.find(&output).is_some() {
                let key = String::from_utf8_lossy(finder.needle());
                output = String::from_utf8_lossy(&output).replace(&*key, REDACTED).into();
            }
        }
        output
    }
}

/// Looks for `"error"` and `"isError": true` in one pass, because successful responses are scanned too.
fn mentions_error(text: &[u8]) -> bool {
    ERROR_END.find_iter(text).any(|at| {
        let (before, after) = (
            text.get(..at).unwrap_or_default(),
            text.get(at + ERROR_END.needle().len()..).unwrap_or_default(),
        );
        let value = after.iter().skip_while(|byte| matches!(byte, b':' | b' '));
        before.ends_with(b"\"e") || (before.ends_with(b"\"isE") && value.take(4).eq(b"true"))
    })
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
        let is_credential = names_credential(&name);
        let parts = header.value.split([' ', ',', ';', '=', ':', '"']).chain([header.value.as_str()]);
        let parts = parts.filter(|part| part.len() >= KEY_BYTES_MIN && (is_credential || !is_ordinary(part)));
        keys.extend(parts.map(str::to_owned));
    }
    keys.sort_by_key(|key| std::cmp::Reverse(key.len()));
    keys.dedup();
    keys.into()
}

fn names_credential(lowercase: &str) -> bool {
    ["auth", "cookie", "key", "pass", "secret", "token"].iter().any(|word| lowercase.contains(word))
}

fn is_placeholder(key: &str) -> bool {
    let is_mixed = key.contains(char::is_numeric)
        || (key.contains(char::is_lowercase) && key.contains(char::is_uppercase));
    key.len() <= if is_mixed { ORDINARY_LENGTH } else { PLACEHOLDER_BYTES_MAX }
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

/// Returns `None` if `text` contains none of `keys`.
fn without(text: &str, keys: &[String]) -> Option<String> {
    let mut text = Cow::Borrowed(text);
    for form in keys.iter().map(String::as_str).flat_map(encodings) {
        if text.contains(form.as_str()) {
            text = Cow::Owned(text.replace(form.as_str(), REDACTED));
        }
    }
    match text {
        Cow::Owned(text) => Some(text),
        Cow::Borrowed(_) => None,
    }
}

fn encodings(key: &str) -> Vec<String> {
    let in_json = key.replace('\\', "\\\\").replace('"', "\\\"");
    let in_form: String = url::form_urlencoded::byte_serialize(key.as_bytes()).collect();
    let in_url = in_form.replace('+', "%20").replace("%7E", "~");
    let (in_path, escaped) = (in_url.replace("%2F", "/"), in_json.replace('/', "\\/"));
    let mut forms = vec![in_form, in_url, in_path, escaped, in_json, key.to_owned()];
    forms.dedup();
    forms
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_real_keys_are_removed_from_ordinary_output() {
        for (name, key, is_real) in [
            ("Authorization", "ollama", false),
            ("Authorization", "EMPTY", false),
            ("Authorization", "sample-12345678", false),
            ("Authorization", "sample-123456789", true),
            ("x-api-key", "sample-ABCDEFGHI", true),
            ("x-api-key", "sample-key-not-required", false),
            ("x-api-key", "sample-key-of-some-words", true),
            ("anthropic-beta", "sample-123456789", false),
        ] {
            let finder =
                KeyFinder::new(&[HeaderSecret { name: name.to_owned(), value: format!("Bearer {key}") }]);
            let text = |key: &str| format!("Bearer {key}, {key}");
            assert_eq!(finder.redact(text(key).into()), text(if is_real { REDACTED } else { key }));
        }
    }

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
    fn tokens_sent_after_a_stream_opened_are_removed() {
        let recent = Arc::new(RecentTokens::default());
        let sent = SentKey { recent: Some(recent.clone()), ..SentKey::default() };
        for number in 0..=RECENT_TOKENS_MAX {
            recent.record(&format!("sample-{number}"));
        }
        let shown = sent.redacted(r#"{"error":"sample-0 sample-1"}"#);
        assert_eq!(shown.as_deref(), Some(r#"{"error":"sample-0 [redacted]"}"#));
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
                token: Some((http::header::AUTHORIZATION, key.to_owned())),
                has_failed,
                ..SentKey::default()
            };
            assert_eq!(!sent.redact_event(body.into()).contains("sample"), is_redacted, "{body}");
        }
    }
}
