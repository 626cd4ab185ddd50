//! Tells a value that is missing from one that is removed on purpose. A blank is what a template leaves of a missing
//! value, so it is refused wherever reading it as "none" would widen a record or move it.

use only1mcp_proto::markers::{Markers, Omitted};
use prost_reflect::{DynamicMessage, FieldDescriptor, ReflectMessage as _, Value as Wire};

use crate::editor::join;
use crate::form::{DEFAULTS, Form, fields};
use crate::omissions::{has_separate_fields, has_value, is_guard};
use crate::tree::{Node, Value};

pub(crate) const PROBLEM: &str = "is blank: give it a value, or remove the line";
const GUARD_PROBLEM: &str = "is blank: give it a value, remove the line, or write `unlimited` for no limit";
/// Fields in which the empty text is a value like any other.
const MAY_BE_EMPTY: [&str; 2] = ["equals", "one_of"];

/// Whether the default of the field in files lifts a stop or covers everything, so that only a new record gets it.
pub(crate) fn has_open_default(field: &FieldDescriptor) -> bool {
    DEFAULTS.iter().any(|(of, name, default)| {
        ["true", "*"].contains(default) && *name == field.name() && *of == field.parent_message().name()
    })
}

/// Whether `unlimited` removes the field. Where a text can be a name or an argument, it is only that text.
pub(crate) fn takes_unlimited(field: &FieldDescriptor) -> bool {
    let markers = Markers::of(field.full_name());
    match Form::of(field) {
        Form::Secret => false,
        Form::Bool => field.supports_presence() && is_guard(field),
        Form::Text if !field.is_list() => markers.omitted == Omitted::Guard && markers.target.is_none(),
        Form::Message(_) => is_guard(field),
        _ => is_guard(field) || field.supports_presence(),
    }
}

pub(crate) fn is_unlimited(field: &FieldDescriptor, node: &Node) -> bool {
    matches!(&node.value, Value::Text(text) if text == "unlimited") && takes_unlimited(field)
}

/// Checks the node of a field, and what was read from it. Errors: it is blank, or has a blank item.
pub(crate) fn check(field: &FieldDescriptor, node: &Node, read: Option<&Wire>) -> Result<(), &'static str> {
    let is_null = matches!(node.value, Value::Null);
    if !is_null && (!read.is_some_and(has_blank_text) || MAY_BE_EMPTY.contains(&field.name())) {
        return Ok(());
    }
    let markers = Markers::of(field.full_name());
    let is_optional =
        field.supports_presence() && !matches!(Form::of(field), Form::Secret | Form::Message(_));
    let matters = is_guard(field)
        || markers.is_never_blank
        || field.name() == "tenant"
        || has_open_default(field)
        || (is_null && (is_optional || markers.omitted == Omitted::Kept));
    match (matters, &node.value) {
        (false, _) => Ok(()),
        (true, Value::List(_)) => Err("has a blank item: give it a value, or remove it"),
        (true, _) if is_guard(field) && takes_unlimited(field) => Err(GUARD_PROBLEM),
        (true, _) => Err(PROBLEM),
    }
}

fn has_blank_text(value: &Wire) -> bool {
    match value {
        Wire::String(text) => text.trim().is_empty(),
        Wire::List(items) => items.iter().any(|item| item.as_str().is_some() && has_blank_text(item)),
        Wire::Message(list) if list.descriptor().name() == "TextList" => {
            list.fields().any(|(_, items)| has_blank_text(items))
        }
        _ => false,
    }
}

/// Returns the paths of the guards that `node` mentions and that have no value in `message`, which was read from it.
pub(crate) fn cleared(message: &DynamicMessage, node: &Node, parent: &str) -> Vec<String> {
    let mut paths = Vec::new();
    for (name, field) in fields(&message.descriptor()) {
        let Some(node) = node.get(&name) else { continue };
        let has_entries = matches!(&node.value, Value::Map(entries) if !entries.is_empty());
        match message.get_field(&field).as_message() {
            Some(inner) if has_entries && has_separate_fields(&field) => {
                paths.extend(cleared(inner, node, &join(parent, name)));
            }
            _ if is_guard(&field) && !has_value(message, &field) => paths.push(join(parent, name)),
            _ => {}
        }
    }
    paths
}
