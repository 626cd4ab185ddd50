//! Reads JSON as editors take it, with comments and trailing commas, and YAML. Errors name a place and quote no value.

use std::collections::BTreeSet;
use std::fmt;

use serde::de::{Deserialize, Deserializer, Error, MapAccess, SeqAccess, Visitor};
use serde_json::Value;

pub(super) fn json(text: &str) -> Result<Value, String> {
    let strict = strict(text);
    let fault = |error: serde_json::Error| format!("its JSON is invalid: {error}");
    serde_json::from_slice::<Distinct>(&strict).map_err(fault)?;
    serde_json::from_slice(&strict).map_err(fault)
}

pub(super) fn yaml(text: &str) -> Result<Value, String> {
    let json_error = match text.trim_start().starts_with('{').then(|| json(text)) {
        Some(Ok(document)) => return Ok(document),
        failed => failed.and_then(Result::err).filter(|_| only1mcp_text::looks_like_json(text)),
    };
    let fault = |error: serde_norway::Error| {
        json_error
            .clone()
            .unwrap_or_else(|| only1mcp_text::yaml_fault(text, format!("its YAML is invalid: {error}")))
    };
    only1mcp_text::check_yaml_aliases(text).map_err(|as_yaml| {
        json_error.clone().filter(|_| as_yaml != only1mcp_text::YAML_TOO_LARGE).unwrap_or(as_yaml)
    })?;
    let mut document: serde_norway::Value = serde_norway::from_str(text).map_err(fault)?;
    document.apply_merge().map_err(fault)?;
    serde_json::to_value(document).map_err(|_| "it has a key that is not a string".to_owned())
}

#[derive(Clone, Copy)]
enum Within {
    Code,
    Text,
    Escape,
    LineComment,
    /// With the offset at which it began.
    BlockComment(usize),
}

/// Puts spaces in place of comments and trailing commas, so that lines and columns stay.
fn strict(text: &str) -> Vec<u8> {
    let bytes = text.as_bytes();
    let (mut out, mut within, mut comma) = (Vec::with_capacity(bytes.len()), Within::Code, None);
    for (at, &byte) in bytes.iter().enumerate() {
        let (next, is_kept) = match (within, byte, bytes.get(at + 1)) {
            (Within::Code, b'/', Some(b'/')) => (Within::LineComment, false),
            (Within::Code, b'/', Some(b'*')) => (Within::BlockComment(at), false),
            (Within::Code, b'"', _) | (Within::Escape, ..) => (Within::Text, true),
            (Within::Text, b'\\', _) => (Within::Escape, true),
            (Within::Text, b'"', _) | (Within::LineComment, b'\n', _) => (Within::Code, true),
            (Within::BlockComment(from), b'/', _) if at > from + 2 && bytes.get(at - 1) == Some(&b'*') => {
                (Within::Code, false)
            }
            (Within::LineComment | Within::BlockComment(_), ..) => (within, byte == b'\n'),
            (Within::Code | Within::Text, ..) => (within, true),
        };
        if is_kept && matches!(within, Within::Code) && !byte.is_ascii_whitespace() {
            let trailing = comma.filter(|_| matches!(byte, b'}' | b']'));
            if let Some(comma) = trailing.and_then(|at: usize| out.get_mut(at)) {
                *comma = b' ';
            }
            comma = (byte == b',').then_some(at);
        }
        out.push(if is_kept { byte } else { b' ' });
        within = next;
    }
    out
}

/// A document in which no object has a key twice. `serde_json` would drop the first in silence.
struct Distinct;

impl<'de> Deserialize<'de> for Distinct {
    fn deserialize<D: Deserializer<'de>>(from: D) -> Result<Self, D::Error> {
        from.deserialize_any(Self)
    }
}

impl<'de> Visitor<'de> for Distinct {
    type Value = Self;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("JSON")
    }

    fn visit_map<A: MapAccess<'de>>(self, mut map: A) -> Result<Self, A::Error> {
        let mut keys = BTreeSet::new();
        while let Some(key) = map.next_key::<String>()? {
            if let Some(key) = keys.replace(key) {
                return Err(Error::custom(format!("{key:?} appears twice: rename or remove one")));
            }
            map.next_value::<Self>()?;
        }
        Ok(self)
    }

    fn visit_seq<A: SeqAccess<'de>>(self, mut items: A) -> Result<Self, A::Error> {
        while items.next_element::<Self>()?.is_some() {}
        Ok(self)
    }

    fn visit_unit<E>(self) -> Result<Self, E> {
        Ok(self)
    }

    fn visit_bool<E>(self, _: bool) -> Result<Self, E> {
        Ok(self)
    }

    fn visit_i64<E>(self, _: i64) -> Result<Self, E> {
        Ok(self)
    }

    fn visit_u64<E>(self, _: u64) -> Result<Self, E> {
        Ok(self)
    }

    fn visit_f64<E>(self, _: f64) -> Result<Self, E> {
        Ok(self)
    }

    fn visit_str<E>(self, _: &str) -> Result<Self, E> {
        Ok(self)
    }
}
