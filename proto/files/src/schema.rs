//! The JSON Schema of files with records, for editors. Its descriptions are the comments of the API's messages.

use std::collections::BTreeMap;

use prost_reflect::{FieldDescriptor, MessageDescriptor};
use serde_json::{Map, Value, json};

use crate::form::{Form, Shape, choices, fields, is_named_value};
use crate::kind::kinds;

/// Returns the schema (draft 2020-12).
pub fn schema() -> String {
    let mut schema = Schema { definitions: BTreeMap::new() };
    let mut properties = Map::new();
    let text = |description: &str| json!({"type": "string", "description": description});
    properties.insert("tenant".into(), text("The tenant of the records that name none."));
    properties.insert("source".into(), text("Who applies the records, such as the name of a repository."));
    properties.insert("rbac".into(), rbac());
    properties.insert("authentication".into(), authentication());
    properties.insert("tests".into(), crate::cases::schema());
    let waf = "Inspection rules and network rules, as in a `waf` file.";
    properties.insert("waf".into(), json!({"type": "object", "description": waf}));
    for section in ["compliance", "soc2"] {
        let description = "Compliance frameworks, as in a `compliance` or `soc2` file.";
        properties.insert(section.into(), json!({"type": "object", "description": description}));
    }
    for section in ["integrations", "audit_storage", "cost_reporting"] {
        properties.insert(
            section.into(),
            json!({"type": "object", "description": "Sinks, as in an `integrations`, `audit_storage` or `cost_reporting` file."}),
        );
    }
    for kind in kinds() {
        let items = schema.reference(&kind.message);
        let description = comment(&kind.message);
        properties
            .insert(kind.group.clone(), json!({"type": "array", "items": items, "description": description}));
    }
    let whole = json!({
        "$schema": "https://json-schema.org/draft/2020-12/schema",
        "title": "Only1MCP records",
        "type": "object",
        "properties": properties,
        "patternProperties": {"^x-": {}},
        "additionalProperties": false,
        "$defs": schema.definitions,
    });
    serde_json::to_string_pretty(&whole).unwrap_or_default()
}

/// The section of the specification's `oauth-providers.yaml`.
fn authentication() -> Value {
    let section = |names: &[(&str, &str)]| {
        let fields: Map<String, Value> =
            names.iter().map(|(name, _)| ((*name).to_owned(), json!({}))).collect();
        json!({"type": "object", "properties": fields, "additionalProperties": false})
    };
    json!({
        "type": "object",
        "description": "Identity providers, how long logins last, and second factors.",
        "properties": {
            "address": {"type": "string"},
            "providers": {"$ref": "#/properties/providers"},
            "session": section(&crate::authentication::SESSION),
            "mfa": section(&crate::authentication::MFA),
            "colour": {"type": "string"},
            "client_documents": {"type": "object"},
            "logo": {"type": "string"},
            "own_keys_max": {"type": "integer"},
            "own_key_lifetime": {"type": "string"},
            "runs_disabled": {"type": "boolean"},
            "device_login_disabled": {"type": "boolean"},
        },
        "additionalProperties": false,
    })
}

/// The section of the specification's `rbac-config.yaml`.
fn rbac() -> Value {
    let list = |fields: &[&str]| {
        let fields: Map<String, Value> =
            fields.iter().map(|field| ((*field).to_owned(), json!({}))).collect();
        json!({"type": "array", "items": {"type": "object", "properties": fields, "additionalProperties": false}})
    };
    json!({
        "type": "object",
        "description": "Roles, grants to people by email address, and permissions for single tools.",
        "properties": {
            "version": {},
            "roles": {"type": "array", "items": {"$ref": "#/$defs/Role"}},
            "assignments": list(&["user", "roles", "conditions", "projects", "expires_at"]),
            "tool_permissions":
                list(&["tool", "allowed_roles", "require_approval", "rate_limit", "description"]),
        },
        "additionalProperties": false,
    })
}

struct Schema {
    definitions: BTreeMap<String, Value>,
}

