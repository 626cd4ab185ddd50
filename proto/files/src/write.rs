//! Writes records as files hold them: without what the service sets itself, and without what a file need not say.

use std::borrow::Cow;
use std::collections::BTreeMap;

use only1mcp_domain::secret_reference::starts_reference;
use only1mcp_proto::admin as pb;
use only1mcp_proto::codec::HIDDEN_SECRET;
use only1mcp_proto::model as m;
use prost_reflect::{DynamicMessage, FieldDescriptor, MapKey, ReflectMessage as _, Value as Wire};
use serde_json::{Map, Value, json};

use crate::form::{DEFAULTS, Form, Shape, choices, fields, is_named_value, stamps};
use crate::kind::{Kind, record_message};
use crate::values;

/// The placeholder for secrets, which the server never returns.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum SecretPlaceholder {
    /// `${UPSTREAM_HEADER}`: the variable must be set when the file is applied.
    Variables,
    /// Nothing: the stored secret stays.
    Nothing,
}

/// Returns a record as a file holds it, with the name of its group. `None` if it is of no known kind.
pub fn to_value(record: &pb::Record, secrets: SecretPlaceholder) -> Option<(&'static str, Value)> {
    written(record, secrets, false)
}

/// Like [`to_value`], with the defaults that a file omits and the fields that the server sets. A hidden secret is a
/// variable, which shows that it exists.
pub fn to_complete_value(record: &pb::Record) -> Option<Value> {
    let (_, message) = dynamic(record)?;
    let writer = Writer { id: "", secrets: SecretPlaceholder::Variables, is_read_again: false };
    let mut value = writer.message(&message);
    for (name, field) in stamps(&message.descriptor()).filter(|(_, field)| message.has_field(field)) {
        value.as_object_mut()?.insert(name, writer.field(&field, &message.get_field(&field)));
    }
    Some(value)
}

/// Returns the kind of a record and the tenant that it names, which may be empty. A tenant names itself. `None` if
/// records of its kind have no tenant.
pub fn tenant_of(record: &pb::Record) -> Option<(&'static Kind, String)> {
    let (kind, message) = dynamic(record)?;
    let tenant = message.get_field_by_name(if kind.name == "tenant" { "id" } else { "tenant" })?;
    Some((kind, tenant.as_str()?.to_owned()))
}

pub(crate) fn dynamic(record: &pb::Record) -> Option<(&'static Kind, DynamicMessage)> {
    let mut message = DynamicMessage::new(record_message()?);
    message.transcode_from(record).ok()?;
    innermost(message)
}

fn written(
    record: &pb::Record,
    secrets: SecretPlaceholder,
    is_read_again: bool,
) -> Option<(&'static str, Value)> {
    let (kind, message) = dynamic(record)?;
    let id =
        message.get_field_by_name("id").and_then(|id| id.as_str().map(str::to_owned)).unwrap_or_default();
    let writer = Writer { id: &id, secrets, is_read_again };
    let mut value = writer.message(&message);
    for (_, name, default) in DEFAULTS.iter().filter(|(of, ..)| *of == kind.message.name()) {
        let is_id = *default == "id";
        let default = if is_id { json!(id) } else { json!(default) };
        let Some(fields) = value.as_object_mut() else { continue };
        match fields.get(*name) {
            // A flag that is off is not written, so where it is on by default it must be.
            None if default == "true" => drop(fields.insert((*name).to_owned(), json!(false))),
            // Likewise an empty name, as of a person whose identity provider reports none.
            None if is_id && is_read_again => drop(fields.insert((*name).to_owned(), json!(""))),
            Some(Value::Bool(true)) if default == "true" => drop(fields.shift_remove(*name)),
            Some(said) if *said == default => drop(fields.shift_remove(*name)),
            _ => {}
        }
    }
    Some((kind.group.as_str(), value))
}

/// Returns the kind of a record and its message.
fn innermost(record: DynamicMessage) -> Option<(&'static Kind, DynamicMessage)> {
    crate::kind::all_kinds().find_map(|kind| {
        let mut message = &record;
        for field in &kind.path {
            // A field that is set is borrowed, and so nothing is copied for the other kinds.
            let Cow::Borrowed(inner) = message.has_field(field).then(|| message.get_field(field))? else {
                return None;
            };
            message = inner.as_message()?;
        }
        Some((kind, message.clone()))
    })
}

