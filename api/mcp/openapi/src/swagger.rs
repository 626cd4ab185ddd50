//! Rewrites a Swagger 2.0 operation as OpenAPI 3.0. References into `definitions` stay valid as they are.

use serde_json::{Map, Value, json};

use crate::binary::is_file;
use crate::document::{at, items, members, text};
use crate::errors::Reason;
use crate::media::{FORM, MULTIPART, essence};
use crate::operation::Source;
use crate::parameter::{Declared, declared};
use crate::schema::Schemas;

/// The operation with its path item's parameters. All that is copied is charged to `budget`.
pub(crate) fn convert<'a>(
    root: &'a Value,
    source: &Source<'a>,
    budget: &mut Schemas<'a>,
) -> Result<Value, Reason> {
    let mut copy = |value: &Value| budget.spend(value.to_string().len()).map(|()| value.clone());
    let consumes = copy(source.operation.get("consumes").unwrap_or(at(root, "consumes")))?;
    let mut consumes: Vec<&str> = items(&consumes).iter().filter_map(Value::as_str).collect();
    let mut operation = Map::new();
    for key in ["summary", "description", "deprecated"] {
        operation.insert(key.into(), copy(at(source.operation, key))?);
    }
    let (mut parameters, mut fields) = (Vec::new(), Vec::new());
    for Declared { place, value, .. } in declared(root, source, &[], budget)? {
        budget.spend(value.to_string().len())?;
        match place {
            _ if is_credential(root, value) => {}
            "formData" => fields.push(value),
            "body" => {
                consumes.retain(|media| ![FORM, MULTIPART].contains(&essence(media).as_str()));
                operation.insert("requestBody".into(), body(value, &consumes, budget)?);
            }
            _ => parameters.push(parameter(value)),
        }
    }
    if !fields.is_empty() {
        operation.insert("requestBody".into(), form(&fields, &consumes));
    }
    operation.insert("parameters".into(), parameters.into());
    Ok(operation.into())
}

/// Some documents repeat the OAuth token as a parameter of each operation. The gateway sends it, not the caller.
fn is_credential(root: &Value, declared: &Value) -> bool {
    let is_described = || text(declared, "description").to_lowercase().starts_with("authentication token");
    text(declared, "name") == "token"
        && (text(declared, "in") == "header" || is_described())
        && members(at(root, "securityDefinitions")).any(|(_, scheme)| text(scheme, "type") == "oauth2")
}

/// A parameter is its own schema: the keywords that JSON Schema does not know are dropped later.
fn parameter(declared: &Value) -> Value {
    let mut parameter: Map<_, _> =
        members(declared).map(|(key, value)| (key.clone(), value.clone())).collect();
    parameter.entry("schema").or_insert_with(|| declared.clone());
    parameter.extend(style(declared));
    parameter.into()
}

fn style(declared: &Value) -> Map<String, Value> {
    let (style, explode) = match text(declared, "collectionFormat") {
        _ if text(declared, "type") != "array" => return Map::new(),
        "multi" => ("", true),
        "ssv" => ("spaceDelimited", false),
        "tsv" => ("tabDelimited", false),
        "pipes" => ("pipeDelimited", false),
        _ => ("", false),
    };
    Map::from_iter([("style".into(), style.into()), ("explode".into(), explode.into())])
}

fn body(declared: &Value, consumes: &[&str], budget: &mut Schemas<'_>) -> Result<Value, Reason> {
    let (schema, mut content) = (at(declared, "schema"), Map::new());
    for media in if consumes.is_empty() { &["*/*"] } else { consumes } {
        budget.spend(schema.to_string().len())?;
        content.insert((*media).to_owned(), json!({"schema": schema}));
    }
    let (required, description) = (at(declared, "required"), at(declared, "description"));
    Ok(json!({"required": required, "description": description, "content": content}))
}

fn form(fields: &[&Value], consumes: &[&str]) -> Value {
    let accepts = |wanted| consumes.iter().any(|media| essence(media) == wanted);
    let mut is_multipart = accepts(MULTIPART) && !accepts(FORM);
    let may_be_multipart = accepts(MULTIPART) || !accepts(FORM);
    let is_upload = |schema: &Value| text(schema, "type") == "file" || (may_be_multipart && is_file(schema));
    let (mut properties, mut encoding, mut required) = (Map::new(), Map::new(), Vec::new());
    for field in fields {
        let (name, description) = (text(field, "name"), text(field, "description"));
        // Some documents declare a string, and only its description says that it is an upload.
        let is_file =
            is_upload(field) || (description.starts_with("File contents") && description.contains(MULTIPART));
        is_multipart |= is_file;
        let schema =
            if is_file { json!({"type": "file", "description": description}) } else { (*field).clone() };
        properties.insert(name.into(), schema);
        if text(field, "type") == "array" && is_upload(at(field, "items")) {
            is_multipart = true;
        } else if text(field, "type") == "array" {
            encoding.insert(name.into(), style(field).into());
        }
        required.extend((at(field, "required") == true).then_some(name));
    }
    let schema = json!({"type": "object", "properties": properties, "required": required});
    let media = if is_multipart { MULTIPART } else { FORM };
    json!({"required": !required.is_empty(), "content": {media: {"schema": schema, "encoding": encoding}}})
}