impl Schema {
    /// Defines the message once, and refers to it.
    fn reference(&mut self, message: &MessageDescriptor) -> Value {
        let name = message.name().to_owned();
        if !self.definitions.contains_key(&name) {
            self.definitions.insert(name.clone(), Value::Null);
            let definition = self.message(message);
            self.definitions.insert(name.clone(), definition);
        }
        json!({"$ref": format!("#/$defs/{name}")})
    }

    fn message(&mut self, message: &MessageDescriptor) -> Value {
        match Shape::of(message) {
            Shape::Only(field) => self.field(&field),
            Shape::OneOf => {
                let all: Vec<(String, FieldDescriptor)> = fields(message).collect();
                let mut choices = Vec::new();
                for (name, field) in all {
                    let is_empty =
                        matches!(Form::of(&field), Form::Message(inner) if inner.fields().len() == 0);
                    choices.push(if is_empty {
                        json!({"const": name})
                    } else {
                        let value = self.field(&field);
                        let properties: Map<String, Value> = [(name.clone(), value)].into_iter().collect();
                        json!({
                            "type": "object", "properties": properties, "required": [name],
                            "additionalProperties": false,
                        })
                    });
                }
                json!({"oneOf": choices})
            }
            Shape::Fields => {
                let all: Vec<(String, FieldDescriptor)> = fields(message).collect();
                let properties: Map<String, Value> =
                    all.into_iter().map(|(name, field)| (name, self.field(&field))).collect();
                json!({"type": "object", "properties": properties, "additionalProperties": false})
            }
        }
    }

    fn field(&mut self, field: &FieldDescriptor) -> Value {
        let mut value = if field.is_map() {
            let Form::Message(entry) = Form::of(field) else { return json!({}) };
            let of = self.one(&Form::of(&entry.map_entry_value_field()));
            json!({"type": "object", "additionalProperties": of})
        } else if field.is_list() {
            match Form::of(field) {
                Form::Message(message) if is_named_value(&message) => {
                    json!({"type": "object", "additionalProperties": {"type": ["string", "null"]}})
                }
                form => json!({"type": "array", "items": self.one(&form)}),
            }
        } else {
            self.one(&Form::of(field))
        };
        if crate::blanks::takes_unlimited(field) && !matches!(Form::of(field), Form::Number) {
            value = json!({"anyOf": [value, {"const": "unlimited"}]});
        }
        let description = field_comment(field);
        if let (false, Some(value)) = (description.is_empty(), value.as_object_mut()) {
            value.insert("description".to_owned(), json!(description));
        }
        value
    }

    fn one(&mut self, form: &Form) -> Value {
        match form {
            Form::Text | Form::Secret => json!({"type": ["string", "number", "boolean"]}),
            Form::Bool => json!({"type": "boolean"}),
            Form::Number => json!({"anyOf": [{"type": "integer", "minimum": 0}, {"const": "unlimited"}]}),
            Form::Duration => json!({"type": "string", "examples": ["30s", "1h30m"]}),
            Form::Time => json!({"type": "string", "examples": ["2026-12-31", "2026-12-31T10:00Z"]}),
            Form::Usd => json!({"type": ["string", "number"], "examples": ["100", "0.5"]}),
            Form::Choice(values) => {
                json!({"enum": choices(values).map(|(name, _)| name).collect::<Vec<_>>()})
            }
            Form::Window => json!({"type": "string", "examples": ["Europe/Berlin Mon-Fri 09:00-17:00"]}),
            Form::Rate => json!({"type": "string", "examples": ["10/hour"]}),
            Form::Message(message) => self.reference(message),
        }
    }
}

pub(crate) fn comment(message: &MessageDescriptor) -> String {
    comment_at(message.path(), message.parent_file().file_descriptor_proto())
}

pub(crate) fn field_comment(field: &FieldDescriptor) -> String {
    comment_at(field.path(), field.parent_message().parent_file().file_descriptor_proto())
}

fn comment_at(path: &[i32], file: &prost_reflect::prost_types::FileDescriptorProto) -> String {
    let locations = file.source_code_info.iter().flat_map(|info| &info.location);
    let found =
        locations.filter(|location| location.path == path).map(|location| location.leading_comments());
    found.map(|text| text.split_whitespace().collect::<Vec<_>>().join(" ")).next().unwrap_or_default()
}