/// Returns a file with these records. A tenant that all have is said once.
pub fn to_yaml(records: &[pb::Record], secrets: SecretPlaceholder) -> Result<String, serde_norway::Error> {
    let mut groups: BTreeMap<&str, Vec<Value>> = BTreeMap::new();
    for (group, value) in records.iter().filter_map(|record| written(record, secrets, true)) {
        groups.entry(group).or_default().push(value);
    }
    let tenant_of = |value: &Value| value.get("tenant").cloned();
    let all = || groups.values().flatten();
    let tenant = all()
        .find_map(tenant_of)
        .filter(|first| all().all(|value| tenant_of(value).is_none_or(|tenant| tenant == *first)));
    let mut file = Map::new();
    if let Some(tenant) = tenant {
        file.insert("tenant".to_owned(), tenant);
        for value in groups.values_mut().flatten() {
            value.as_object_mut().and_then(|fields| fields.shift_remove("tenant"));
        }
    }
    for kind in crate::kind::all_kinds() {
        if let Some(values) = groups.remove(kind.group.as_str()) {
            file.insert(kind.group.clone(), Value::Array(values));
        }
    }
    yaml_of(&Value::Object(file))
}

/// The emitter takes Unicode's line and paragraph separators for line breaks, as YAML 1.1 did, and the reader does not.
/// So a file with one of them is written in YAML's JSON notation, where they can be escaped.
pub(crate) fn yaml_of(file: &Value) -> Result<String, serde_norway::Error> {
    let yaml = serde_norway::to_string(file)?;
    if !yaml.contains(['\u{2028}', '\u{2029}']) {
        return Ok(yaml);
    }
    let escape = |character: char| match character {
        '\u{7f}'..='\u{ffff}' if !character.is_alphanumeric() => format!("\\u{:04x}", u32::from(character)),
        _ => character.to_string(),
    };
    Ok(format!("{file:#}\n").chars().map(escape).collect())
}

struct Writer<'w> {
    id: &'w str,
    secrets: SecretPlaceholder,
    is_read_again: bool,
}

