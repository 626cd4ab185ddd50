//! An operation may take many media types and a tool has one `body`: the type that is closest to JSON is chosen.

use std::collections::BTreeMap;

use http::HeaderValue;
use serde_json::{Value, json};

use crate::argument::Argument;
use crate::binary::{is_encoded, is_file, is_string};
use crate::document::{at, follow, members, text};
use crate::errors::Reason;
use crate::field_names::FieldNames;
use crate::file::{self, File};
use crate::media::{FORM, MULTIPART, OCTET_STREAM, essence, is_binary, is_json, is_text};
use crate::multipart::Multipart;
use crate::reserved::{OVERRIDES_METHOD, overrides_method};
use crate::schema::Schemas;
use crate::style::{Style, field};

#[derive(Debug)]
pub(crate) struct Body {
    pub required: bool,
    content_type: HeaderValue,
    kind: Kind,
    styles: BTreeMap<String, Style>,
    form_fields: FieldNames,
    multipart: Multipart,
    /// The fields of a JSON or form body that has an alternative for files.
    own_fields: Multipart,
    /// The media type under which such a body can be replaced by one file.
    raw_alternative: Option<HeaderValue>,
}

/// In order of preference.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Kind {
    Json,
    Form,
    Text,
    Multipart,
    /// An unknown media type whose schema is a plain string.
    OtherText,
    Binary,
}

impl Body {
    /// The body and its schema, if the operation takes one.
    pub fn read<'a>(
        root: &'a Value,
        declared: &'a Value,
        schemas: &mut Schemas<'a>,
    ) -> Result<Option<(Self, Value)>, Reason> {
        let content = at(declared, "content");
        if members(content).next().is_none() {
            return Ok(None);
        }
        members(content).try_for_each(|(media, _)| schemas.spend(media.len()))?;
        let resolved = |value| follow(root, value).unwrap_or(value);
        let alternative = members(content).find(|(media, _)| essence(media) == MULTIPART);
        let mut offered = Vec::new();
        for (media, content) in members(content).map(|(media, content)| (media, resolved(content))) {
            // A broken schema matters only if its media type is chosen.
            let variants = schemas.variants(at(content, "schema"), false).unwrap_or_default();
            let has_file = variants.iter().any(|schema| is_file(schema));
            offered.extend(kind(&essence(media), &variants).map(|kind| (kind, media, content, has_file)));
        }
        let &(kind, media, content, _) = offered
            .iter()
            .min_by_key(|(kind, media, ..)| (*kind, essence(media) != "application/json"))
            .ok_or("its body is multipart, but not multipart/form-data")?;
        let mut styles = BTreeMap::new();
        for (name, encoding) in members(at(content, "encoding")).filter(|_| kind == Kind::Form) {
            schemas.spend(name.len())?;
            styles.insert(name.clone(), Style::read(encoding, true)?);
        }
        let mut multipart = Multipart::default();
        if kind == Kind::Multipart {
            multipart = Multipart::read(content, schemas)?;
            Multipart::offer_files(content, schemas)?;
        }
        let mut schema = match at(content, "schema") {
            schema if kind == Kind::Binary => file::schema(resolved(schema)),
            schema if kind == Kind::Text && text(schema, "type") != "string" => {
                json!({"type": "string", "contentMediaType": concrete(media, kind)})
            }
            schema => schemas.convert(schema, 0)?,
        };
        let mut own_fields = Multipart::default();
        if let (Kind::Json | Kind::Form, Some((_, alternative))) = (kind, alternative)
            && let Some(with_files) =
                Multipart::read(resolved(alternative), schemas).ok().filter(Multipart::has_files)
        {
            (multipart, own_fields) = (with_files, Multipart::read(content, schemas)?);
            Multipart::offer_files(resolved(alternative), schemas)?;
            let upload = schemas.convert(at(resolved(alternative), "schema"), 0)?;
            if upload != schema {
                schema = json!({"anyOf": [schema, upload]});
            }
        }
        let raw = offered.iter().find(|(other, media, _, has_file)| {
            *other == Kind::Binary && (*has_file || is_binary(&essence(media)))
        });
        let raw_alternative = raw
            .filter(|_| matches!(kind, Kind::Json | Kind::Form))
            .and_then(|(_, media, ..)| concrete(media, Kind::Binary).parse().ok());
        if raw_alternative.is_some() {
            own_fields = Multipart::read(content, schemas)?;
            schema = json!({"anyOf": [schema, file::object_schema()]});
        }
        let form_fields = if kind == Kind::Form {
            Multipart::read(content, schemas)?.names()
        } else {
            FieldNames::default()
        };
        let content_type = concrete(media, kind).parse().map_err(|_| "its body's media type is not valid")?;
        let required = at(declared, "required") == true;
        let body = Self {
            content_type,
            required,
            kind,
            styles,
            form_fields,
            multipart,
            own_fields,
            raw_alternative,
        };
        Ok(Some((body, schema)))
    }

    /// The `Content-Type` and the body.
    pub fn write(&self, value: &Argument) -> Result<(HeaderValue, Vec<u8>), Reason> {
        if let Some(raw) = &self.raw_alternative
            && file::is_object(value)
            && !["base64", "filename"].iter().any(|name| self.own_fields.has(name))
        {
            return binary(value, raw).and_then(check_raw_alternative);
        }
        let bytes = match self.kind {
            _ if self.multipart.is_needed_for(value, &self.own_fields) => return self.multipart.write(value),
            Kind::Json if value.get("_method").is_some() => return Err(OVERRIDES_METHOD),
            Kind::Json => value.to_string().into(),
            Kind::Text | Kind::OtherText => value.as_str().ok_or("give a string")?.into(),
            Kind::Form => self.form(value)?.into(),
            Kind::Multipart => return self.multipart.write(value),
            Kind::Binary => return binary(value, &self.content_type),
        };
        Ok((self.content_type.clone(), bytes))
    }

    fn form(&self, value: &Argument) -> Result<String, Reason> {
        let mut pairs = Vec::new();
        for (key, value) in value.members().ok_or("give an object")? {
            let default = if value.members().is_some() { Style::Json } else { Style::Exploded };
            let earlier = pairs.len();
            self.styles.get(key).unwrap_or(&default).pairs(key, value, &mut pairs)?;
            pairs.iter().skip(earlier).try_for_each(|(sent, _)| self.form_fields.check(key, sent))?;
        }
        if pairs.iter().any(|(key, _)| overrides_method(key)) {
            return Err(OVERRIDES_METHOD);
        }
        Ok(pairs.iter().map(field).collect::<Vec<_>>().join("&"))
    }
}

