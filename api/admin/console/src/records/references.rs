//! Fields that name other records: their links, and the values that a form suggests.

use std::collections::{BTreeMap, BTreeSet};

use futures_util::future::join_all;
use only1mcp_domain::model::{BUILT_IN_ROLES, Permission};
use only1mcp_files::editor::{Control, Field};
use only1mcp_proto::admin as pb;
use serde_json::Value;

use super::kind::RecordKind;
use crate::visit::Visit;

/// Of a kind with more records, only the first are suggested. Any other can still be typed.
const SUGGESTIONS_MAX: u32 = 200;
pub(super) const PRINCIPAL: &str = "principal";
const PERMISSION: &str = "permission";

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

/// The ids that a form offers, by kind.
#[derive(Default)]
pub(super) struct Suggestions(BTreeMap<&'static str, Vec<String>>);

impl Suggestions {
    /// Lists the kinds that `kind` refers to. One that cannot be listed has no suggestions.
    pub(super) async fn load(visit: &Visit, kind: RecordKind) -> Self {
        let mut wanted = BTreeSet::new();
        collect_kinds(kind.name(), kind.spec.fields(), &mut wanted);
        // The id of a person says nothing, and forms accept an email address.
        wanted.remove(PRINCIPAL);
        let lists = join_all(wanted.iter().map(|kind| Box::pin(ids_of(visit, kind)))).await;
        Self(wanted.into_iter().zip(lists).collect())
    }

    pub(super) fn of(&self, kind: &str) -> Vec<String> {
        self.0.get(kind).cloned().unwrap_or_default()
    }
}

fn collect_kinds(owner: &str, fields: &[Field], kinds: &mut BTreeSet<&'static str>) {
    for field in fields {
        kinds.extend(referenced_kind(owner, &field.name));
        if let Control::Group(inner) | Control::OneOf { variants: inner, .. } = &field.control {
            collect_kinds(owner, inner, kinds);
        }
    }
}

async fn ids_of(visit: &Visit, kind: &str) -> Vec<String> {
    let mut ids: Vec<String> = match kind {
        PERMISSION => {
            let plain = Permission::PLAIN.map(|permission| permission.name().to_owned());
            ["ToolExecute(*)", "ToolView(*)", "ModelUse(*)", "ProviderToolUse(*)"]
                .map(str::to_owned)
                .into_iter()
                .chain(plain)
                .collect()
        }
        "role" => BUILT_IN_ROLES.map(str::to_owned).into(),
        _ => Vec::new(),
    };
    if visit.kinds.iter().any(|known| known.name == kind && known.count > 0) {
        let request = pb::ListRecordsRequest {
            kind: kind.to_owned(),
            tenant: visit.tenant.clone(),
            page_size: SUGGESTIONS_MAX,
            ..Default::default()
        };
        let records =
            visit.admin.records().list_records(request).await.map(|found| found.into_inner().records);
        ids.extend(records.into_iter().flatten().filter_map(|record| Some(record.name?.name)));
    }
    ids
}
