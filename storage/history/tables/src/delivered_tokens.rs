//! The table `delivered_tokens`.

use only1mcp_domain::audit::AuditEvent;
use only1mcp_domain::model::Permission;
use only1mcp_domain::time::TimestampMs;
use only1mcp_domain::tokens::ITEM_DETAIL_PREFIX;

use crate::calls::user_id;
use crate::schema::{Row as _, Table, columns};

pub static DELIVERED_TOKENS: Table = Table {
    name: "delivered_tokens",
    description: "One row per tool whose definition or task result a client received, with its estimated tokens.",
    permissions: &[Permission::AuditView],
    columns: DeliveredRow::COLUMNS,
    restricted: &[],
    view: None,
};

pub struct DeliveredRow {
    index: u64,
    at: TimestampMs,
    tenant: String,
    user: String,
    project: String,
    kind: String,
    item: String,
    tokens: u64,
}

impl DeliveredRow {
    /// Returns the rows of an event with [`only1mcp_domain::tokens::DELIVERED_ACTION`].
    pub fn of(index: u64, event: &AuditEvent) -> impl Iterator<Item = Self> {
        event.details.iter().filter_map(move |(name, value)| {
            Some(Self {
                item: name.strip_prefix(ITEM_DETAIL_PREFIX)?.to_owned(),
                tokens: value.parse().ok()?,
                index,
                at: event.log_time,
                tenant: event.tenant.to_string(),
                user: user_id(event.tenant.as_str(), &event.actor.tenant, &event.actor.id).into_owned(),
                project: event.detail("project").unwrap_or_default().to_owned(),
                kind: event.resource.id.clone(),
            })
        })
    }
}

columns! { row: DeliveredRow;
    timestamp: Timestamp, "When it was recorded." => row.at;
    tenant_id: Text, "The tenant of the tool." => row.tenant.as_str();
    user_id: Text, "The caller; TENANT/PRINCIPAL for one of another tenant." => row.user.as_str();
    project_id: Text, "The project that the caller named." => row.project.as_str();
    kind: Text, "definitions or task_result." => row.kind.as_str();
    backend_server: Text, "The upstream." => row.item.split_once("__").map(|(upstream, _)| upstream);
    tool_name: Text, "The tool. UPSTREAM__* sums up all but the 32 largest of a list." => row.item.as_str();
    tokens: Bigint, "The estimate. A caller's responses of one second may be summed up." => row.tokens;
    audit_id: Bigint, "The event's id in audit_log." => row.index;
}
