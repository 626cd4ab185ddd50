//! Files in arguments: JSON has no bytes, so a file is base64, or an object that can also name it.

use base64::Engine;
use base64::alphabet::{STANDARD, URL_SAFE};
use base64::engine::{DecodePaddingMode, GeneralPurpose, GeneralPurposeConfig};
use http::HeaderValue;
use serde_json::{Value, json};

use crate::argument::Argument;
use crate::document::{DESCRIPTION_BYTES_MAX, cut, text};
use crate::errors::Reason;
use crate::media::{essence, is_json, is_text};

const MEMBERS: [&str; 4] = ["base64", "text", "filename", "content_type"];
const ADVICE: Reason = "give a file as base64, or as an object with `base64` or `text`, and optionally `filename` and `content_type`";

pub(crate) struct File<'a> {
    pub bytes: Vec<u8>,
    pub name: Option<&'a str>,
    pub content_type: Option<HeaderValue>,
}

impl<'a> File<'a> {
    pub fn read(value: &'a Argument) -> Result<Self, Reason> {
        if let Some(encoded) = value.as_str() {
            return Ok(Self { bytes: decode(encoded)?, name: None, content_type: None });
        }
        if !value.members().ok_or(ADVICE)?.iter().all(|(name, _)| MEMBERS.contains(&name.as_str())) {
            return Err(ADVICE);
        }
        let member = |name| value.get(name).map(|member| member.as_str().ok_or(ADVICE)).transpose();
        let bytes = match (member("base64")?, member("text")?) {
            (Some(encoded), None) => decode(encoded)?,
            (None, Some(text)) => text.into(),
            _ => return Err(ADVICE),
        };
        let content_type = member("content_type")?.map(str::parse).transpose();
        let content_type =
            content_type.map_err(|_| "give a media type such as image/png as `content_type`")?;
        Ok(Self { bytes, name: member("filename")?, content_type })
    }
}

/// Accepts both alphabets, line breaks and missing padding.
fn decode(encoded: &str) -> Result<Vec<u8>, Reason> {
    let compact: Vec<u8> = encoded.bytes().filter(|byte| !byte.is_ascii_whitespace()).collect();
    let alphabet = if encoded.contains(['-', '_']) { &URL_SAFE } else { &STANDARD };
    let config = GeneralPurposeConfig::new().with_decode_padding_mode(DecodePaddingMode::Indifferent);
    GeneralPurpose::new(alphabet, config).decode(compact).map_err(|_| ADVICE)
}

/// Whether a schema describes raw bytes, in the spelling of Swagger 2.0, OpenAPI 3.0 or 3.1.
pub(crate) fn is_file(schema: &Value) -> bool {
    let media = essence(text(schema, "contentMediaType"));
    let is_raw = !media.is_empty() && schema.get("contentEncoding").is_none();
    text(schema, "type") == "file"
        || (matches!(text(schema, "type"), "" | "string")
            && (text(schema, "format") == "binary" || (is_raw && !is_json(&media) && !is_text(&media))))
}

/// The input schema that replaces a file's declared one.
pub(crate) fn schema(declared: &Value) -> Value {
    let encoded =
        json!({"type": "string", "contentEncoding": "base64", "description": "The content in base64."});
    let properties = json!({
        "base64": encoded,
        "text": {"type": "string", "description": "The content as text, instead of base64."},
        "filename": {"type": "string"},
        "content_type": {"type": "string"},
    });
    let object = json!({"type": "object", "properties": properties, "additionalProperties": false});
    match cut(text(declared, "description"), DESCRIPTION_BYTES_MAX) {
        "" => json!({"anyOf": [encoded, object]}),
        description => json!({"description": description, "anyOf": [encoded, object]}),
    }
}
