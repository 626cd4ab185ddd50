//! The description of a property: its comment, or what such a field means everywhere, and its unit.

use prost_reflect::FieldDescriptor;

use super::comments::{comment, paragraphs};
use crate::json::extensions::{is_amount, is_command_id};

/// The names of times end like this. Other fields in milliseconds are durations.
const TIME_ENDINGS: [&str; 16] = [
    "_at_ms",
    "_from_ms",
    "_to_ms",
    "_since_ms",
    "_until_ms",
    "_time_ms",
    "_start_ms",
    "_end_ms",
    "_ends_ms",
    "_deadline_ms",
    "_as_of_ms",
    "_reached_ms",
    "_recovery_point_ms",
    "_due_before_ms",
    "_expired_before_ms",
    "_expires_before_ms",
];

/// `is_in_requests` says whether a caller can send the field's message.
pub(super) fn description(field: &FieldDescriptor, is_in_requests: bool) -> String {
    let text = meaning(field, is_in_requests);
    if is_amount(field) {
        return text.replace("Pico-USD, 16 bytes.", "In USD, as decimal text.");
    }
    paragraphs(&[&text, unit(field)])
}

/// Returns what the field means; empty if nothing says so.
pub(super) fn meaning(field: &FieldDescriptor, is_in_requests: bool) -> String {
    let own = comment(&field.parent_file(), field.path());
    match (convention(field.name(), is_in_requests), field.kind().as_message()) {
        _ if !own.is_empty() => own,
        (Some(text), _) => text.to_owned(),
        (None, Some(message)) => comment(&message.parent_file(), message.path()),
        (None, None) => own,
    }
}

fn convention(name: &str, is_in_requests: bool) -> Option<&'static str> {
    Some(match (name, is_in_requests) {
        ("tenant", true) => "The id of the tenant. Empty: the caller's tenant.",
        ("id", true) => "The record's permanent name, unique among the tenant's records of its kind.",
        ("description", true) => "Free text that explains the record to people.",
        ("options", true) => "Makes the write safe to retry or conditional, or waits for all nodes.",
        ("consistency", true) => "How new the state must be that is read. Absent: linearizable.",
        ("page_size", true) => "The most items in the response, up to 1,000; 0: 100.",
        ("page_token", true) => {
            "The `nextPageToken` of the previous response to the same request. Empty: the first page."
        }
        ("next_page_token", _) => "The `pageToken` of the next page. Empty on the last page.",
        ("created_at_ms", _) => "When it was created.",
        ("created_by", _) => "Who created it.",
        ("updated_at_ms", _) => "When it was last changed.",
        _ => return None,
    })
}

fn unit(field: &FieldDescriptor) -> &'static str {
    let name = format!("_{}", field.name());
    if is_command_id(field) {
        "A UUID or 32 hexadecimal digits are accepted too."
    } else if TIME_ENDINGS.iter().any(|ending| name.ends_with(ending)) {
        "In milliseconds since the Unix epoch."
    } else if name.split('_').any(|word| word == "ms") {
        "In milliseconds."
    } else {
        ""
    }
}
