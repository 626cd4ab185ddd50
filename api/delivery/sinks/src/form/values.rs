//! JSON, string and time helpers shared by all formats.

use only1mcp_domain::hex;
use only1mcp_text::time::{format, timestamp};
use serde_json::Value;

/// Paths are JSON pointers. Missing values read as empty.
pub(crate) trait Json {
    fn at(&self, path: &str) -> &Value;

    fn text(&self, path: &str) -> &str {
        self.at(path).as_str().unwrap_or_default()
    }

    fn list(&self, path: &str) -> &[Value] {
        self.at(path).as_array().map_or(&[], Vec::as_slice)
    }

    /// Adds or replaces members.
    fn with(self, more: Value) -> Value;

    /// Removes empty members at every depth, and replaces the NUL character, which PostgreSQL and syslog do not take.
    fn tidy(self) -> Value;
}

impl Json for Value {
    fn at(&self, path: &str) -> &Value {
        self.pointer(path).unwrap_or(&Value::Null)
    }

    fn with(mut self, more: Value) -> Value {
        if let (Value::Object(members), Value::Object(more)) = (&mut self, more) {
            members.extend(more);
        }
        self
    }

    fn tidy(mut self) -> Value {
        stays(&mut self);
        self
    }
}

fn stays(value: &mut Value) -> bool {
    match value {
        Value::Null => false,
        Value::Bool(_) | Value::Number(_) => true,
        Value::String(text) => {
            if text.contains('\0') {
                *text = text.replace('\0', "\u{fffd}");
            }
            !text.is_empty()
        }
        Value::Array(items) => {
            items.retain_mut(stays);
            !items.is_empty()
        }
        Value::Object(members) => {
            members.retain(|_, value| stays(value));
            !members.is_empty()
        }
    }
}

/// Returns null for invalid JSON.
pub(crate) fn parsed(text: impl AsRef<[u8]>) -> Value {
    serde_json::from_slice(text.as_ref()).unwrap_or_default()
}

/// In records, 0 and the empty string mean the default.
pub(crate) fn or<T: Default + PartialEq>(value: T, default: T) -> T {
    if value == T::default() { default } else { value }
}

pub(crate) fn cut(text: &str, bytes_max: usize) -> &str {
    text.get(..text.floor_char_boundary(bytes_max)).unwrap_or_default()
}

/// Formats a time in UTC.
pub(crate) fn dated(ms: u64, form: &str) -> String {
    format(timestamp(ms).unwrap_or_default(), form)
}

pub(crate) fn time(ms: u64) -> String {
    dated(ms, "%Y-%m-%dT%H:%M:%S%.3fZ")
}

/// Writes the first 16 bytes as a UUID.
pub(crate) fn uuid(bytes: &[u8]) -> String {
    [0..4, 4..6, 6..8, 8..10, 10..16].map(|part| hex::encode(bytes.get(part).unwrap_or_default())).join("-")
}
