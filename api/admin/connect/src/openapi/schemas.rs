//! The JSON Schemas of messages, enums and errors.

use std::collections::BTreeMap;

use only1mcp_files::{is_read_only, is_required};
use prost_reflect::{EnumDescriptor, FieldDescriptor, Kind, MessageDescriptor};
use serde_json::{Map, Value, json};

use super::comments::{comment, paragraphs};
use super::descriptions::description;
use crate::descriptors::{reachable_messages, request_messages};
use crate::error::CODES;
use crate::json::extensions::{FILE_MEMBER, accepts_file, is_amount, member_name};

pub(super) const ERROR: &str = "Error";

/// Drops the package: `only1mcp.model.v1.Dashboard.Widget` is `DashboardWidget`. A test checks that these are unique.
pub(super) fn schema_name(full_name: &str) -> String {
    full_name.split('.').filter(|part| part.starts_with(char::is_uppercase)).collect()
}

pub(super) fn reference(full_name: &str) -> Value {
    json!({"$ref": format!("#/components/schemas/{}", schema_name(full_name))})
}

/// Returns all schemas by their names.
pub(super) fn all() -> BTreeMap<String, Value> {
    let mut schemas = BTreeMap::from([(ERROR.to_owned(), error())]);
    let in_requests = request_messages();
    for descriptor in reachable_messages() {
        for values in descriptor.fields().filter_map(|field| field.kind().as_enum().cloned()) {
            schemas.entry(schema_name(values.full_name())).or_insert_with(|| choice(&values));
        }
        if !descriptor.is_map_entry() {
            let schema = message(&descriptor, in_requests.contains(&descriptor));
            schemas.insert(schema_name(descriptor.full_name()), schema);
        }
    }
    schemas
}

fn with(mut schema: Value, keyword: &str, value: Option<impl Into<Value>>) -> Value {
    if let (Some(members), Some(value)) = (schema.as_object_mut(), value) {
        members.insert(keyword.to_owned(), value.into());
    }
    schema
}

fn described(schema: Value, description: &str) -> Value {
    with(schema, "description", Some(description).filter(|text| !text.is_empty()))
}

fn message(descriptor: &MessageDescriptor, is_in_requests: bool) -> Value {
    let mut properties: Map<String, Value> =
        descriptor.fields().map(|field| (member_name(&field), property(&field, is_in_requests))).collect();
    if accepts_file(descriptor) {
        let text = "More records, as `ctl apply` reads them: YAML or JSON text, or an object. Variables and \
                    `file:` references are refused. `Records/GetSchema` returns the schema.";
        // Below `then`, generators leave the value untyped. Their classes for a plain `oneOf` silently drop an object,
        // in Python and in TypeScript, and a request with `prune` would then delete its records.
        let forms = json!({
            "if": {"not": {"type": "null"}},
            "then": {"oneOf": [{"type": "string"}, {"type": "object"}]},
        });
        properties.insert(FILE_MEMBER.to_owned(), described(forms, text));
    }
    let requires = |name: &str| is_in_requests && is_required(descriptor, name);
    let mut texts = vec![comment(&descriptor.parent_file(), descriptor.path())];
    // In words, because generators turn a schema with `oneOf` into a union, and drop its other properties.
    for oneof in descriptor.oneofs().filter(|oneof| !oneof.is_synthetic()) {
        let names: Vec<String> = oneof.fields().map(|field| format!("`{}`", member_name(&field))).collect();
        let count = if requires(oneof.name()) { "Exactly" } else { "At most" };
        texts.push(format!("{count} one of {} is set.", names.join(", ")));
    }
    let required: Vec<String> =
        descriptor.fields().filter(|field| requires(field.name())).map(|field| member_name(&field)).collect();
    let schema = json!({"type": "object", "properties": properties});
    let schema = with(schema, "required", Some(required).filter(|names| !names.is_empty()));
    described(schema, &paragraphs(&texts.iter().map(String::as_str).collect::<Vec<_>>()))
}

fn property(field: &FieldDescriptor, is_in_requests: bool) -> Value {
    let schema = match field.kind() {
        Kind::Message(entry) if field.is_map() => {
            json!({"type": "object", "additionalProperties": single(&entry.map_entry_value_field())})
        }
        _ if field.is_list() => json!({"type": "array", "items": single(field)}),
        _ => single(field),
    };
    let schema = with(schema, "readOnly", (is_in_requests && is_read_only(field)).then_some(true));
    // Only this default is declared: generated clients send defaults, and a node refuses fields it does not know.
    let is_switch = is_in_requests && field.name() == "enabled" && !field.supports_presence();
    described(with(schema, "default", is_switch.then_some(false)), &description(field, is_in_requests))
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
