//! Converts the JSON of a request to protobuf.

use std::collections::{BTreeSet, HashMap};

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD_NO_PAD;
use bytes::Bytes;
use only1mcp_files::{did_you_mean, values};
use prost::Message as _;
use prost_reflect::{
    DynamicMessage, EnumDescriptor, FieldDescriptor, Kind, MapKey, MessageDescriptor, Value as Wire,
};
use serde_json::Value;

use super::extensions::{self, FILE_MEMBER};
use crate::entries::{JSON_VALUES_MAX, count_json_values};
use crate::error::RequestError;

/// How much of a name from the request an error repeats.
const NAME_CHARS_MAX: usize = 64;

/// Returns the encoded request, whose `clear` also names the limits that the JSON removes.
pub(crate) fn read_request(descriptor: &MessageDescriptor, body: &[u8]) -> Result<Vec<u8>, RequestError> {
    let (mut request, json) = parse(descriptor, body)?;
    super::cleared::add(&mut request, &json);
    Ok(request.encode_to_vec())
}

#[cfg(test)]
pub(crate) fn read(descriptor: &MessageDescriptor, body: &[u8]) -> Result<Vec<u8>, RequestError> {
    Ok(parse(descriptor, body)?.0.encode_to_vec())
}

/// An empty body is a message without fields.
fn parse(descriptor: &MessageDescriptor, body: &[u8]) -> Result<(DynamicMessage, Value), RequestError> {
    let body = body.strip_prefix("\u{feff}".as_bytes()).unwrap_or(body);
    if body.trim_ascii().is_empty() {
        return Ok((DynamicMessage::new(descriptor.clone()), Value::Null));
    }
    if body.len() > JSON_VALUES_MAX && count_json_values(body) > JSON_VALUES_MAX {
        return Err(RequestError::invalid("", format!("has more than {JSON_VALUES_MAX} values; split it")));
    }
    let json = serde_json::from_slice(body)?;
    Ok((message(descriptor, &json, "")?, json))
}

fn child(path: &str, name: &str) -> String {
    let name: String = name.chars().take(NAME_CHARS_MAX).collect();
    if path.is_empty() { name } else { format!("{path}.{name}") }
}

fn message(descriptor: &MessageDescriptor, json: &Value, path: &str) -> Result<DynamicMessage, RequestError> {
    let members = json.as_object().ok_or_else(|| RequestError::invalid(path, "must be an object"))?;
    let (mut message, mut seen) = (DynamicMessage::new(descriptor.clone()), BTreeSet::new());
    let file = members.get(FILE_MEMBER).filter(|_| extensions::accepts_file(descriptor));
    for (name, value) in members.iter().filter(|(name, _)| file.is_none() || *name != FILE_MEMBER) {
        let path = child(path, name);
        let field =
            extensions::field_named(descriptor, name).ok_or_else(|| unknown(descriptor, name, &path))?;
        if value.is_null() {
            continue;
        }
        if !seen.insert(field.number()) {
            return Err(RequestError::invalid(&path, "is given twice, in different spellings"));
        }
        let rival =
            field.containing_oneof().and_then(|oneof| oneof.fields().find(|one| message.has_field(one)));
        if let Some(rival) = rival {
            return Err(RequestError::invalid(
                &path,
                format!("cannot be combined with {}", rival.json_name()),
            ));
        }
        message
            .try_set_field(&field, field_value(&field, value, &path)?)
            .map_err(|_| RequestError::Internal)?;
    }
    if let Some(file) = file.filter(|file| !file.is_null()) {
        extensions::add_file(&mut message, file, &child(path, FILE_MEMBER))?;
    }
    Ok(message)
}

fn unknown(descriptor: &MessageDescriptor, name: &str, path: &str) -> RequestError {
    let known: Vec<String> = descriptor.fields().map(|field| extensions::member_name(&field)).collect();
    let hint = match did_you_mean(name, known.iter().map(String::as_str)) {
        _ if known.is_empty() => ", which has none".to_owned(),
        suggestion if suggestion.is_empty() => format!(", which has {}", known.join(", ")),
        suggestion => suggestion,
    };
    RequestError::invalid(path, format!("is not a field of {}{hint}", descriptor.name()))
}

