//! Files in arguments: JSON has no bytes, so a file is base64, or an object that can also name it.

use base64::Engine;
use base64::alphabet::{STANDARD, URL_SAFE};
use base64::engine::{DecodePaddingMode, GeneralPurpose, GeneralPurposeConfig};
use http::HeaderValue;
use serde_json::{Value, json};

use crate::argument::Argument;
use crate::document::{DESCRIPTION_BYTES_MAX, cut, text};
use crate::errors::Reason;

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

/// Whether a value is a file in the form of an object, and cannot be meant as other data.
pub(crate) fn is_object(value: &Argument) -> bool {
    let has = |member| value.get(member).is_some();
    (has("base64") || (has("text") && has("filename")))
        && value.members().unwrap_or_default().iter().all(|(name, _)| MEMBERS.contains(&name.as_str()))
}

/// The input schema that replaces a file's declared one.
pub(crate) fn schema(declared: &Value) -> Value {
    let forms = [encoded_schema(), object_schema()];
    match cut(text(declared, "description"), DESCRIPTION_BYTES_MAX) {
        "" => json!({"anyOf": forms}),
        description => json!({"description": description, "anyOf": forms}),
    }
}

pub(crate) fn object_schema() -> Value {
    let properties = json!({
        "base64": encoded_schema(),
        "text": {"type": "string", "description": "The content as text, instead of base64."},
        "filename": {"type": "string"},
        "content_type": {"type": "string"},
    });
    json!({"type": "object", "properties": properties, "additionalProperties": false})
}

fn encoded_schema() -> Value {
    json!({"type": "string", "contentEncoding": "base64", "description": "The content in base64."})
}
