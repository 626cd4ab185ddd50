//! JSON and YAML become one tree, so that nothing else needs to know which was written.

use serde_json::Value;

use crate::errors::{DocumentError, Reason};
use crate::style::decode;

/// The longest document that is read.
pub const DOCUMENT_BYTES_MAX: usize = 32 << 20;
pub(crate) const DESCRIPTION_BYTES_MAX: usize = 4096;
const HOPS_MAX: usize = 16;
const REFERENCE_BYTES_MAX: usize = 1024;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Version {
    Swagger2,
    /// 3.0 and 3.1.
    OpenApi3,
    OpenApi32,
}

pub(crate) fn parse(bytes: &[u8]) -> Result<(Value, Version), DocumentError> {
    if bytes.len() > DOCUMENT_BYTES_MAX {
        return Err(DocumentError::TooLarge("32 MiB"));
    }
    let text = only1mcp_text::decode(bytes).map_err(unreadable)?;
    // The YAML parser reads JSON too, but much more slowly, and published documents have tens of megabytes.
    let root: Value = serde_json::from_str(&text)
        .or_else(|_| only1mcp_yaml::to_value_leniently(&text))
        .map_err(unreadable)?;
    // Without quotes, 3.1 is a number.
    let key = if root.get("openapi").is_some() { "openapi" } else { "swagger" };
    let version = at(&root, key).to_string();
    let mut numbers = version.trim_matches('"').split('.');
    match (key, numbers.next(), numbers.next()) {
        ("openapi", Some("3"), Some("0" | "1")) => Ok((root, Version::OpenApi3)),
        ("openapi", Some("3"), Some("2")) => Ok((root, Version::OpenApi32)),
        ("swagger", Some("2"), Some("0") | None) => Ok((root, Version::Swagger2)),
        _ => Err(DocumentError::Version),
    }
}

fn unreadable(error: impl ToString) -> DocumentError {
    DocumentError::Unreadable(cut(&error.to_string(), 512).to_owned())
}

/// What a `$ref` points at.
pub(crate) fn target<'a>(root: &'a Value, reference: &str) -> Result<&'a Value, Reason> {
    if reference.len() > REFERENCE_BYTES_MAX {
        return Err("a $ref is longer than 1024 bytes");
    }
    let pointer = reference.strip_prefix('#').ok_or("a $ref names another document: bundle them into one")?;
    root.pointer(&decode(pointer)).ok_or("a $ref points at nothing")
}

/// The value itself, or the end of its chain of `$ref`s.
pub(crate) fn follow<'a>(root: &'a Value, mut value: &'a Value) -> Result<&'a Value, Reason> {
    for _ in 0..=HOPS_MAX {
        match at(value, "$ref").as_str() {
            Some(reference) => value = target(root, reference)?,
            None => return Ok(value),
        }
    }
    Err("a chain of $refs is circular or longer than 16")
}

pub(crate) fn at<'a>(value: &'a Value, key: &str) -> &'a Value {
    value.get(key).unwrap_or(&Value::Null)
}

pub(crate) fn text<'a>(value: &'a Value, key: &str) -> &'a str {
    at(value, key).as_str().unwrap_or_default()
}

pub(crate) fn members(value: &Value) -> impl Iterator<Item = (&String, &Value)> {
    value.as_object().into_iter().flatten()
}

pub(crate) fn items(value: &Value) -> &[Value] {
    value.as_array().map_or(&[], Vec::as_slice)
}

pub(crate) fn cut(text: &str, bytes_max: usize) -> &str {
    text.get(..text.floor_char_boundary(bytes_max)).unwrap_or_default()
}
