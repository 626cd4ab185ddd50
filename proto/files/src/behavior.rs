//! Which fields of the admin API a caller must set, and which only the server sets. The OpenAPI document and the
//! console's forms both follow this.

use only1mcp_proto::markers::Markers;
use prost_reflect::{FieldDescriptor, MessageDescriptor};

use crate::form::{INTERNAL, STAMPS};
use crate::kind;

/// Fields that files omit, but that have an effect in a request.
const SETTABLE: [(&str, &str); 4] = [
    ("Tenant", "status"),
    ("Sink", "personal"),
    ("InspectionExemption", "value_digest"),
    ("PlainRecord", "tool_pin"),
];

/// Whether the server refuses every request in which `message` lacks the field or oneof `name`.
pub fn is_required(message: &MessageDescriptor, name: &str) -> bool {
    Markers::of(&format!("{}.{name}", message.full_name())).is_required
}

/// Whether only the server sets the field: a part of a record such as its creation time, or a whole kind of record.
pub fn is_read_only(field: &FieldDescriptor) -> bool {
    let (message, name) = (field.parent_message(), field.name());
    if SETTABLE.contains(&(message.name(), name)) {
        return false;
    }
    // The descriptor may come from another pool, so names are compared.
    if matches!(message.name(), "Record" | "PlainRecord") {
        return kind::all_kinds().any(|kind| kind.name == name && !kind.is_in_files());
    }
    (STAMPS.contains(&name) || INTERNAL.contains(&name))
        && (message.name() == "Sandbox"
            || kind::all_kinds().any(|kind| kind.message.full_name() == message.full_name()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_form_requires_only_fields_without_a_default() {
        for (name, expected) in
            [("budget", "id measure period amount"), ("role", "id"), ("price", "id subject")]
        {
            let fields = kind::kind_named(name).unwrap().fields().iter().filter(|field| field.is_required);
            assert_eq!(fields.map(|field| field.name.as_str()).collect::<Vec<_>>().join(" "), expected);
        }
    }
}