impl Writer<'_> {
    /// Stored text must not expand an environment variable when the file is applied.
    fn text(&self, text: &str) -> Value {
        if self.is_read_again { json!(text.replace("${", "$${")) } else { json!(text) }
    }

    /// Like [`Self::text`], but secret references stay as they are.
    fn secret(&self, text: &str) -> Value {
        let mut parts = text.split("${");
        let first = parts.next().unwrap_or_default().to_owned();
        let opening = |part| if self.is_read_again && !starts_reference(part) { "$${" } else { "${" };
        Value::String(parts.fold(first, |text, part| text + opening(part) + part))
    }

    fn message(&self, message: &DynamicMessage) -> Value {
        let descriptor = message.descriptor();
        match Shape::of(&descriptor) {
            Shape::Only(field) if message.has_field(&field) => self.field(&field, &message.get_field(&field)),
            Shape::Only(field) if field.is_list() => json!([]),
            Shape::Only(_) => Value::Null,
            Shape::OneOf => {
                let set = fields(&descriptor).find(|(_, field)| message.has_field(field));
                let Some((name, field)) = set else { return Value::Null };
                match Form::of(&field) {
                    Form::Message(inner) if inner.fields().len() == 0 => json!(name),
                    _ => json!({name: self.field(&field, &message.get_field(&field))}),
                }
            }
            Shape::Fields => {
                let mut out = Map::new();
                for (name, field) in fields(&descriptor).filter(|(_, field)| message.has_field(field)) {
                    let value = self.field(&field, &message.get_field(&field));
                    // A tenant without `quotas` would get those of its tier, instead of none.
                    if !value.is_null() && (value != json!({}) || name == "quotas") {
                        out.insert(name, value);
                    }
                }
                // The server omits the key, but a client certificate always has one.
                if descriptor.name() == "UpstreamTls"
                    && self.secrets == SecretPlaceholder::Variables
                    && out.contains_key("client_certificate")
                {
                    out.entry("client_key")
                        .or_insert_with(|| json!(format!("${{{}}}", self.variable("client_key"))));
                }
                Value::Object(out)
            }
        }
    }

    fn field(&self, field: &FieldDescriptor, value: &Wire) -> Value {
        match value {
            Wire::List(items) => match Form::of(field) {
                Form::Message(message) if is_named_value(&message) => self.named_values(items),
                form => Value::Array(items.iter().map(|item| self.one(&form, item)).collect()),
            },
            Wire::Map(entries) => {
                let form = match Form::of(field) {
                    Form::Message(entry) => Form::of(&entry.map_entry_value_field()),
                    other => other,
                };
                let name = |key: &MapKey| key.as_str().unwrap_or_default().to_owned();
                let sorted: BTreeMap<String, Value> =
                    entries.iter().map(|(key, value)| (name(key), self.one(&form, value))).collect();
                json!(sorted)
            }
            one => match (Form::of(field), self.secrets) {
                (Form::Secret, secrets) if one.as_str() == Some(HIDDEN_SECRET) => match secrets {
                    SecretPlaceholder::Nothing => Value::Null,
                    SecretPlaceholder::Variables => json!(format!("${{{}}}", self.variable(field.name()))),
                },
                (form, _) => self.one(&form, one),
            },
        }
    }

    /// Headers and variables, by name. Their values are secrets.
    fn named_values(&self, items: &[Wire]) -> Value {
        let mut out = Map::new();
        for item in items.iter().filter_map(Wire::as_message) {
            let text = |name: &str| {
                let field = item.descriptor().get_field_by_name(name)?;
                item.has_field(&field).then(|| item.get_field(&field).as_str().unwrap_or_default().to_owned())
            };
            let name = text("name").unwrap_or_default();
            let value = match (text("value"), self.secrets) {
                (Some(value), _) => self.secret(&value),
                (None, SecretPlaceholder::Nothing) => Value::Null,
                (None, SecretPlaceholder::Variables) => json!(format!("${{{}}}", self.variable(&name))),
            };
            out.insert(name, value);
        }
        Value::Object(out)
    }

    /// The name of the environment variable that stands for a secret of this record.
    fn variable(&self, name: &str) -> String {
        let name = format!("{}_{name}", self.id).to_uppercase();
        name.chars().map(|c| if c.is_ascii_alphanumeric() { c } else { '_' }).collect()
    }

    fn one(&self, form: &Form, value: &Wire) -> Value {
        match (form, value) {
            (Form::Choice(values), Wire::EnumNumber(number)) => {
                let name = choices(values).find(|(_, known)| known == number).map(|(name, _)| name);
                json!(name.unwrap_or_else(|| number.to_string()))
            }
            (Form::Duration, Wire::U64(ms)) => json!(values::exact_duration_text(*ms)),
            (Form::Time, Wire::U64(ms)) => json!(values::time_text(*ms)),
            (Form::Usd, Wire::Bytes(bytes)) => {
                let pico = <[u8; 16]>::try_from(bytes.as_ref()).map(i128::from_be_bytes);
                json!(values::usd_text(pico.unwrap_or_default()))
            }
            (Form::Window, Wire::Message(window)) => {
                let window = window.transcode_to::<m::TimeWindow>();
                self.text(&window.map(|window| values::window_text(&window)).unwrap_or_default())
            }
            (Form::Rate, Wire::Message(rate)) => {
                json!(
                    rate.transcode_to::<m::RateLimit>()
                        .map(|rate| values::rate_text(&rate))
                        .unwrap_or_default()
                )
            }
            (_, Wire::Message(message)) => self.message(message),
            (_, Wire::Bool(yes)) => json!(yes),
            (_, Wire::U32(number)) => json!(number),
            (_, Wire::U64(number)) => json!(number),
            (_, Wire::I32(number)) => json!(number),
            (Form::Secret, Wire::String(text)) => self.secret(text),
            (_, Wire::String(text)) => self.text(text),
            _ => Value::Null,
        }
    }
}
