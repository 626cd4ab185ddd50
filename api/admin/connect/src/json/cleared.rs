//! `false`, `0`, `[]` and `{}` remove a stop, condition or limit. Protobuf cannot tell them from an omitted field, which
//! keeps it, so they are named in the request's `clear`.

use only1mcp_files::all_kinds;
use only1mcp_files::editor::join;
use only1mcp_files::omissions::{has_separate_fields, has_value, is_guard};
use prost_reflect::{DynamicMessage, ReflectMessage as _, Value as Wire};
use serde_json::Value;

use super::extensions::field_named;

/// `request` was read from `json`.
pub(super) fn add(request: &mut DynamicMessage, json: &Value) {
    if request.descriptor().name() == "ApplyRequest" {
        let records =
            request.get_field_by_name_mut("records").and_then(Wire::as_list_mut).into_iter().flatten();
        let given = json.get("records").and_then(Value::as_array).into_iter().flatten();
        for (wanted, json) in records.filter_map(Wire::as_message_mut).zip(given) {
            let paths = cleared(wanted, json, None);
            extend_clear(wanted, paths);
        }
        return;
    }
    let paths = cleared(request, json, None);
    if !paths.is_empty()
        && let Some(options) = request.get_field_by_name_mut("options").and_then(Wire::as_message_mut)
    {
        extend_clear(options, paths);
    }
}

fn extend_clear(holder: &mut DynamicMessage, paths: Vec<String>) {
    if let Some(clear) = holder.get_field_by_name_mut("clear").and_then(Wire::as_list_mut) {
        clear.extend(paths.into_iter().map(Wire::String));
    }
}

/// `parent` is the path of the message in its record; `None` outside of one.
fn cleared(message: &DynamicMessage, json: &Value, parent: Option<&str>) -> Vec<String> {
    let (descriptor, mut paths) = (message.descriptor(), Vec::new());
    let parent = parent.or_else(|| all_kinds().any(|kind| kind.has_message(&descriptor)).then_some(""));
    for (name, value) in json.as_object().into_iter().flatten().filter(|(_, value)| !value.is_null()) {
        let Some(field) = field_named(&descriptor, name) else { continue };
        let path = parent.map(|parent| join(parent, field.name()));
        let has_members = value.as_object().is_some_and(|members| !members.is_empty());
        match message.get_field(&field).as_message() {
            Some(inner) if has_members && (path.is_none() || has_separate_fields(&field)) => {
                paths.extend(cleared(inner, value, path.as_deref()));
            }
            _ if is_guard(&field) && !has_value(message, &field) => paths.extend(path),
            _ => {}
        }
    }
    paths
}