fn field_value(field: &FieldDescriptor, json: &Value, path: &str) -> Result<Wire, RequestError> {
    if let (true, Kind::Message(entry)) = (field.is_map(), field.kind()) {
        let members = json.as_object().ok_or_else(|| RequestError::invalid(path, "must be an object"))?;
        let mut map = HashMap::new();
        for (key, value) in members {
            map.insert(
                MapKey::String(key.clone()),
                single(&entry.map_entry_value_field(), value, &child(path, key))?,
            );
        }
        return Ok(Wire::Map(map));
    }
    if !field.is_list() {
        return single(field, json, path);
    }
    let items = json.as_array().ok_or_else(|| RequestError::invalid(path, "must be an array"))?;
    let items =
        items.iter().enumerate().map(|(index, item)| single(field, item, &format!("{path}[{index}]")));
    Ok(Wire::List(items.collect::<Result<_, _>>()?))
}

fn single(field: &FieldDescriptor, json: &Value, path: &str) -> Result<Wire, RequestError> {
    let (value, expected): (Option<Wire>, &str) = match field.kind() {
        Kind::Message(descriptor) => return message(&descriptor, json, path).map(Wire::Message),
        Kind::Enum(descriptor) => return choice(&descriptor, json, path),
        Kind::Bool => (json.as_bool().map(Wire::Bool), "true or false"),
        Kind::String => (json.as_str().map(|text| Wire::String(text.to_owned())), "a string"),
        Kind::Bytes if extensions::is_amount(field) => {
            let pico = json.as_str().and_then(|text| values::usd(text).ok());
            let bytes = pico.map(|pico| Wire::Bytes(Bytes::copy_from_slice(&pico.to_be_bytes())));
            (
                bytes,
                "an amount in USD as a string, such as \"12.50\", not negative and with at most 12 decimals",
            )
        }
        Kind::Bytes if extensions::is_command_id(field) => {
            let id = json.as_str().and_then(|text| extensions::command_id(text).or_else(|| base64(text)));
            (id.map(Wire::Bytes), "a UUID, 32 hexadecimal digits, or 16 bytes in base64")
        }
        Kind::Bytes => (json.as_str().and_then(base64).map(Wire::Bytes), "a string in base64"),
        Kind::Uint32 | Kind::Fixed32 => (integer(json).map(Wire::U32), "an integer from 0 to 2^32 - 1"),
        Kind::Uint64 | Kind::Fixed64 => (integer(json).map(Wire::U64), "an integer from 0 to 2^64 - 1"),
        Kind::Int32 | Kind::Sint32 | Kind::Sfixed32 => (integer(json).map(Wire::I32), "a 32-bit integer"),
        Kind::Int64 | Kind::Sint64 | Kind::Sfixed64 => (integer(json).map(Wire::I64), "a 64-bit integer"),
        // The API has no floating-point fields, which a test checks.
        Kind::Double | Kind::Float => return Err(RequestError::Internal),
    };
    value.ok_or_else(|| RequestError::invalid(path, format!("must be {expected}")))
}

/// Parses a number or its decimal text.
fn integer<T: std::str::FromStr>(json: &Value) -> Option<T> {
    match json {
        Value::String(text) => text.parse().ok(),
        Value::Number(number) => number.to_string().trim_end_matches(".0").parse().ok(),
        _ => None,
    }
}

/// Decodes either alphabet, with or without padding.
fn base64(text: &str) -> Option<Bytes> {
    let standard = text.trim_end_matches('=').replace('-', "+").replace('_', "/");
    STANDARD_NO_PAD.decode(standard).ok().map(Bytes::from)
}

/// An unknown number is refused, because handlers would take it for the default.
fn choice(descriptor: &EnumDescriptor, json: &Value, path: &str) -> Result<Wire, RequestError> {
    let value = match json {
        Value::String(name) => descriptor.get_value_by_name(name),
        number => integer(number).and_then(|number| descriptor.get_value(number)),
    };
    value.map(|value| Wire::EnumNumber(value.number())).ok_or_else(|| {
        let names: Vec<String> = descriptor.values().map(|value| value.name().to_owned()).collect();
        RequestError::invalid(path, format!("must be one of {}", names.join(", ")))
    })
}
