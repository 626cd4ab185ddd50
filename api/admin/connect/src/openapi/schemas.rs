//! The JSON Schemas of messages, enums and errors.

use std::collections::BTreeMap;

use prost_reflect::{EnumDescriptor, FieldDescriptor, Kind, MessageDescriptor};
use serde_json::{Map, Value, json};

use super::comments::{comment, paragraphs};
use crate::descriptors::reachable_messages;
use crate::error::CODES;
use crate::json::extensions::{FILE_MEMBER, accepts_file, is_amount, is_command_id, member_name};

pub(super) const ERROR: &str = "Error";

pub(super) fn reference(name: &str) -> Value {
    json!({"$ref": format!("#/components/schemas/{name}")})
}

/// Returns all schemas by their names.
pub(super) fn all() -> BTreeMap<String, Value> {
    let mut schemas = BTreeMap::from([(ERROR.to_owned(), error())]);
    for descriptor in reachable_messages() {
        for values in descriptor.fields().filter_map(|field| field.kind().as_enum().cloned()) {
            schemas.entry(values.full_name().to_owned()).or_insert_with(|| choice(&values));
        }
        if !descriptor.is_map_entry() {
            schemas.insert(descriptor.full_name().to_owned(), message(&descriptor));
        }
    }
    schemas
}

fn described(mut schema: Value, description: &str) -> Value {
    if let Some(members) = schema.as_object_mut().filter(|_| !description.is_empty()) {
        members.insert("description".to_owned(), description.into());
    }
    schema
}

fn message(descriptor: &MessageDescriptor) -> Value {
    let mut properties: Map<String, Value> =
        descriptor.fields().map(|field| (member_name(&field), property(&field))).collect();
    if accepts_file(descriptor) {
        let description = "More records, as `ctl apply` reads them: YAML or JSON text, or an object. Variables and \
                           `file:` references are refused. `Records/GetSchema` returns the schema.";
        properties.insert(
            FILE_MEMBER.to_owned(),
            json!({"type": ["string", "object"], "description": description}),
        );
    }
    let mut texts = vec![comment(&descriptor.parent_file(), descriptor.path())];
    for oneof in descriptor.oneofs().filter(|oneof| !oneof.is_synthetic()) {
        let names: Vec<String> = oneof.fields().map(|field| format!("`{}`", member_name(&field))).collect();
        texts.push(format!("At most one of {} is set.", names.join(", ")));
    }
    let description = paragraphs(&texts.iter().map(String::as_str).collect::<Vec<_>>());
    described(json!({"type": "object", "properties": properties}), &description)
}

fn property(field: &FieldDescriptor) -> Value {
    let schema = match field.kind() {
        Kind::Message(entry) if field.is_map() => {
            json!({"type": "object", "additionalProperties": single(&entry.map_entry_value_field())})
        }
        _ if field.is_list() => json!({"type": "array", "items": single(field)}),
        _ => single(field),
    };
    let comment = comment(&field.parent_file(), field.path());
    let description = match (is_amount(field), is_command_id(field)) {
        (true, _) => comment.replace("Pico-USD, 16 bytes.", "In USD, as decimal text."),
        (_, true) => paragraphs(&[&comment, "A UUID or 32 hexadecimal digits are accepted too."]),
        _ => comment,
    };
    described(schema, &description)
}

fn single(field: &FieldDescriptor) -> Value {
    match field.kind() {
        Kind::Message(message) => reference(message.full_name()),
        Kind::Enum(values) => reference(values.full_name()),
        Kind::Bool => json!({"type": "boolean"}),
        Kind::String => json!({"type": "string"}),
        Kind::Bytes if is_amount(field) => {
            json!({"type": "string", "format": "decimal", "examples": ["12.50"]})
        }
        Kind::Bytes => json!({"type": "string", "contentEncoding": "base64"}),
        Kind::Uint32 | Kind::Fixed32 => json!({"type": "integer", "minimum": 0, "maximum": u32::MAX}),
        Kind::Int32 | Kind::Sint32 | Kind::Sfixed32 => json!({"type": "integer", "format": "int32"}),
        Kind::Uint64 | Kind::Fixed64 => json!({"type": "string", "format": "uint64", "pattern": "^[0-9]+$"}),
        Kind::Int64 | Kind::Sint64 | Kind::Sfixed64 => {
            json!({"type": "string", "format": "int64", "pattern": "^-?[0-9]+$"})
        }
        Kind::Double | Kind::Float => json!({"type": "number"}),
    }
}

fn choice(descriptor: &EnumDescriptor) -> Value {
    let file = descriptor.parent_file();
    let names: Vec<String> = descriptor.values().map(|value| value.name().to_owned()).collect();
    let meanings = descriptor.values().filter_map(|value| {
        let text = comment(&file, value.path());
        (!text.is_empty()).then(|| format!("- `{}`: {text}", value.name()))
    });
    let meanings = meanings.collect::<Vec<_>>().join("\n");
    let description = paragraphs(&[&comment(&file, descriptor.path()), &meanings]);
    described(json!({"type": "string", "enum": names}), &description)
}

fn error() -> Value {
    let text = |description: &str| json!({"type": "string", "description": description});
    json!({
        "type": "object",
        "required": ["code", "reason", "message", "metadata", "details"],
        "properties": {
            "code": {"type": "string", "description": "The gRPC status code.", "enum": CODES.map(|(_, name, _)| name)},
            "reason": text("The stable error code, such as `NOT_FOUND`. The manual's error reference lists all."),
            "message": text("For people. Its wording may change."),
            "metadata": {
                "type": "object",
                "description": "Facts about the error, such as `field`, `decision` or `command_id`.",
                "additionalProperties": {"type": "string"},
            },
            "retryAfterMs": {"type": "integer", "description": "Set if the same request may succeed after this delay."},
            "details": {
                "type": "array",
                "description": "The same facts as `google.rpc` messages, for Connect clients.",
                "items": {"type": "object", "properties": {"type": text("Its full name."), "value": text("In base64.")}},
            },
        },
    })
}
