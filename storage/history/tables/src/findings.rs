//! The table `findings`.

use only1mcp_domain::audit::AuditEvent;
use only1mcp_domain::inspection::Finding;
use only1mcp_domain::model::Permission;
use only1mcp_domain::time::TimestampMs;

use crate::calls::user_id;
use crate::schema::{Row as _, Table, columns};

pub static FINDINGS: Table = Table {
    name: "findings",
    description: "One row per finding of an inspection rule. It never holds the value that was found.",
    permissions: &[Permission::AuditView],
    columns: FindingRow::COLUMNS,
    restricted: &[],
    view: None,
};

pub struct FindingRow {
    index: u64,
    at: TimestampMs,
    tenant: String,
    call: String,
    user: String,
    item: String,
    reason: String,
    finding: Finding,
}

impl FindingRow {
    /// Returns the rows of an event. A completion must have the actor and the resource of its admission.
    pub fn of(index: u64, event: &AuditEvent) -> impl Iterator<Item = Self> {
        Finding::of_details(&event.details).map(move |finding| Self {
            index,
            at: event.log_time,
            tenant: event.tenant.to_string(),
            call: event.field("call").into_owned(),
            user: user_id(event.tenant.as_str(), &event.actor.tenant, &event.actor.id).into_owned(),
            item: event.resource.id.clone(),
            reason: event.reason.clone(),
            finding,
        })
    }
}

columns! { row: FindingRow;
    timestamp: Timestamp, "When it was recorded." => row.at;
    tenant_id: Text, "The tenant in which the call was made." => row.tenant.as_str();
    user_id: Text, "The caller; TENANT/PRINCIPAL for one of another tenant." => row.user.as_str();
    tool_name: Text, "The tool, prompt, resource or model." => row.item.as_str();
    call_id: Text, "The call. NULL if it was refused." => row.call.as_str();
    rule_id: Text, "The inspection rule." => row.finding.rule.as_str();
    rule_action: Text, "observe, mask, require_approval or refuse." => row.finding.action.name();
    place: Text, "arguments, results, errors or progress." => row.finding.place.name();
    kind: Text, "A detector, pattern.N, schema.KEYWORD or not_checked." => row.finding.kind.as_str();
    pointer: Text, "Where in the JSON value. NULL for the whole value." => row.finding.json_pointer();
    matches: Bigint, "How many matches there were." => row.finding.count;
    reason: Text, "The code of the refusal, or how the call ended." => row.reason.as_str();
    audit_id: Bigint, "The event's id in audit_log." => row.index;
    cause: Text, "Why the content was not checked. NULL for a match." => row.finding.cause().unwrap_or_default();
}
