use std::collections::{BTreeMap, VecDeque};

use only1mcp_proto::admin::{RPC_NAMES, WRITE_PATHS};
use prost_reflect::prost_types::{DescriptorProto, FileDescriptorSet};
use prost_reflect::{FieldDescriptor, MapKey};

use super::*;

/// Returns each field that a write can set, with the fields that lead to it from a request.
fn reachable_fields() -> Vec<Vec<FieldDescriptor>> {
    let request = |path: &&str| {
        let (service, method) = path[1..].split_once('/').unwrap();
        (request_type(&OWN, service, method).unwrap(), Vec::new())
    };
    let mut queue: VecDeque<_> = WRITE_PATHS.iter().map(request).collect();
    let mut found = BTreeMap::new();
    while let Some((message, parents)) = queue.pop_front() {
        for field in message.fields() {
            let path = [parents.clone(), vec![field.clone()]].concat();
            if !found.contains_key(field.full_name()) {
                found.insert(field.full_name().to_owned(), path.clone());
                queue.extend(value_type(field.kind()).as_message().map(|nested| (nested.clone(), path)));
            }
        }
    }
    found.into_values().collect()
}

/// Returns a value that is encoded: not the default, and the last one of an enum.
fn sample(kind: &Kind) -> Value {
    match kind {
        Kind::Message(_) => Value::default_value(kind),
        Kind::Enum(values) => Value::EnumNumber(values.values().last().unwrap().number()),
        Kind::String => Value::String("a".to_owned()),
        Kind::Bytes => Value::Bytes("a".into()),
        Kind::Bool => Value::Bool(true),
        Kind::Double => Value::F64(1.0),
        Kind::Float => Value::F32(1.0),
        Kind::Int32 | Kind::Sint32 | Kind::Sfixed32 => Value::I32(1),
        Kind::Int64 | Kind::Sint64 | Kind::Sfixed64 => Value::I64(1),
        Kind::Uint32 | Kind::Fixed32 => Value::U32(1),
        Kind::Uint64 | Kind::Fixed64 => Value::U64(1),
    }
}

/// Returns a request that sets only the fields of `path`.
fn request_setting(path: &[FieldDescriptor]) -> DynamicMessage {
    let (field, rest) = path.split_first().unwrap();
    let value = if rest.is_empty() {
        sample(&value_type(field.kind()))
    } else {
        Value::Message(request_setting(rest))
    };
    let value = match field.kind() {
        Kind::Message(entry) if field.is_map() => {
            Value::Map([(MapKey::default_value(&entry.map_entry_key_field().kind()), value)].into())
        }
        _ if field.is_list() => Value::List(vec![value]),
        _ => value,
    };
    let mut message = DynamicMessage::new(field.parent_message().clone());
    message.set_field(field, value);
    message
}

/// Returns our schema with other numbers for the fields, or the enum values but the default, that `is_missing` selects
/// by their number.
fn schema_without(of_enums: bool, is_missing: &dyn Fn(i32) -> bool) -> DescriptorPool {
    let mut set = FileDescriptorSet::decode(DESCRIPTORS).unwrap();
    let renumber = |number: &mut Option<i32>| {
        *number =
            number.map(|number| if number > 0 && is_missing(number) { number + 100_000 } else { number });
    };
    for file in &mut set.file {
        let mut enums: Vec<_> = file.enum_type.iter_mut().collect();
        let mut messages: Vec<&mut DescriptorProto> = file.message_type.iter_mut().collect();
        while let Some(message) = messages.pop() {
            if !of_enums && !message.options.as_ref().is_some_and(|options| options.map_entry()) {
                message.field.iter_mut().for_each(|field| renumber(&mut field.number));
            }
            enums.extend(&mut message.enum_type);
            messages.extend(&mut message.nested_type);
        }
        for value in enums.into_iter().filter(|_| of_enums).flat_map(|values| &mut values.value) {
            renumber(&mut value.number);
        }
    }
    DescriptorPool::from_file_descriptor_set(set).unwrap()
}

fn unknown_in(node: &DescriptorPool, path: &[FieldDescriptor]) -> Vec<String> {
    let known = node.get_message_by_name(path[0].parent_message().full_name()).unwrap();
    let mut unknown = BTreeSet::new();
    compare(&request_setting(path), &known, &mut unknown);
    Vec::from_iter(unknown)
}

fn name(field: &FieldDescriptor) -> String {
    format!("{}.{}", field.parent_message().name(), field.name())
}

#[test]
fn writes_are_the_rpcs_with_write_options() {
    assert!(WRITE_PATHS.contains(&"/only1mcp.admin.v1.Records/Apply"));
    for rpc in RPC_NAMES {
        let full_name = format!("only1mcp.admin.v1.{rpc}");
        let (service, method) = full_name.split_once('/').unwrap();
        let mut types =
            Vec::from_iter(request_type(&OWN, service, method).unwrap().fields().map(|f| f.kind()));
        types.retain(|kind| kind.as_message().is_some_and(|message| message.name() == "WriteOptions"));
        assert_eq!(WRITE_PATHS.contains(&format!("/{full_name}").as_str()), !types.is_empty(), "{rpc}");
    }
}

#[test]
fn own_schema_knows_every_field_of_every_write() {
    for path in reachable_fields() {
        assert_eq!(unknown_in(&OWN, &path), [""; 0]);
    }
}

#[test]
fn any_field_of_any_write_is_found_if_the_node_lacks_it() {
    // Each node lacks one class of numbers, so that a few nodes lack every field between them.
    let class = |field: &FieldDescriptor| field.number() as usize % 7;
    let nodes: Vec<_> = (0..7).map(|class| schema_without(false, &|number| number % 7 == class)).collect();
    for path in reachable_fields() {
        let missing = class(path.last().unwrap());
        let first_missing = path.iter().find(|field| class(field) == missing).unwrap();
        assert_eq!(unknown_in(&nodes[missing], &path), [name(first_missing)]);
    }
}

#[test]
fn any_enum_value_of_any_write_is_found_if_the_node_lacks_it() {
    let node = schema_without(true, &|_| true);
    let mut checked = 0;
    for path in reachable_fields() {
        let field = path.last().unwrap();
        if let Kind::Enum(values) = value_type(field.kind()) {
            let expected = format!("{} = {}", name(field), values.values().last().unwrap().name());
            assert_eq!(unknown_in(&node, &path), [expected]);
            checked += 1;
        }
    }
    assert!(checked > 0);
}
