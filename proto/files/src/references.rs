//! Finds the names of other things in a request or a record, by the [`Markers`] of its fields.

use only1mcp_domain::model::AnyRecord;
use only1mcp_proto::log;
use only1mcp_proto::markers::{Markers, Target};
use prost::Message as _;
use prost_reflect::{DynamicMessage, FieldDescriptor, MapKey, MessageDescriptor, ReflectMessage as _, Value};

use crate::form::INTERNAL;
use crate::kind::{Kind, POOL};

/// One text in a field that has a [`Target`].
pub struct Reference<'a> {
    pub target: Target,
    pub markers: Markers,
    /// The tenant in which the name is meant. Empty: the caller's.
    pub tenant: &'a str,
    /// The other fields of the message.
    pub siblings: &'a DynamicMessage,
    /// In a map, the key of the text.
    pub key: &'a str,
    pub name: &'a mut String,
}

/// Decodes a request of the admin RPC `Service/Method`.
pub fn request_message(rpc: &str, bytes: &[u8]) -> Option<DynamicMessage> {
    let (service, method) = rpc.split_once('/')?;
    let service = POOL.get_service_by_name(&format!("only1mcp.admin.v1.{service}"))?;
    let input = service.methods().find(|known| known.name() == method)?.input();
    DynamicMessage::decode(input, bytes).ok()
}

/// Returns a record in its stored form.
pub fn stored_message(record: &AnyRecord) -> Option<DynamicMessage> {
    let descriptor = POOL.get_message_by_name("only1mcp.log.v1.AnyRecord")?;
    DynamicMessage::decode(descriptor, &*log::AnyRecord::from(record).encode_to_vec()).ok()
}

