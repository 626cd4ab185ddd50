//! Writes `multipart/form-data` bodies. Source: RFC 7578.

use std::collections::BTreeMap;
use std::hash::{DefaultHasher, Hash, Hasher};

use http::HeaderValue;
use serde_json::Value;

use crate::argument::Argument;
use crate::binary::{Upload, is_file};
use crate::document::{at, cut, members, text};
use crate::errors::Reason;
use crate::field_names::FieldNames;
use crate::file::{self, File};
use crate::media::{MULTIPART, OCTET_STREAM, essence, is_binary, is_json};
use crate::reserved::{OVERRIDES_METHOD, overrides_method};
use crate::schema::Schemas;
use crate::style::{Style, check_field, decode, escape};

/// What the document says about the fields of one body.
#[derive(Debug, Default)]
pub(crate) struct Multipart(BTreeMap<String, Field>);

#[derive(Debug, Default)]
struct Field {
    upload: Upload,
    content_type: Option<HeaderValue>,
    style: Option<Style>,
}

struct Part {
    is_file: bool,
    /// Headers, an empty line and the content.
    bytes: Vec<u8>,
}

impl Multipart {
    pub fn read<'a>(content: &'a Value, schemas: &mut Schemas<'a>) -> Result<Self, Reason> {
        let (mut fields, encodings) = (BTreeMap::<String, Field>::new(), at(content, "encoding"));
        for object in schemas.variants(at(content, "schema"), true)? {
            for (name, property) in members(at(object, "properties")) {
                schemas.spend(name.len())?;
                let (field, variants) =
                    (fields.entry(name.clone()).or_default(), schemas.variants(property, true)?);
                let upload = upload_of(&variants, at(encodings, name), schemas);
                if upload != Upload::Never && field.upload != Upload::Always {
                    let media = variants.iter().find_map(|schema| concrete(text(schema, "contentMediaType")));
                    (field.upload, field.content_type) = (upload, media);
                }
            }
        }
        for (name, encoding) in members(encodings) {
            schemas.spend(name.len())?;
            let field = fields.entry(name.clone()).or_default();
            field.content_type = concrete(text(encoding, "contentType")).or(field.content_type.take());
            if !field.is_file() && ["style", "explode"].iter().any(|key| encoding.get(key).is_some()) {
                field.style = Some(Style::read(encoding, true)?);
            }
        }
        Ok(Self(fields))
    }

    /// Makes `schemas` offer a file wherever this body takes one.
    pub fn offer_files<'a>(content: &'a Value, schemas: &mut Schemas<'a>) -> Result<(), Reason> {
        schemas.accept_files();
        for object in schemas.variants(at(content, "schema"), true)? {
            for (name, property) in members(at(object, "properties")) {
                let variants = schemas.variants(property, true)?;
                let upload = upload_of(&variants, at(at(content, "encoding"), name), schemas);
                if upload != Upload::Never && !variants.iter().any(|schema| is_file(schema)) {
                    let is_list =
                        |schema: &&Value| schema.get("items").is_some() || at(schema, "type") == "array";
                    schemas.offer_upload(property, upload, variants.iter().any(is_list));
                }
            }
        }
        Ok(())
    }

    pub fn names(&self) -> FieldNames {
        FieldNames::new(self.0.keys())
    }

    pub fn has_files(&self) -> bool {
        self.0.values().any(Field::is_file)
    }

    /// Whether the value holds a file that a body with the fields of `other` cannot carry.
    pub fn is_needed_for(&self, value: &Argument, other: &Multipart) -> bool {
        self.0.iter().any(|(name, field)| {
            let holds_file = |value: &Argument| match (field.upload, value) {
                (Upload::Never, _) => false,
                (Upload::Optional, _) => file::is_object(value),
                (Upload::Always, Argument::String(_)) => !other.has(name),
                (Upload::Always, _) => value.get("base64").or(value.get("text")).is_some(),
            };
            match value.get(name) {
                Some(Argument::Array(items)) => items.iter().any(holds_file),
                one => one.is_some_and(holds_file),
            }
        })
    }

    pub fn has(&self, name: &str) -> bool {
        self.0.contains_key(name)
    }

    /// The `Content-Type` and the body.
    pub fn write(&self, value: &Argument) -> Result<(HeaderValue, Vec<u8>), Reason> {
        let (mut parts, undeclared, names) = (Vec::new(), Field::default(), self.names());
        for (name, value) in value.members().ok_or("give an object")? {
            names.check(name, name)?;
            self.0.get(name).unwrap_or(&undeclared).write(name, value, &names, &mut parts)?;
        }
        // Servers that stream an upload need the other fields before it.
        parts.sort_by_key(|part| part.is_file);
        let boundary = boundary(&parts);
        let mut body = Vec::new();
        for part in parts {
            body.extend(format!("--{boundary}\r\n").bytes());
            body.extend(part.bytes);
            body.extend(b"\r\n");
        }
        body.extend(format!("--{boundary}--\r\n").bytes());
        let content_type = format!("{MULTIPART}; boundary={boundary}").parse();
        Ok((content_type.map_err(|_| "change the content and try again")?, body))
    }
}

