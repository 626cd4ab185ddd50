//! Reads the fields of a response. A missing one has its default value, as in protobuf.

use serde_json::Value;

static MISSING: Value = Value::Null;

/// `path` is a JSON pointer without its first slash.
pub(super) fn field<'v>(message: &'v Value, path: &str) -> &'v Value {
    message.pointer(&format!("/{path}")).unwrap_or(&MISSING)
}

pub(crate) fn text<'v>(message: &'v Value, path: &str) -> &'v str {
    field(message, path).as_str().unwrap_or_default()
}

pub(crate) fn items<'v>(message: &'v Value, path: &str) -> &'v [Value] {
    field(message, path).as_array().map_or(&[], Vec::as_slice)
}

/// Integers of 64 bits arrive as text.
pub(crate) fn number(message: &Value, path: &str) -> Option<u64> {
    text(message, path).parse().ok()
}

pub(super) fn time(message: &Value, path: &str) -> Option<String> {
    number(message, path).map(only1mcp_text::time::time_text)
}

/// Parses a field that holds JSON as text.
pub(super) fn embedded(message: &Value, path: &str) -> Value {
    serde_json::from_str(text(message, path)).unwrap_or_default()
}
