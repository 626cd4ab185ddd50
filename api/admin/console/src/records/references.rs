//! Fields that name other records, by the markers in the `.proto` files.

use std::collections::BTreeSet;

use only1mcp_files::kind_named;
use only1mcp_proto::markers::{Markers, Target};
use serde_json::Value;

pub(super) const PRINCIPAL: &str = "principal";
pub(super) const PERMISSION: &str = "permission";

/// Returns the kind of record, or of other thing, that a field of a record of `owner` names.
pub(super) fn referenced_kind(owner: &str, field: &str) -> Option<&'static str> {
    kind_of(markers(owner, field)?.target?)
}

/// Returns what the keys of a map name.
pub(super) fn key_kind(owner: &str, field: &str) -> Option<&'static str> {
    kind_of(markers(owner, field)?.key_target?)
}

fn markers(owner: &str, field: &str) -> Option<Markers> {
    let fields = kind_named(owner).ok()?.references();
    fields.iter().find(|(known, _)| known.name() == field).map(|(_, markers)| *markers)
}

fn kind_of(target: Target) -> Option<&'static str> {
    Some(match target {
        // Forms do not list these.
        Target::Record("tenant" | "api_key") => return None,
        Target::Record(kind) => kind,
        Target::Actor | Target::Author => PRINCIPAL,
        Target::SharedUpstream => "upstream",
        Target::Tool | Target::ToolList => "tool",
        Target::Permission => PERMISSION,
        Target::CostCenter => "cost_center",
        Target::Team => "team",
        Target::Group => "group",
        _ => return None,
    })
}

/// Returns the id of a principal of `tenant`. `created_by` has the tenant in front.
pub(super) fn principal_id<'t>(tenant: &str, text: &'t str) -> &'t str {
    text.strip_prefix(tenant).and_then(|rest| rest.strip_prefix('/')).unwrap_or(text)
}

/// Adds the principals that a record names to `ids`. `field` is empty for the record itself.
pub(super) fn collect_principals(
    tenant: &str,
    owner: &str,
    field: &str,
    value: &Value,
    ids: &mut BTreeSet<String>,
) {
    match value {
        Value::String(text) if referenced_kind(owner, field) == Some(PRINCIPAL) => {
            ids.insert(principal_id(tenant, text).to_owned());
        }
        Value::String(text) if (owner, field) == ("attribution", "id") => {
            ids.extend(text.strip_prefix("principal/").map(str::to_owned));
        }
        Value::Array(items) => {
            items.iter().for_each(|item| collect_principals(tenant, owner, field, item, ids))
        }
        Value::Object(map) if referenced_kind(owner, field).is_some() => {
            map.values().for_each(|value| collect_principals(tenant, owner, field, value, ids));
        }
        Value::Object(fields) => {
            fields.iter().for_each(|(name, value)| collect_principals(tenant, owner, name, value, ids));
        }
        _ => {}
    }
}
