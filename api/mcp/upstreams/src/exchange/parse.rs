//! Reads an upstream's messages, and the results and errors in them.

use bytestring::ByteString;
use only1mcp_mcp_protocol::json::{BadMessage, Message, RawObject};

use crate::error::UpstreamError;

const BYTE_ORDER_MARK: char = '\u{feff}';

/// Parses one message, or an array of them as version 2025-03-26 allows. Invalid elements of an array are skipped.
pub(crate) fn parse_messages(text: impl Into<ByteString>) -> Result<Vec<Message>, UpstreamError> {
    let whole = text.into();
    let text = whole.trim_start_matches(BYTE_ORDER_MARK);
    let parse = |text: &str| {
        Message::parse(whole.slice_ref(text)).map_err(|bad| match bad {
            BadMessage::Syntax => UpstreamError::Protocol { why: "not JSON" },
            BadMessage::Invalid { why, .. } => UpstreamError::Protocol { why },
        })
    };
    if !text.trim_start().starts_with('[') {
        return Ok(vec![parse(text)?]);
    }
    let parts: Vec<&serde_json::value::RawValue> =
        serde_json::from_str(text).map_err(|_| UpstreamError::Protocol { why: "not JSON" })?;
    Ok(parts.into_iter().filter_map(|part| parse(part.get()).ok()).collect())
}

/// Returns the result of an answer, or its error as an [`UpstreamError`].
pub(crate) fn result_of(answer: &Message) -> Result<RawObject, UpstreamError> {
    if let Some(error) = answer.object.object("error") {
        let code = error.get("code").and_then(|code| code.get().parse().ok()).unwrap_or(0);
        let message = error.text("message").unwrap_or_default().chars().take(200).collect();
        return Err(UpstreamError::Refused { code, message });
    }
    answer.object.object("result").ok_or(UpstreamError::Protocol { why: "a result is not an object" })
}

pub(crate) fn error_code(message: &Message) -> Option<i64> {
    match result_of(message) {
        Err(UpstreamError::Refused { code, .. }) => Some(code),
        _ => None,
    }
}
