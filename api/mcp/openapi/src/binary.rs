//! The ways in which documents mark binary content. Source: "Working with Binary Data" in OpenAPI 3.1.1.

use serde_json::Value;

use crate::document::{at, items, text};
use crate::media::{FORM, essence, is_binary, is_json, is_text};

/// Keywords that describe structured or enumerated data.
const STRUCTURE: [&str; 5] = ["properties", "additionalProperties", "patternProperties", "enum", "const"];
/// Keywords that leave the description to other schemas.
const INDIRECTION: [&str; 5] = ["$ref", "allOf", "anyOf", "oneOf", "items"];

/// Whether a multipart field takes a file.
#[derive(Debug, Default, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Upload {
    #[default]
    Never,
    /// A string is sent as it is, and only an object can be a file.
    Optional,
    /// A string is a file in base64.
    Always,
}

impl Upload {
    /// `variants`: the field's schema with all that it refers to, combines or has as items. `content_types`: the list in
    /// its encoding object. `is_untyped_binary`: a schema without a type may stand for bytes, as from OpenAPI 3.1.
    pub fn of(variants: &[&Value], content_types: &str, is_untyped_binary: bool) -> Self {
        if variants.iter().any(|schema| is_file(schema)) {
            return Self::Always;
        }
        let is_content = |schema: &&Value| {
            has_only_types(schema, &["string", "array", "null"]) && !has_any(schema, &STRUCTURE)
        };
        if !variants.iter().all(|schema| is_content(schema) && !is_encoded(schema)) {
            return Self::Never;
        }
        let listed = content_types.split(',').map(essence).filter(|media| !media.is_empty());
        let stated = variants.iter().map(|schema| essence(text(schema, "contentMediaType")));
        let media: Vec<String> = listed.chain(stated.filter(|media| !media.is_empty())).collect();
        let is_untyped =
            variants.iter().any(|schema| schema.get("type").is_none() && !has_any(schema, &INDIRECTION));
        let any_media = |test: fn(&str) -> bool| media.iter().any(|media| test(media));
        // A string of an unknown media type, such as `application/sdp`, is often text.
        if any_media(is_binary) || (is_untyped && any_media(is_raw)) {
            Self::Always
        } else if any_media(|media| is_raw(media) || (is_text(media) && media != "text/plain"))
            || (is_untyped && is_untyped_binary && !any_media(is_json))
        {
            Self::Optional
        } else {
            Self::Never
        }
    }
}

/// Whether a schema describes raw bytes, in the spelling of Swagger 2.0 or any version of OpenAPI.
pub(crate) fn is_file(schema: &Value) -> bool {
    let has_raw_media = is_raw(&essence(text(schema, "contentMediaType"))) && !is_encoded(schema);
    let is_marked = matches!(text(schema, "format"), "binary" | "file")
        || text(schema, "contentEncoding").eq_ignore_ascii_case("binary");
    text(schema, "type") == "file"
        || (matches!(text(schema, "type"), "" | "string") && (is_marked || has_raw_media))
}

/// Whether the server expects bytes as text, such as base64.
pub(crate) fn is_encoded(schema: &Value) -> bool {
    let encoding = text(schema, "contentEncoding").to_ascii_lowercase();
    matches!(text(schema, "format"), "byte" | "base64" | "base64url")
        || !matches!(encoding.as_str(), "" | "binary" | "8bit")
}

/// Whether the schema has a type, and it is a string or a nullable one.
pub(crate) fn is_string(schema: &Value) -> bool {
    let types = at(schema, "type");
    (types == "string" || items(types).iter().any(|one| one == "string"))
        && has_only_types(schema, &["string", "null"])
}

/// Whether content of this media type is neither JSON, text nor a form.
fn is_raw(media: &str) -> bool {
    media.contains('/') && media != FORM && !is_json(media) && !is_text(media)
}

fn has_only_types(schema: &Value, allowed: &[&str]) -> bool {
    let types = at(schema, "type");
    items(types).iter().chain([types]).filter_map(Value::as_str).all(|one| allowed.contains(&one))
}

fn has_any(schema: &Value, keywords: &[&str]) -> bool {
    keywords.iter().any(|keyword| schema.get(keyword).is_some())
}