fn binary(value: &Argument, declared: &HeaderValue) -> Result<(HeaderValue, Vec<u8>), Reason> {
    let file = File::read(value)?;
    let content_type = file.content_type.unwrap_or_else(|| declared.clone());
    // A server would parse such a body into fields, and one of them could override the method.
    let media = String::from_utf8_lossy(content_type.as_bytes()).to_ascii_lowercase();
    if media.contains(FORM) || media.contains("multipart/") {
        return Err("give a `content_type` that is not a form");
    }
    let parsed = media.contains("json").then(|| Argument::parse(str::from_utf8(&file.bytes).ok()?));
    if parsed.flatten().is_some_and(|json| json.get("_method").is_some()) {
        return Err(OVERRIDES_METHOD);
    }
    Ok((content_type, file.bytes))
}

/// A file must not pass for the operation's other bodies, whose fields conditions could not see in it.
fn check_raw_alternative(sent: (HeaderValue, Vec<u8>)) -> Result<(HeaderValue, Vec<u8>), Reason> {
    let media = String::from_utf8_lossy(sent.0.as_bytes()).to_ascii_lowercase();
    let start = sent.1.strip_prefix("\u{feff}".as_bytes()).unwrap_or(&sent.1).trim_ascii_start();
    if media.contains("json") || is_text(&essence(&media)) || matches!(start.first(), Some(b'{' | b'[')) {
        return Err("give JSON or text as the body itself, not as a file");
    }
    Ok(sent)
}

/// The media type that is sent for a declared one, which may be a range.
fn concrete(media: &str, kind: Kind) -> &str {
    match (media.contains('*'), kind) {
        (false, _) => media,
        (true, Kind::Text | Kind::OtherText) => "text/plain",
        (true, Kind::Binary) => OCTET_STREAM,
        (true, _) => "application/json",
    }
}

/// `variants`: the body's schema with all that it refers to or combines.
fn kind(media: &str, variants: &[&Value]) -> Option<Kind> {
    let any = |test: fn(&Value) -> bool| variants.iter().any(|schema| test(schema));
    let is_plain_string = any(is_string) && !any(is_file);
    Some(match media {
        FORM => Kind::Form,
        MULTIPART => Kind::Multipart,
        "*/*" if any(is_file) => Kind::Binary,
        _ if media.starts_with("multipart/") => return None,
        _ if is_json(media) || media == "*/*" => Kind::Json,
        _ if is_text(media) => Kind::Text,
        _ if is_plain_string && (any(is_encoded) || !is_binary(media)) => Kind::OtherText,
        _ => Kind::Binary,
    })
}
