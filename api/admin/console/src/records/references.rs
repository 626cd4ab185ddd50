//! Fields that name other records.

use std::collections::BTreeSet;

use serde_json::Value;

pub(super) const PRINCIPAL: &str = "principal";
pub(super) const PERMISSION: &str = "permission";

/// Returns the kind that a field of a record of `owner` refers to.
pub(super) fn referenced_kind(owner: &str, field: &str) -> Option<&'static str> {
    Some(match (owner, field) {
        ("sink", _) => return None,
        ("access_review", "reviewers") => PRINCIPAL,
        ("credential" | "scim_user", "id") => PRINCIPAL,
        ("link" | "scim_user" | "scim_group", "provider") => "provider",
        (
            _,
            "principal" | "principals" | "relays" | "scim_principal" | "run_as" | "decided_by" | "created_by",
        ) => PRINCIPAL,
        (
            _,
            "role" | "roles" | "inherits_from" | "allowed_roles" | "except_roles" | "askers" | "mfa_roles",
        ) => "role",
        (_, "upstream" | "upstreams" | "shared_upstreams" | "unpinned") => "upstream",
        (_, "servers" | "allowed_servers") => "virtual_server",
        (_, "project" | "projects" | "allowed_projects") => "project",
        (_, "sink" | "sinks") => "sink",
        (_, "alert") => "alert",
        ("inspection_rule", "checker") | ("agreement", "checkers") => "checker",
        ("inspection_exemption", "rule") => "inspection_rule",
        ("framework", "schedules") => "schedule",
        ("framework", "queries") => "dashboard",
        ("incident", "legal_holds") => PRINCIPAL,
        (_, "dashboard") => "dashboard",
        (_, "permissions") => PERMISSION,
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
        Value::Object(fields) => {
            fields.iter().for_each(|(name, value)| collect_principals(tenant, owner, name, value, ids));
        }
        _ => {}
    }
}