/// Calls `visitor` for each reference in `message`, at any depth. The visitor may change the name.
pub fn visit(message: &mut DynamicMessage, visitor: &mut dyn FnMut(Reference<'_>)) {
    visit_in(&text(message, "tenant"), message, visitor);
}

/// Returns a text field; empty if there is none.
pub fn text(message: &DynamicMessage, field: &str) -> String {
    message.get_field_by_name(field).and_then(|value| value.as_str().map(str::to_owned)).unwrap_or_default()
}

fn visit_in(tenant: &str, message: &mut DynamicMessage, visitor: &mut dyn FnMut(Reference<'_>)) {
    // Records without a tenant are the caller's, also if a request about another tenant contains them.
    let tenant = if message.descriptor().name() == "ApplyRequest" { "" } else { tenant };
    let fields: Vec<FieldDescriptor> = message.fields().map(|(field, _)| field).collect();
    for field in fields {
        let Some(mut value) = message.take_field(&field) else { continue };
        let markers = Markers::of(field.full_name());
        if let Some(target) = markers.target {
            let other = text(message, &format!("{}_tenant", field.name()));
            let (tenant, siblings) = (if other.is_empty() { tenant } else { &other }, &*message);
            each_text("", &mut value, &mut |key, name| {
                visitor(Reference { target, markers, tenant, siblings, key, name });
            });
        } else {
            for inner in messages(&mut value) {
                // A request ignores the tenant of a definition that it only tries out.
                let own = if field.name() == "definition" { String::new() } else { text(inner, "tenant") };
                visit_in(if own.is_empty() { tenant } else { &own }, inner, visitor);
            }
        }
        message.set_field(&field, value);
    }
}

fn messages(value: &mut Value) -> impl Iterator<Item = &mut DynamicMessage> {
    let items = match value {
        Value::List(items) => items.as_mut_slice(),
        one => std::slice::from_mut(one),
    };
    items.iter_mut().filter_map(Value::as_message_mut)
}

fn each_text(key: &str, value: &mut Value, visitor: &mut dyn FnMut(&str, &mut String)) {
    match value {
        Value::String(text) => visitor(key, text),
        Value::List(items) => items.iter_mut().for_each(|item| each_text(key, item, visitor)),
        Value::Map(entries) => {
            for (key, value) in entries {
                each_text(MapKey::as_str(key).unwrap_or_default(), value, visitor);
            }
        }
        // An optional list is a message.
        Value::Message(list) => list.fields_mut().for_each(|(_, items)| each_text(key, items, visitor)),
        _ => {}
    }
}

impl Kind {
    /// The fields that have a [`Target`], at any depth.
    pub fn references(&self) -> &[(FieldDescriptor, Markers)] {
        self.references.get_or_init(|| {
            let marked =
                text_fields(&self.message).into_iter().map(|one| (Markers::of(one.full_name()), one));
            marked
                .filter(|(markers, _)| markers.target.is_some())
                .map(|(markers, one)| (one, markers))
                .collect()
        })
    }
}

/// Returns the fields that hold text, at any depth, except in the parts that only stored records have.
fn text_fields(message: &MessageDescriptor) -> Vec<FieldDescriptor> {
    let inside = |field: FieldDescriptor| match field.kind() {
        prost_reflect::Kind::Message(inner) if !field.is_map() && inner.name() != "TextList" => {
            text_fields(&inner)
        }
        prost_reflect::Kind::Message(_) | prost_reflect::Kind::String => vec![field],
        _ => Vec::new(),
    };
    message.fields().filter(|field| !INTERNAL.contains(&field.name())).flat_map(inside).collect()
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use only1mcp_domain::model::KindInfo;

    use super::*;

    const PEOPLE: &str =
        "principal subject reviewer approver relay asker owner person ed_by behalf_of run_as filter";
    /// Besides the names of kinds.
    const OTHERS: &str = "server rule tool team cost_center group review";

    fn undeclared(message: &MessageDescriptor, words: &[&str]) -> Vec<String> {
        let suggests = |name: &str| {
            let ends_with = |word| ["", "s", "es"].iter().any(|end| name.ends_with(&format!("{word}{end}")));
            !name.ends_with("tenant") && words.iter().any(ends_with)
        };
        let fields = text_fields(message).into_iter().filter(|field| suggests(field.name()));
        let names = fields.map(|field| field.full_name().to_owned());
        names
            .filter(|name| !name.starts_with("only1mcp.log.") && Markers::of(name).target.is_none())
            .collect()
    }

    #[test]
    fn every_field_that_sounds_like_a_reference_is_declared() {
        let mut words: Vec<&str> = PEOPLE.split(' ').collect();
        let mut missing = BTreeSet::new();
        for service in POOL.services().filter(|service| service.package_name() == "only1mcp.admin.v1") {
            missing.extend(service.methods().flat_map(|method| undeclared(&method.input(), &words)));
        }
        words.extend(OTHERS.split(' ').chain(KindInfo::all().iter().map(|info| info.name)));
        for record in ["only1mcp.admin.v1.Record", "only1mcp.log.v1.AnyRecord"] {
            missing.extend(undeclared(&POOL.get_message_by_name(record).unwrap(), &words));
        }
        assert!(missing.is_empty(), "add `// +ref=KIND` or `// +names=nothing` to {missing:#?}");
    }

    #[test]
    fn referenced_kinds_exist() {
        for field in POOL.all_messages().flat_map(|message| message.fields().collect::<Vec<_>>()) {
            if let Some(Target::Record(kind)) = Markers::of(field.full_name()).target {
                assert!(KindInfo::named(kind).is_some(), "{}", field.full_name());
            }
        }
    }

    /// The console looks a field up by its kind and name.
    #[test]
    fn fields_of_one_kind_with_the_same_name_have_the_same_target() {
        for kind in crate::kind::all_kinds() {
            for (field, markers) in kind.references() {
                let mut same = kind.references().iter().filter(|(other, _)| other.name() == field.name());
                assert!(same.all(|(_, other)| other.target == markers.target), "{}", field.full_name());
            }
        }
    }
}
