//! Converts a response from protobuf to JSON.

use std::collections::BTreeMap;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use only1mcp_files::values::usd_text;
use prost_reflect::{
    DynamicMessage, FieldDescriptor, Kind, MessageDescriptor, ReflectMessage as _, Value as Wire,
};
use serde_json::{Map, Value};

use super::extensions::{is_amount, member_name};
use crate::descriptors;
use crate::error::RequestError;

/// Returns the JSON of an encoded message. Fields that cannot be absent are written even if they have their default
/// value, so that scripts need no fallback for an empty list or `false`.
pub(crate) fn write(descriptor: &MessageDescriptor, encoded: &[u8]) -> Result<Value, RequestError> {
    let decoded = DynamicMessage::decode(descriptor.clone(), encoded).ok();
    decoded.as_ref().and_then(message).ok_or(RequestError::Internal)
}

/// Returns the admin API's message `name` as HTTP/JSON clients get it.
pub fn to_json(name: &str, message: &impl prost::Message) -> Result<Value, tonic::Status> {
    let json = descriptors::message(name).and_then(|found| write(&found, &message.encode_to_vec()).ok());
    json.ok_or_else(|| tonic::Status::internal(format!("a {name} could not be converted")))
}

fn message(message: &DynamicMessage) -> Option<Value> {
    let (descriptor, mut members) = (message.descriptor(), Map::new());
    for field in descriptor.fields().filter(|field| !field.supports_presence() || message.has_field(field)) {
        members.insert(member_name(&field), value(&field, &message.get_field(&field))?);
    }
    Some(Value::Object(members))
}

fn value(field: &FieldDescriptor, wire: &Wire) -> Option<Value> {
    Some(match wire {
        Wire::Bool(flag) => (*flag).into(),
        Wire::I32(number) => (*number).into(),
        Wire::U32(number) => (*number).into(),
        // As numbers, JavaScript and jq would round them.
        Wire::I64(number) => number.to_string().into(),
        Wire::U64(number) => number.to_string().into(),
        Wire::F32(_) | Wire::F64(_) => return None,
        Wire::String(text) => text.as_str().into(),
        Wire::Bytes(bytes) if is_amount(field) => {
            usd_text(i128::from_be_bytes(<[u8; 16]>::try_from(bytes.as_ref()).ok()?)).into()
        }
        Wire::Bytes(bytes) => STANDARD.encode(bytes).into(),
        Wire::EnumNumber(number) => {
            let known = field.kind().as_enum().and_then(|descriptor| descriptor.get_value(*number));
            known.map_or_else(|| Value::from(*number), |known| Value::from(known.name()))
        }
        Wire::Message(inner) => message(inner)?,
        Wire::List(items) => {
            Value::Array(items.iter().map(|item| value(field, item)).collect::<Option<_>>()?)
        }
        Wire::Map(entries) => {
            let Kind::Message(entry) = field.kind() else { return None };
            let mut sorted = BTreeMap::new();
            for (key, item) in entries {
                sorted.insert(key.as_str()?.to_owned(), value(&entry.map_entry_value_field(), item)?);
            }
            Value::Object(sorted.into_iter().collect())
        }
    })
}