impl Field {
    fn is_file(&self) -> bool {
        self.upload == Upload::Always
    }

    fn write(
        &self,
        name: &str,
        value: &Argument,
        names: &FieldNames,
        parts: &mut Vec<Part>,
    ) -> Result<(), Reason> {
        let declared = self.content_type.as_ref();
        let media = essence(declared.and_then(|media| media.to_str().ok()).unwrap_or_default());
        let has = |member| value.get(member).is_some();
        let is_upload = match value {
            // A field may take either a file or a JSON object.
            Argument::Object(_) if self.is_file() => has("base64") || has("text") || has("filename"),
            Argument::Object(_) if self.upload == Upload::Optional && file::is_object(value) => true,
            Argument::Object(_) => has("base64") && (has("filename") || is_binary(&media)),
            Argument::Null | Argument::Array(_) => false,
            Argument::String(_) | Argument::Literal(_) => self.is_file(),
        };
        if is_upload {
            let (file, default) = (File::read(value)?, HeaderValue::from_static(OCTET_STREAM));
            let content_type = file.content_type.as_ref().or(declared).unwrap_or(&default);
            return push(parts, name, Some(file.name.unwrap_or(name)), Some(content_type), &file.bytes);
        }
        let json = HeaderValue::from_static("application/json");
        match (value, self.style) {
            (Argument::Null, _) => Ok(()),
            (_, Some(style)) => {
                let mut pairs = Vec::new();
                style.pairs(name, value, &mut pairs)?;
                pairs.iter().try_for_each(|(key, _)| names.check(name, key))?;
                pairs.iter().try_for_each(|(key, text)| push(parts, key, None, None, decode(text).as_bytes()))
            }
            _ if is_json(&media) && !self.is_file() => {
                push(parts, name, None, declared, value.to_string().as_bytes())
            }
            (Argument::Array(items), _) => {
                items.iter().try_for_each(|item| self.write(name, item, names, parts))
            }
            (Argument::Object(_), _) => push(parts, name, None, Some(&json), value.to_string().as_bytes()),
            _ => push(parts, name, None, declared, value.to_text().as_bytes()),
        }
    }
}

fn upload_of(variants: &[&Value], encoding: &Value, schemas: &Schemas<'_>) -> Upload {
    Upload::of(variants, cut(text(encoding, "contentType"), 255), schemas.is_untyped_binary())
}

fn push(
    parts: &mut Vec<Part>,
    name: &str,
    filename: Option<&str>,
    content_type: Option<&HeaderValue>,
    content: &[u8],
) -> Result<(), Reason> {
    check_field(name, parts.len())?;
    if overrides_method(name) {
        return Err(OVERRIDES_METHOD);
    }
    let mut bytes = Vec::from(format!("Content-Disposition: form-data; name={}", quote(name)));
    if let Some(filename) = filename {
        bytes.extend(format!("; filename={}", quote(filename)).bytes());
    }
    if let Some(content_type) = content_type {
        bytes.extend(b"\r\nContent-Type: ".iter().chain(content_type.as_bytes()));
    }
    bytes.extend_from_slice(b"\r\n\r\n");
    bytes.extend_from_slice(content);
    parts.push(Part { is_file: filename.is_some(), bytes });
    Ok(())
}

/// Percent-encodes what could end the quoted string or the header, as browsers do.
fn quote(text: &str) -> String {
    let is_special = |c: char| c.is_control() || matches!(c, '"' | '\\');
    let pieces = text.chars().map(|c| if is_special(c) { escape(&c.to_string()) } else { c.to_string() });
    format!("\"{}\"", pieces.collect::<String>())
}

/// A boundary that occurs in no part. It is derived from the parts, so it needs no randomness.
fn boundary(parts: &[Part]) -> String {
    let mut hasher = DefaultHasher::new();
    parts.iter().for_each(|part| part.bytes.hash(&mut hasher));
    loop {
        let boundary = format!("only1mcp-{:016x}", hasher.finish());
        let contains = |part: &Part| part.bytes.windows(boundary.len()).any(|one| one == boundary.as_bytes());
        if !parts.iter().any(contains) {
            return boundary;
        }
        hasher.write_u8(0);
    }
}

/// The media type, unless the document gives a list or a range.
fn concrete(media: &str) -> Option<HeaderValue> {
    cut(media, 255).parse().ok().filter(|_| !media.is_empty() && !media.contains(['*', ',']))
}
