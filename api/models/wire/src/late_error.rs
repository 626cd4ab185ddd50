//! Reads an error that a provider has sent after the status 200, as an event or in place of an answer.

use bytes::Bytes;

use crate::json::{Value, is_json, quoted};

/// Parts of an error's type or code, and the status that they stand for. The first match counts. `None`: the request is at
/// fault, so another provider would refuse it too.
const STATUSES: [(&str, Option<u16>); 5] = [
    ("rate_limit too_many throttl exhausted quota 429", Some(429)),
    ("overloaded unavailable 503 529", Some(503)),
    ("server_error api_error", Some(502)),
    ("invalid_encrypted_content", Some(400)),
    ("invalid badrequest context_length content_filter policy too_large image 400 413 422", None),
];

/// Returns the status that the error would have had before the answer began; `None` if the request is at fault.
pub fn late_error_status(message: &[u8]) -> Option<u16> {
    let names = error_of(Value::root(message)).pick(["type", "code", "status"]);
    let names: Vec<u8> =
        names.into_iter().flatten().flat_map(|name| name.raw().to_ascii_lowercase()).collect();
    let names = String::from_utf8_lossy(&names);
    let found = STATUSES.iter().find(|(parts, _)| parts.split(' ').any(|part| names.contains(part)));
    found.map_or(Some(502), |(_, status)| *status)
}

/// Returns the error of an event as the body of a response, in a form that both vendors' clients read.
pub fn late_error_body(event_data: &[u8]) -> Bytes {
    let error = if is_json(event_data) {
        String::from_utf8_lossy(error_of(Value::root(event_data)).raw()).into_owned()
    } else {
        format!(r#"{{"message":{}}}"#, quoted(&String::from_utf8_lossy(event_data)))
    };
    format!(r#"{{"type":"error","error":{error}}}"#).into()
}

fn error_of(message: Value<'_>) -> Value<'_> {
    let message = message.get("response").unwrap_or(message);
    message.get("error").unwrap_or(message)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn errors_of_the_provider_differ_from_those_of_the_request() {
        for (event, status) in [
            (r#"{"type":"error","error":{"type":"overloaded_error","message":"invalid"}}"#, Some(503)),
            (r#"{"error":{"type":"invalid_request_error","code":"rate_limit_exceeded"}}"#, Some(429)),
            (r#"{"type":"response.failed","response":{"error":{"code":"server_error"}}}"#, Some(502)),
            (r#"{"type":"response.failed","response":{"error":{"code":"context_length_exceeded"}}}"#, None),
            (r#"{"type":"response.failed","response":{"error":{"code":"image_parse_error"}}}"#, None),
            (r#"{"type":"error","code":"invalid_encrypted_content"}"#, Some(400)),
            (r#"{"object":"error","type":"BadRequestError","code":400}"#, None),
            (r#"{"error":"out of memory"}"#, Some(502)),
            ("no \"JSON", Some(502)),
        ] {
            let body = late_error_body(event.as_bytes());
            assert!(is_json(&body), "{event}");
            assert_eq!([event.as_bytes(), &body].map(late_error_status), [status; 2], "{event}");
        }
    }
}
