//! Random requests of every method: JSON survives the conversion to protobuf and back.

use only1mcp_test_support::fuzz::{JSON_WORDS, Rng, fuzz};
use prost_reflect::{FieldDescriptor, Kind, MessageDescriptor};
use serde_json::{Map, Value, json};

use super::extensions::{is_amount, member_name};
use super::{read, write};
use crate::descriptors::{methods, path};
use crate::entries::check_entries;

/// Returns a message in the spelling of responses.
fn message(rng: &mut Rng, descriptor: &MessageDescriptor, depth_max: usize) -> Value {
    let (mut fields, mut members): (Vec<_>, _) = (descriptor.fields().collect(), Map::new());
    rng.shuffle(&mut fields);
    for field in fields.iter().take(depth_max) {
        let is_set = |other: FieldDescriptor| members.contains_key(&member_name(&other));
        if field.containing_oneof().is_some_and(|oneof| oneof.fields().any(is_set)) {
            continue;
        }
        let value = match field.kind() {
            Kind::Message(entry) if field.is_map() => {
                json!({"é": single(rng, &entry.map_entry_value_field(), depth_max)})
            }
            _ if field.is_list() => (0..rng.below(3)).map(|_| single(rng, field, depth_max)).collect(),
            _ => single(rng, field, depth_max),
        };
        members.insert(member_name(field), value);
    }
    members.into()
}

fn single(rng: &mut Rng, field: &FieldDescriptor, depth_max: usize) -> Value {
    match field.kind() {
        Kind::Message(inner) => message(rng, &inner, depth_max - 1),
        Kind::Enum(choices) => rng.pick(&choices.values().collect::<Vec<_>>()).name().into(),
        Kind::Bool => rng.percent(50).into(),
        Kind::String => rng.some(JSON_WORDS, 3).concat().into(),
        Kind::Bytes if is_amount(field) => rng.pick(&["0", "12.5", "0.000000000001"]).into(),
        Kind::Bytes => rng.pick(&["", "+/8=", "AAAA"]).into(),
        Kind::Uint64 | Kind::Fixed64 => rng.pick(&[0, 10, u64::MAX]).to_string().into(),
        Kind::Int64 | Kind::Sint64 | Kind::Sfixed64 => rng.pick(&[0, 10, i64::MIN]).to_string().into(),
        _ => rng.pick(&[0, 10, i32::MAX]).into(),
    }
}

/// Responses also have the fields with default values.
fn includes(written: &Value, given: &Value) -> bool {
    match (written, given) {
        (Value::Object(_), Value::Object(given)) => {
            given.iter().all(|(name, one)| includes(&written[name], one))
        }
        (Value::Array(a), Value::Array(b)) => {
            a.len() == b.len() && a.iter().zip(b).all(|(a, b)| includes(a, b))
        }
        _ => written == given,
    }
}

#[test]
fn fuzz_parser_transcoding_round_trips() {
    let methods = methods();
    fuzz(400, |rng| {
        let method = rng.pick(&methods);
        let input = method.input();
        let given = message(rng, &input, 5);
        let intact = given.to_string();
        let text = rng.varied(&intact, JSON_WORDS);
        let encoded = match read(&input, text.as_bytes()) {
            Ok(encoded) => encoded,
            Err(error) => {
                return assert!(text != intact && error.to_string().len() < 4_000, "{text}\n{error}");
            }
        };
        assert!(encoded.len() <= 4 * text.len(), "{text}");
        let written = write(&input, &encoded).unwrap();
        assert!(text != intact || includes(&written, &given), "{text}\n{written}");
        let again = read(&input, written.to_string().as_bytes()).unwrap();
        assert_eq!(write(&input, &again).unwrap(), written, "{text}");
        assert!(check_entries(&path(&method), &rng.corrupted(&encoded)).is_ok(), "{text}");
    });
}
