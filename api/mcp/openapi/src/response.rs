//! A model reads results and not HTTP, so every response becomes content, errors and redirects too.

use base64::prelude::{BASE64_STANDARD, Engine};
use http::header::{CONTENT_ENCODING, CONTENT_TYPE};
use http::{HeaderMap, StatusCode};
use serde_json::value::RawValue;
use serde_json::{Value, json};

use crate::argument::tokens;
use crate::content;
use crate::headers::{Selection, value_text};
use crate::media::{OCTET_STREAM, essence, is_json};

/// With the levels of the message around it, this stays within the 64 that the gateway allows.
const STRUCTURED_DEPTH_MAX: usize = 60;

/// The response of an API to a call.
#[derive(Debug, Clone, Copy)]
pub struct Response<'a> {
    pub status: StatusCode,
    pub headers: &'a HeaderMap,
    pub body: &'a [u8],
    /// The limit for the body after decompression. The caller bounds `body` itself.
    pub body_bytes_max: usize,
}

/// The body comes first. Headers follow in a block of their own, so that the body stays parseable.
pub(crate) fn result(
    response: Response<'_>,
    selection: &Selection<'_>,
    is_confidential: bool,
) -> Box<RawValue> {
    let Response { status, headers, body, body_bytes_max } = response;
    let status_line = format!("HTTP {} {}", status.as_u16(), status.canonical_reason().unwrap_or_default());
    let (status_line, is_error) = (status_line.trim_end(), !status.is_success());
    let content_type = headers.get(CONTENT_TYPE).map(value_text).unwrap_or_default();
    let (mut header_lines, mut structured) = (selection.lines(headers), None);
    let decompressed = content::decompress(headers, body, body_bytes_max);
    let decoded = decompressed.as_deref().and_then(|bytes| content::text(&content_type, bytes));
    let mut blocks = Vec::new();
    match decoded.as_deref() {
        _ if decompressed.as_deref().unwrap_or(body).is_empty() => blocks.push(text(status_line)),
        Some(decoded) if is_error => blocks.push(text(&format!("{status_line}\n{decoded}"))),
        Some(decoded) => {
            structured = is_json(&essence(&content_type)).then(|| compact_object(decoded)).flatten();
            blocks.push(text(decoded));
        }
        None if is_confidential && decompressed.is_none() => {
            blocks.push(text(&format!(
                "{status_line}\nThe body is omitted because it cannot be decompressed and may contain credentials."
            )));
        }
        None => {
            blocks.extend(is_error.then(|| text(status_line)));
            if let Some(bytes) = &decompressed {
                blocks.push(binary(&essence(&content_type), bytes));
            } else {
                blocks.push(binary(OCTET_STREAM, body));
                for name in [CONTENT_TYPE, CONTENT_ENCODING] {
                    let values = headers.get_all(&name).iter();
                    header_lines.extend(values.map(|value| format!("{name}: {}", value_text(value))));
                }
            }
        }
    }
    if !header_lines.is_empty() {
        blocks.push(text(&format!("Response headers ({status_line}):\n{}", header_lines.join("\n"))));
    }
    let structured = structured.map(|object| format!(r#","structuredContent":{object}"#)).unwrap_or_default();
    let result = format!(r#"{{"content":{}{structured},"isError":{is_error}}}"#, Value::from(blocks));
    RawValue::from_string(result).unwrap_or_default()
}

/// A JSON object on one line, with its numbers as written. `None` for anything else, and for an object that would
/// make a client's parser reject the whole message.
fn compact_object(json: &str) -> Option<String> {
    serde_json::from_str::<&RawValue>(json).ok().filter(|raw| raw.get().starts_with('{'))?;
    let (mut compact, mut depth) = (String::with_capacity(json.len()), 0);
    for token in tokens(json) {
        match token.as_bytes().first()? {
            b'{' | b'[' if depth == STRUCTURED_DEPTH_MAX => return None,
            b'{' | b'[' => depth += 1,
            b'}' | b']' => depth -= 1,
            // Half of a surrogate pair.
            b'"' if token.contains("\\u") && serde_json::from_str::<String>(token).is_err() => return None,
            b'-' | b'0'..=b'9' if token.parse().is_ok_and(f64::is_infinite) => return None,
            _ => {}
        }
        compact.push_str(token);
    }
    Some(compact)
}

fn text(text: &str) -> Value {
    json!({"type": "text", "text": text})
}

fn binary(media: &str, body: &[u8]) -> Value {
    let data = BASE64_STANDARD.encode(body);
    let media = if media.is_empty() { OCTET_STREAM } else { media };
    match media.split_once('/') {
        Some((kind @ ("image" | "audio"), _)) => json!({"type": kind, "data": data, "mimeType": media}),
        _ => {
            json!({"type": "resource", "resource": {"uri": "only1mcp://response", "mimeType": media, "blob": data}})
        }
    }
}
