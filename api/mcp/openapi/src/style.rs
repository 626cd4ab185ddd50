//! Serializes arrays and objects as text for URLs, headers and forms.

use serde_json::Value;

use crate::argument::Argument;
use crate::document::{at, members, text};
use crate::errors::Reason;
use crate::media::{essence, is_json};

/// A key is repeated for every item below it, so a long one would multiply the size of a call.
const KEY_BYTES_MAX: usize = 256;
const FIELDS_MAX: usize = 100_000;

#[derive(Debug, Clone, Copy)]
pub(crate) enum Style {
    Exploded,
    Joined(&'static str),
    Deep,
    Json,
}

impl Style {
    /// The style of a parameter or of a form's field. `form` is false in paths and headers.
    pub fn read(declared: &Value, form: bool) -> Result<Self, Reason> {
        let media =
            members(at(declared, "content")).next().map_or(text(declared, "contentType"), |(media, _)| media);
        if is_json(&essence(media)) {
            return Ok(Self::Json);
        }
        let (between, explode) = match (text(declared, "style"), form) {
            ("" | "simple", false) => (",", false),
            ("" | "form", true) => (",", true),
            ("spaceDelimited", _) => (" ", false),
            ("pipeDelimited", _) => ("|", false),
            ("tabDelimited", _) => ("\t", false),
            ("deepObject", true) => return Ok(Self::Deep),
            _ => return Err("a parameter has a style that is not supported there, such as matrix or label"),
        };
        Ok(if at(declared, "explode").as_bool().unwrap_or(explode) {
            Self::Exploded
        } else {
            Self::Joined(between)
        })
    }

    /// The value as one piece of text.
    pub fn joined(self, value: &Argument, escape: fn(&str) -> String) -> String {
        let (within, between) = match self {
            Self::Json => return escape(&value.to_string()),
            Self::Joined(between) => (between, between),
            Self::Exploded | Self::Deep => ("=", ","),
        };
        let delimiter = |text: &str| if matches!(text, "," | "=") { text.to_owned() } else { escape(text) };
        let (within, between) = (delimiter(within), delimiter(between));
        let one = |value: &Argument| escape(&value.to_text());
        let parts = match value {
            Argument::Array(items) => items.iter().map(one).collect(),
            Argument::Object(map) => {
                map.iter().map(|(key, value)| escape(key) + &within + &one(value)).collect()
            }
            value => vec![one(value)],
        };
        parts.join(&between)
    }

    /// Adds the value's fields: keys as they are, values encoded.
    pub fn pairs(self, key: &str, value: &Argument, out: &mut Vec<(String, String)>) -> Result<(), Reason> {
        check_field(key, 0)?;
        match (self, value) {
            (_, Argument::Null) => {}
            (Self::Exploded, Argument::Array(items)) => {
                for item in items {
                    check_field(key, out.len())?;
                    out.push((key.to_owned(), escape(&item.to_text())));
                }
            }
            (Self::Exploded, Argument::Object(map)) => {
                for (key, value) in map {
                    let style = if value.members().is_some() { Self::Deep } else { self };
                    style.pairs(key, value, out)?;
                }
            }
            (Self::Deep, Argument::Array(items)) => {
                for (index, item) in items.iter().enumerate() {
                    self.pairs(&format!("{key}[{index}]"), item, out)?;
                }
            }
            (Self::Deep, Argument::Object(map)) => {
                for (inner, value) in map {
                    // `a][b` would pass for the member `b` of `a`.
                    if inner.contains(['[', ']']) {
                        return Err("use nested objects instead of brackets in keys");
                    }
                    self.pairs(&format!("{key}[{inner}]"), value, out)?;
                }
            }
            _ => {
                check_field(key, out.len())?;
                out.push((key.to_owned(), self.joined(value, escape)));
            }
        }
        Ok(())
    }
}

/// Checks that a field with this key may be added to `count` others.
pub(crate) fn check_field(key: &str, count: usize) -> Result<(), Reason> {
    if key.len() > KEY_BYTES_MAX {
        return Err("use keys of at most 256 bytes");
    }
    if count >= FIELDS_MAX { Err("send at most 100,000 fields") } else { Ok(()) }
}

pub(crate) fn field((key, value): &(String, String)) -> String {
    format!("{}={value}", encode(key, b"$"))
}

pub(crate) fn escape(text: &str) -> String {
    encode(text, b"")
}

pub(crate) fn encode(text: &str, kept: &[u8]) -> String {
    let mut out = String::with_capacity(text.len());
    for byte in text.bytes() {
        if byte.is_ascii_alphanumeric() || b"-._~".contains(&byte) || kept.contains(&byte) {
            out.push(char::from(byte));
        } else {
            out.push_str(percent_encoding::percent_encode_byte(byte));
        }
    }
    out
}

pub(crate) fn decode(text: &str) -> String {
    percent_encoding::percent_decode_str(text).decode_utf8_lossy().into_owned()
}
